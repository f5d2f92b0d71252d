#!/usr/bin/python3
"""python3-etcd3, python3-etcd3gw and npm's etcd3, with default options, hold a lock and a watch
while leaders are killed. `--server etcd` is the control run."""

import json
import pathlib

from tests.clients import harness
from tests.consul.machines.datacenter import stays
from tests.etcd import servers
from tests.etcd.failover import PASSWORD, USER, FailOverCase
from tests.etcd.programs_test import Program
from tests.programs.libraries_test import NODE_MODULES
from tests.programs.programs import require


class Python(FailOverCase):
    """These libraries know only one address, so the member that they use stays up."""

    def hold(self, client, seen, try_lock):
        """`seen` is the list to which a watch of app/log/ adds the keys."""
        holder, rival, written = client.lock("door"), client.lock("door"), []
        self.assertTrue(try_lock(holder))
        for number in self.kill_leaders(self.cluster.nodes[1:]):
            written.append(f"app/log/{number}".encode())
            client.put(written[-1].decode(), "v")
            harness.wait_for_value(lambda: seen, written)
            holder.refresh()
            self.assertGreater(self.remaining(holder.lease), holder.ttl - 5)
            self.assertEqual([holder.is_acquired(), try_lock(rival)], [True, False])
        self.assertTrue(holder.release())
        self.assertEqual([try_lock(rival), holder.is_acquired()], [True, False])

    def remaining(self, lease):
        with self.connect() as client:
            return client.time_to_live(lease.id).TTL

    def test_etcd3(self):
        etcd3, seen = require("etcd3", "python3-etcd3"), []
        login = {"user": USER, "password": PASSWORD} if self.needs_login else {}
        port = self.cluster.nodes[0].etcd_port
        client = etcd3.client("127.0.0.1", port, ca_cert=self.authority, **login)
        self.addCleanup(client.close)
        watch = client.add_watch_prefix_callback(
            "app/log/", lambda response: seen.extend(event.key for event in response.events)
        )
        self.addCleanup(client.cancel_watch, watch)
        # Waiting for a lock fails in version 0.12 with Debian's python3-tenacity, on any server.
        self.hold(client, seen, lambda lock: lock.acquire(timeout=0))
        urls = [url for member in client.members for url in member.client_urls]
        self.assertCountEqual(urls, self.urls)
        self.assertEqual(client.status().leader.client_urls, [self.url(self.leader())])

    def test_etcd3_with_a_login(self):
        self.require_tls()  # without it, the library's gRPC refuses to send a token
        self.require_login("app/", "/locks/")
        self.test_etcd3()

    def test_etcd3gw(self):
        etcd3gw, seen = require("etcd3gw", "python3-etcd3gw"), []
        # Its default is /v3alpha/, which etcd dropped in version 3.4.
        client = etcd3gw.Etcd3Client("127.0.0.1", self.cluster.nodes[0].etcd_port, api_path="/v3/")
        client.session.trust_env = False  # no proxy
        self.addCleanup(client.session.close)
        watcher = etcd3gw.watch.Watcher(
            client, "app/log/", lambda event: seen.append(event["kv"]["key"]), range_end="app/log0"
        )
        self.addCleanup(watcher.stop)
        self.hold(client, seen, lambda lock: lock.acquire())
        urls = [url for member in client.members() for url in member["clientURLs"]]
        self.assertCountEqual(urls, self.urls)


class Node(FailOverCase):
    LOCK_SECONDS = 30

    def test_etcd3(self):
        if not (NODE_MODULES / "etcd3").is_dir():
            harness.missing("the npm package etcd3")
        script = pathlib.Path(__file__).with_name("node_etcd3.js")
        command = ["env", f"NODE_PATH={NODE_MODULES.resolve()}", "node", script]
        login = {"auth": {"username": USER, "password": PASSWORD}} if self.needs_login else {}
        program = self.enterContext(Program(*command, json.dumps({"hosts": self.urls, **login})))
        program.wait_lines(1)

        def check(name):
            count = len(program.lines())
            program.process.stdin.write(f"{name}\n".encode())
            self.assertEqual(program.wait_lines(count + 1)[-1], name)

        lock = self.stored("app/door")
        for number in self.kill_leaders():
            check(f"kill-{number}")
        stays(lambda: self.stored("app/door"), lock, self.LOCK_SECONDS + 2)
        check("later")
        program.process.stdin.close()
        self.assertEqual(program.process.wait(harness.START_SECONDS), 0, program.complaints())
        self.assertEqual(pathlib.Path(program.output.name).read_text().split()[-1], "done")

    def test_etcd3_with_a_login(self):
        self.require_login("app/")
        self.test_etcd3()


if __name__ == "__main__":
    servers.main()
