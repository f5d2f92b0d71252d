"""What the probes of one machine find. Each check has a port, and a file for its script."""

import collections
import contextlib
import socket
import threading

from tests.consul.scenes.model import STATES

HTTP_STATUSES = dict(zip(STATES, (200, 429, 503)))
SCRIPT = 'read -r code word <"$1"; echo >>"$1.runs"; printf %s "$word"; exit "$code"\n'


class Targets:
    def __init__(self, machine):
        self.machine = machine
        self.statuses = {}
        self.listeners = {}
        self.connections = collections.Counter()
        machine.write("probe.sh", SCRIPT)

    def set(self, port, status, word, listens):
        self.statuses[port] = status
        file = self.machine.write("targets/next", f"{STATES.index(status)} {word}\n")
        file.rename(file.with_name(str(port)))
        if listens and port not in self.listeners:
            with self.machine.entered():
                listener = socket.create_server(("127.0.0.1", port))
            thread = threading.Thread(target=self.serve, args=(listener, port), daemon=True)
            self.listeners[port] = listener, thread
            thread.start()
        elif not listens and port in self.listeners:
            self.close_port(port)

    def runs(self, port):
        """How many probes have arrived."""
        file = self.machine.folder / f"targets/{port}.runs"
        return self.connections[port] + (file.stat().st_size if file.exists() else 0)

    def serve(self, listener, port):
        while True:
            try:
                link, _ = listener.accept()
            except OSError:  # by `close_port`
                return
            self.connections[port] += 1
            with link, contextlib.suppress(OSError):
                link.settimeout(5)
                if link.recv(65536):
                    head = f"HTTP/1.1 {HTTP_STATUSES[self.statuses[port]]} Probed\r\n"
                    link.sendall(f"{head}Connection: close\r\nContent-Length: 0\r\n\r\n".encode())

    def close_port(self, port):
        listener, thread = self.listeners.pop(port)
        listener.shutdown(socket.SHUT_RDWR)
        thread.join()
        listener.close()

    def close(self):
        for port in list(self.listeners):
            self.close_port(port)
