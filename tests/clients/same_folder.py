"""A server that is first Redis and then kvorum, with the same command line and folder."""

from tests.clients import harness


class Server(harness.Server):
    def __init__(self, *arguments, kind="redis"):
        harness.require_program("redis-server")
        super().__init__(kind, map(str, arguments))
        self.dir = self.folder / "dir"
        self.dir.mkdir()

    def __enter__(self):
        return self

    def __exit__(self, error, *_):
        if error:
            self.show_log()
        self.close()

    def command(self):
        program = "redis-server" if self.kind == "redis" else harness.binary()
        place = ["--port", str(self.port), "--bind", "127.0.0.1", "--dir", str(self.dir)]
        return [program, *self.arguments, *place]

    def call(self, *command):
        with self.client() as client:
            return client.call(*command)

    def end_redis(self):
        assert self.stop() == 0
        self.kind = "kvorum"
        return self
