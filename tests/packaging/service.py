"""What the packaging tests share: running programs and nodes, and reading a systemd unit."""

import contextlib
import pathlib
import re
import subprocess

from tests.clients import harness

BUILD_TREE = pathlib.Path(harness.binary()).absolute().parent
WAIT_SECONDS = 60


def run(*command):
    """Returns all output of a command, which must succeed."""
    done = subprocess.run(
        command,
        stdin=subprocess.DEVNULL,
        stdout=subprocess.PIPE,
        stderr=subprocess.STDOUT,
        text=True,
    )
    if done.returncode != 0:
        raise RuntimeError(f"{command} ended with {done.returncode}:\n{done.stdout}")
    return done.stdout.strip()


def build_package(folder):
    run("cpack", "--config", BUILD_TREE / "CPackConfig.cmake", "-B", folder)
    (package,) = folder.glob("*.deb")
    return package


def settings(unit, name):
    """All values of a setting in a unit file, in order."""
    return re.findall(rf"^{name}=(.*)$", unit.read_text(), re.MULTILINE)


def node(command, port, password=None, environment=None):
    """Runs a node: see `serving`."""
    process = subprocess.Popen(command, env=environment, preexec_fn=harness.die_with_parent)
    return serving(process, port, password)


@contextlib.contextmanager
def serving(process, port, password, host="127.0.0.1"):
    """Yields a client once the node accepts writes. It must exit cleanly on SIGTERM."""
    command = process.args

    def connect():
        if process.poll() is not None:
            raise RuntimeError(f"{command} ended with {process.returncode}")
        with contextlib.suppress(OSError, harness.ReplyError):
            client = harness.Client(port, host, timeout=WAIT_SECONDS)
            if password:
                client.call("AUTH", password)
            client.call("SET", "started", port)
            return client

    try:
        with harness.wait_until(connect, "the node accepts writes", WAIT_SECONDS, 0.05) as client:
            yield client
        process.terminate()
        if process.wait(WAIT_SECONDS) != 0:
            raise RuntimeError(f"{command} ended with {process.returncode}")
    finally:
        process.kill()
        process.wait()


def write_everything(client):
    """Runs a script, and writes to the data folder, the backup folder and the configuration."""
    client.call("EVAL", "return redis.call('SET', KEYS[1], 'world')", 1, "hello")
    client.call("RAFT", "BACKUP", "first")
    client.call("CONFIG", "SET", "slowlog-max-len", 77)
    client.call("CONFIG", "REWRITE")
