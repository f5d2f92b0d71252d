"""How the last stage of the Dockerfile tells a container engine to run the image."""

import json
import re
import shutil

from sandbox import PROGRAMS, copy_binary, require_known
from service import harness

DOCKERFILE = harness.ROOT / "tools/packaging/Dockerfile"


def words(command):
    return json.loads(command) if command.startswith("[") else ["/bin/sh", "-c", command]


class Image:
    def __init__(self):
        stage = DOCKERFILE.read_text().replace("\\\n", "").rpartition("\nFROM ")[2]
        lines = dict(re.findall(r"\n(\w+) +(.*)", stage))
        require_known("the Dockerfile", lines, "RUN COPY USER WORKDIR VOLUME EXPOSE ENTRYPOINT CMD")
        self.user, self.group = map(int, lines["USER"].split(":"))
        self.working_folder = lines.get("WORKDIR", "/")
        self.volumes = lines["VOLUME"].split()
        self.ports = [int(port) for port in lines["EXPOSE"].split()]
        self.entrypoint, self.arguments = words(lines["ENTRYPOINT"]), words(lines["CMD"])
        (self.script,) = re.findall(rf"\nCOPY --chmod=755 (\S+) {PROGRAMS}/", stage)
        self.links = re.findall(rf"ln -s (\S+) {PROGRAMS}/(\S+)", stage)
        self.folders = re.findall(r"install -d -o kvorum -g kvorum (\S+)", stage)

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
