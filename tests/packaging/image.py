"""How the last stage of the Dockerfile tells a container engine to run the image."""

import json
import re

from sandbox import require_known
from service import harness

DOCKERFILE = harness.ROOT / "tools/packaging/Dockerfile"


def words(command):
    return json.loads(command) if command.startswith("[") else ["/bin/sh", "-c", command]


class Image:
    def __init__(self):
        stage = DOCKERFILE.read_text().replace("\\\n", "").rpartition("\nFROM ")[2]
        lines = dict(re.findall(r"\n(\w+) +(.*)", stage))
        require_known("the Dockerfile", lines, "RUN USER WORKDIR VOLUME EXPOSE ENTRYPOINT CMD")
        self.user, self.group = map(int, lines["USER"].split(":"))
        self.working_folder = lines.get("WORKDIR", "/")
        self.volumes = lines["VOLUME"].split()
        self.ports = [int(port) for port in lines["EXPOSE"].split()]
        self.entrypoint, self.arguments = words(lines["ENTRYPOINT"]), words(lines["CMD"])

    def command(self, entrypoint=(), arguments=()):
        """Another entry point also discards the default arguments."""
        if entrypoint:
            return [*entrypoint, *arguments]
        return [*self.entrypoint, *(arguments or self.arguments)]
