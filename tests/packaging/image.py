"""How a target of the Dockerfile tells a container engine to run the image."""

import json
import re
import shutil

from tests.clients import harness
from tests.packaging.sandbox import PROGRAMS, copy_binary, require_known

DOCKERFILE = harness.ROOT / "tools/packaging/Dockerfile"


def words(command):
    return json.loads(command) if command.startswith("[") else ["/bin/sh", "-c", command]


def instructions(target):
    """The text of a stage, after that of the stages which it extends. The default is the last."""
    stages = {}
    for stage in DOCKERFILE.read_text().replace("\\\n", "").split("\nFROM ")[1:]:
        base, name = re.match(r"(\S+) AS (\S+)", stage).groups()
        stages[name] = stages.get(base, "") + stage[stage.index("\n") :]
    return stages[target or name]


class Image:
    def __init__(self, target=None):
        stage = instructions(target)
        lines = dict(re.findall(r"\n(\w+) +(.*)", stage))
        known = "RUN COPY ENV USER WORKDIR VOLUME EXPOSE ENTRYPOINT CMD"
        require_known("the Dockerfile", lines, known)
        self.user, self.group = map(int, lines.get("USER", "0:0").split(":"))
        self.variables = dict(each.split("=") for each in lines.get("ENV", "").split())
        self.last_run = lines["RUN"]
        self.working_folder = lines.get("WORKDIR", "/")
        self.volumes = lines["VOLUME"].split()
        self.ports = [int(port) for port in lines["EXPOSE"].split()]
        self.entrypoint, self.arguments = words(lines["ENTRYPOINT"]), words(lines["CMD"])
        (self.script,) = re.findall(rf"\nCOPY --chmod=755 (\S+) {PROGRAMS}/", stage)
        self.links = re.findall(rf"ln -s (\S+) {PROGRAMS}/(\S+)", stage)
        self.folders = {}  # the modes of the folders that belong to the user kvorum
        for mode, paths in re.findall(r"install -d -o kvorum -g kvorum (?:-m (\d+))?(.*?)&", stage):
            self.folders.update(dict.fromkeys(paths.split(), int(mode or "755", 8)))

    def copy_programs(self, folder):
        """Returns a new folder to be mounted at PROGRAMS."""
        programs = copy_binary(folder)
        shutil.copy(harness.ROOT / self.script, programs)
        for target, name in self.links:
            (programs / name).symlink_to(target)
        return programs

    def command(self, entrypoint=(), arguments=()):
        """Another entry point also discards the default arguments."""
        if entrypoint:
            return [*entrypoint, *arguments]
        return [*self.entrypoint, *(arguments or self.arguments)]
