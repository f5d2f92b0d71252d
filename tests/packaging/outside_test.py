#!/usr/bin/python3
"""Both ways to install give a complete kvorum that needs nothing from the checkout.

package   builds the Debian package, and extracts it
clone     clones the last commit, builds it, runs `cmake --install`, and deletes the clone
"""

import contextlib
import http.client
import pathlib
import re
import shutil
import sys
import tempfile

from tests.clients import harness
from tests.packaging.service import build_package, node, run, write_everything

INSTALLED = """bin/kvorum include/kvorum/kvorum.h lib/**/libkvorum.so.1 lib/**/libkvorum.a
lib/**/pkgconfig/kvorum.pc lib/**/cmake/kvorum/kvorum-config.cmake share/man/man1/kvorum.1*
share/bash-completion/completions/kvorum share/kvorum/monitoring/alerts.yml"""
CODE = re.compile(r"```.*?```|`[^`\n]*`", re.DOTALL)
LINK = re.compile(r'(?:\]\(|(?:src|href)=")(?![a-z]+:)([^)#"\s]+)')


def package(checks, folder):
    """Returns the prefix, and the source tree."""
    built = build_package(folder / "built")
    root = folder / "root"
    run("dpkg-deb", "--raw-extract", built, root)
    depends = run("dpkg-deb", "--field", built, "Depends")
    for name in ("adduser", "libwiredtiger", "libcurl", "libknot", "libssl"):
        checks.contains(f"it depends on {name}", depends, name)
    scripts = {path.name for path in (root / "DEBIAN").iterdir()}
    checks.equal("its scripts", {"conffiles", "postinst", "prerm", "postrm"} - scripts, set())
    run(root / "usr/bin/kvorum", "--config", root / "etc/kvorum/kvorum.yaml", "--check-config")
    unit = (root / "lib/systemd/system/kvorum.service").read_text()
    checks.contains("the unit starts the packaged program", unit, "ExecStart=/usr/bin/kvorum ")
    agent = root / "lib/systemd/system/kvorum-agent.service"
    checks.contains("the agent's unit", agent.read_text(), "ExecStart=/usr/bin/kvorum agent ")
    (flags,) = re.findall(r"(?m)^EnvironmentFile=-/(.*)", agent.read_text())
    checks.contains("the agent's flags", (root / flags).read_text(), "AGENT_FLAGS=")
    checks.contains("they survive upgrades", (root / "DEBIAN/conffiles").read_text(), flags)
    checks.that("the agent's folder exists", (root / "etc/kvorum/agent.d").is_dir())
    owners = {line.split()[1] for line in run("dpkg-deb", "--contents", built).splitlines()}
    checks.equal("root owns all files", owners, {"root/root"})
    return root / "usr", harness.ROOT


def clone(checks, folder):
    source, prefix = folder / "clone", folder / "prefix"
    run("git", "clone", harness.ROOT.as_uri(), source)
    with contextlib.chdir(source):
        run("cmake", "--preset", "release", "-DKVORUM_TESTS=OFF", "-DKVORUM_BENCHMARKS=OFF")
        run("cmake", "--build", "--preset", "release")
        run("cmake", "--install", "build/release", "--prefix", prefix)
    shutil.rmtree(source)
    return prefix, source


def check_files(checks, prefix, source):
    absent = [pattern for pattern in INSTALLED.split() if not list(prefix.glob(pattern))]
    checks.equal("nothing is missing", absent, [])
    for program in (prefix / "bin/kvorum", *prefix.glob("lib/**/libkvorum.so.1")):
        dynamic = run("readelf", "--dynamic", program)
        checks.that(f"{program.name} has no search path", "PATH" not in dynamic, dynamic)
    texts = [path for ending in ("pc", "cmake", "service") for path in prefix.rglob(f"*.{ending}")]
    tied = [path for path in texts if f"{source}/" in path.read_text()]
    checks.equal("no file names the checkout", tied, [])


def check_manual(checks, folder):
    def pages(top):
        return {path.relative_to(top) for path in (top / "README.md", *top.glob("docs/**/*"))}

    checks.equal("the whole manual is there", pages(harness.ROOT) - pages(folder), set())
    links = [
        (page, target)
        for page in folder.rglob("*.md")
        for target in LINK.findall(CODE.sub("", page.read_text()))
    ]
    checks.contains("the README leads to the manual", [link[:4] for _, link in links], "docs")
    dead = [(page.name, link) for page, link in links if not (page.parent / link).exists()]
    checks.equal(f"none of {len(links)} links is dead", dead, [])
    listed = (harness.ROOT / "tools/packages").read_text()
    libraries = re.findall(r"^build (?!dpkg)(\S+-dev)", listed, re.MULTILINE)
    unnamed = set(libraries) - set(re.split(r"[\s,]", (folder / "copyright").read_text()))
    checks.equal(f"the licences of all {len(libraries)} libraries are named", unnamed, set())


def check_node(checks, prefix, folder):
    port, http_port = harness.free_port(), harness.free_port()
    configuration = shutil.copy(prefix / "share/kvorum/kvorum.yaml", folder)
    command = [prefix / "bin/kvorum", "--config", configuration, "--data-dir", folder / "data"]
    command += [f"--port={port}", f"--http-port={http_port}", f"--peer-port={harness.free_port()}"]
    command += harness.cache_arguments
    with node(command, port, environment={}) as client:
        write_everything(client)
        with contextlib.closing(http.client.HTTPConnection("127.0.0.1", http_port)) as browser:
            browser.request("GET", "/")
            checks.contains("the dashboard is built in", browser.getresponse().read(), b"<html")
    with node(command, port, environment={}) as client:
        checks.equal("a write survives a restart", client.call("GET", "hello"), b"world")


def main():
    install = {"package": package, "clone": clone}[sys.argv[1]]
    harness.require_program("dpkg-deb" if install is package else "git")
    checks = harness.Checks()
    with tempfile.TemporaryDirectory(prefix="kvorum-test-") as name, contextlib.chdir(name):
        folder = pathlib.Path(name).resolve()
        prefix, source = install(checks, folder)
        check_files(checks, prefix, source)
        check_manual(checks, prefix / "share/doc/kvorum")
        check_node(checks, prefix, folder)
    return checks.finish()


if __name__ == "__main__":
    sys.exit(main())
