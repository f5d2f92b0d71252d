"""/kv, /watch and /sd/prometheus of real nodes, with curl and with Python."""

import concurrent.futures
import json
import subprocess
import unittest

from tests.clients import harness
from tests.http.http_test import SECONDS, Web, WithNode, changes, events, login, wait_until
from tests.http.monitoring import empty_cluster, join_three

EVENT_SOURCE = {"Accept": "text/event-stream"}


class OneNode(WithNode):
    @classmethod
    def setUpClass(cls):
        patient = ("--server.request-timeout-ms", "60000")
        cls.start("--services.prefix", "s[v]/", *patient)

    def status(self, *arguments, **options):
        return self.web.ask(*arguments, **options).status

    def json(self, path, **options):
        reply = self.web.ask(path, **options)
        self.assertEqual(reply.status, 200, reply.body)
        return json.loads(reply.body.decode())

    def newest_id(self):
        return self.web.ask("/kv/missing").headers["Kvorum-Id"]

    def curl(self, path, *flags, data=b""):
        command = ["curl", "-fsS", "--noproxy", "*", *flags, f"127.0.0.1:{self.port}{path}"]
        return subprocess.check_output(command, input=data, timeout=SECONDS)

    def test_curl_stores_any_bytes_under_any_key(self):
        path, value = "/kv/a+b/%00%ff%3f", bytes(range(256)) * 100
        self.curl(path, "-T-", "-H", "Kvorum-TTL-Ms: 900000", data=value)
        self.assertEqual(self.redis.call("GET", b"a+b/\0\xff?"), value)
        self.assertEqual(self.curl(path), value)
        headers = self.web.ask(path, "HEAD").headers
        self.assertTrue(0 < int(headers["Kvorum-TTL-Ms"]) <= 900000)
        self.assertEqual(headers["Content-Type"], "application/octet-stream")
        self.assertIn("sandbox", headers.get_all("Content-Security-Policy"))
        self.curl(path, "-XDELETE")
        self.assertEqual([self.status(path), self.status(path, "DELETE")], [404, 404])

    def test_a_database_applies_to_one_request(self):
        self.assertEqual(self.status("/kv/db?db=3", "PUT", ""), 204)
        self.assertEqual(self.status("/kv/db?db=3&consistency=linearizable"), 200)
        self.assertEqual(self.status("/kv/db"), 404)

    def test_mistakes_write_nothing(self):
        for path in ("", "m?db=99", "m?ttl=1", "m?consistency=x", "m?max_stale_ms=x"):
            self.assertEqual(self.status("/kv/" + path, "PUT", "v"), 400, path)
        for headers in (
            {"If-Match": ""},
            {"If-None-Match": '"1-0'},
            {"Kvorum-TTL-Ms": ""},
            {"Kvorum-TTL-Ms": "0", "If-None-Match": "*"},
        ):
            reply = self.web.ask("/kv/m", "PUT", "v", headers)
            self.assertEqual((reply.status, json.loads(reply.body)["maybe_written"]), (400, False))
        self.assertEqual(self.status("/kv/m"), 404)
        for path in ("/kv?limit=0", "/watch/", "/watch/a?after=1:b", "/watch/a?after=1&wait_ms=x"):
            self.assertEqual(self.status(path), 400, path)

    def test_a_range_is_read_watched_and_deleted(self):
        def keys(page):
            return [each["key"] for each in page["keys"]]

        self.redis.call("MSET", "r,1", 1, "r,2", 2, "r]3", 3, "r]4", 4)
        query = "from=r,2&to=r%5D4"
        first = self.json(f"/kv?{query}&limit=1")
        self.assertEqual(keys(first) + keys(self.json(first["next"])), ["r,2", "r]3"])
        for bad in ("", "prefix=", "from=", "from=r&to=", "prefix=r&to=s", "prefix=r&limit=1"):
            self.assertEqual(self.status("/kv?" + bad, "DELETE"), 400, bad)
        self.assertEqual(self.status("/kv?prefix=r", "DELETE", None, {"If-Match": "*"}), 400)
        self.assertEqual(self.json(f"/kv?{query}", method="DELETE"), {"deleted": 2})
        self.assertEqual(self.json("/kv?prefix=r%5D", method="DELETE"), {"deleted": 1})
        polled = self.json(f"/watch?{query}&after={first['id']}")["events"]
        self.assertEqual([each["key"] for each in polled], ["r,2", "r]3"])
        self.assertEqual(self.status("/watch/%5Ba)?after=now"), 400)

    def test_conditions(self):
        self.assertEqual(self.status("/kv/c", "PUT", "0", {"If-Match": "*"}), 412)
        tag = self.web.ask("/kv/c", "PUT", "1", {"If-None-Match": "*"}).headers["ETag"]
        self.assertEqual(tag, f'"{self.newest_id()}"')
        for method, name, value, status in (
            ("GET", "If-None-Match", f"W/{tag}", 304),
            ("GET", "If-Match", tag.strip('"'), 200),
            ("PUT", "If-None-Match", "*", 412),
            ("PUT", "If-Match", f"W/{tag}", 412),
            ("PUT", "If-Match", f'"other", {tag}', 204),
            ("GET", "If-None-Match", tag, 200),
            ("GET", "If-Match", tag, 412),
            ("DELETE", "If-Match", tag, 412),
            ("DELETE", "If-Match", "*", 204),
        ):
            got = self.status("/kv/c", method, headers={name: value})
            self.assertEqual(got, status, (method, name, value))

    def test_exactly_one_of_racing_writes_wins(self):
        webs = [Web(self.port) for _ in range(6)]
        condition = {"If-None-Match": "*"}

        def put(number):
            return webs[number].ask("/kv/race", "PUT", str(number), condition).status

        with concurrent.futures.ThreadPoolExecutor(len(webs)) as pool:
            for _ in range(15):
                statuses = list(pool.map(put, range(len(webs))))
                self.assertEqual(sorted(statuses), [204] + [412] * 5)
                reply = self.web.ask("/kv/race")
                self.assertEqual(int(reply.body), statuses.index(204))
                condition["If-Match"] = reply.headers["ETag"]
                condition.pop("If-None-Match", None)

    def test_a_write_without_an_answer_may_have_happened(self):
        self.redis.call("CLIENT", "PAUSE", 600000, "WRITE")
        self.addCleanup(self.redis.call, "CLIENT", "UNPAUSE")
        self.redis.call("CLIENT", "KILL", "TYPE", "normal")
        self.web.connection.request("PUT", "/kv/unknown", "v")
        wait_until(lambda: self.redis.call("CLIENT", "KILL", "TYPE", "normal"), "a link", SECONDS)
        reply = self.web.connection.getresponse()
        self.assertEqual((reply.status, json.load(reply)["maybe_written"]), (502, True))

    def test_prefix_queries_page(self):
        self.web.run(
            ["SELECT", 2],
            ["MSET", "p*a", "\xc3\xa4\n", "p*b&\xff", "\xed\xa0\x80", "px", "other"],
            ["HSET", "p*c", "f", "v"],
            ["SADD", "p*d", "m"],
            ["RPUSH", "p*e", "x"],
        )
        path, pages = "/kv?prefix=p*&limit=2&db=2", []
        while path:
            page = self.json(path)
            pages.append([(key["key"], key["value"]) for key in page["keys"]])
            path = page["next"]
        expected = [
            [("p*a", "ä\n"), ({"base64": "cCpiJv8="}, {"base64": "7aCA"})],
            [("p*c", [{"field": "f", "value": "v", "ttl_ms": None}]), ("p*d", ["m"])],
            [("p*e", None)],
        ]
        self.assertEqual(pages, expected)
        self.assertEqual(self.status("/kv/p*c?db=2"), 409)

    def test_users_only_get_what_they_may(self):
        self.redis.call("ACL", "SETUSER", "ann", "on", ">pw", "~u/a*", "&*", "+@all", "-multi")
        ann, before = login("ann:pw"), self.newest_id()
        self.redis.call("MSET", "u/ann", "1", "u/bob", "2", "s[v]/secret/a", "h:1")
        self.addCleanup(self.redis.call, "DEL", "s[v]/secret/a")
        for method in ("GET", "PUT", "DELETE"):
            self.assertEqual(self.status("/kv/u/bob", method, headers=ann), 403)
            self.assertEqual(self.status("/kv/u/ann", method, headers=login("ann:no")), 401)
        self.assertEqual(self.status("/kv/u/ann", "PUT", "3", {**ann, "If-Match": "*"}), 403)
        for path, name in (("/kv", "keys"), (f"/watch/u/*?after={before}", "events")):
            self.assertEqual([each["value"] for each in self.json(path, headers=ann)[name]], ["1"])
        self.assertEqual(self.json("/sd/prometheus", headers=ann), [])

    def test_other_sites_are_refused(self):
        link = {"Sec-Fetch-Site": "cross-site", "Sec-Fetch-Dest": "document"}
        for headers in (link, {"Origin": "http://evil.example"}, {"Host": "evil.example"}):
            for path in ("/kv/x", "/kv", "/watch/*", "/sd/prometheus"):
                self.assertEqual(self.status(path, headers=headers), 403)
            self.assertEqual(self.status("/kv/x", "PUT", "v", headers), 403)
        self.assertEqual(self.status("/kv/x", "POST", "v"), 405)

    def test_a_stream_resumes_after_the_last_event_id(self):
        before = self.newest_id()
        with self.web.open("/watch/w/*") as stream:
            self.redis.call("MSET", "w/a", "1", "other", "2", "w/b", "\n\nid: 9")
            first, second = next(changes(stream)), next(changes(stream))
        self.assertEqual(second["value"], "\n\nid: 9")
        headers = {**EVENT_SOURCE, "Last-Event-ID": first["id"]}
        with self.web.open(f"/watch/w/*?after={before}", headers=headers) as stream:
            self.assertIn(f"id: {second['id']}\n".encode(), stream)
            self.assertEqual(next(events(stream)), second)
        with self.web.open(f"/watch/w/*?after={before}", headers=headers) as stream:
            self.assertEqual(next(changes(stream)), second)

    def test_a_long_poll_waits_for_a_whole_transaction(self):
        idle = self.json(f"/watch/l/*?after={self.newest_id()}&wait_ms=20")
        self.assertEqual(idle["events"], [])
        self.wait_metric("watchers", 0)
        self.web.connection.request("GET", f"/watch/l/*?after={idle['id']}&wait_ms=600000")
        self.wait_metric("watchers", 1)
        self.redis.call("MSET", "l/a", "1", "l/b", "2")
        got = json.load(self.web.connection.getresponse())
        self.assertEqual([event["key"] for event in got["events"]], ["l/a", "l/b"])
        self.assertEqual((got["id"], got["more"]), (self.newest_id(), False))

    def test_a_long_poll_is_limited(self):
        after, value = self.newest_id(), "x" * 600_000
        self.redis.call("MSET", "big/a", value, "big/b", value, "big/c", "")
        for expected in ((2, True), (1, False)):
            got = self.json(f"/watch/big/*?after={after}")
            self.assertEqual((len(got["events"]), got["more"]), expected)
            after = got["id"]

    def test_targets_come_from_strings_and_hashes(self):
        pairs = [part for n in range(1001) for part in (f"s[v]/dbs/{n}", f"host{n}:80")]
        self.redis.call("MSET", *pairs, "s[v]/nameless", "h:1")
        self.redis.call("HSET", "s[v]/db", "a", "[::1]:80\n", "b", "h/x:1", "c", "h")
        self.assertEqual(len(self.json("/sd/prometheus")), 1003)
        labels = {"__meta_kvorum_service": "db", "__meta_kvorum_instance": "a"}
        expected = [{"targets": ["[::1]:80"], "labels": labels}]
        self.assertEqual(self.json("/sd/prometheus?service=db"), expected)


class Full(WithNode):
    @classmethod
    def setUpClass(cls):
        cls.start()

    def test_an_event_source_is_told_to_retry_when_the_node_is_full(self):
        self.redis.call("CONFIG", "SET", "maxclients", 1)
        wait_until(lambda: Web(self.port).ask("/kv/x").status >= 500, "a refusal", SECONDS)
        for path in ("/watch?prefix=a", "/api/events"):
            self.assertEqual(Web(self.port).ask(path, headers=EVENT_SOURCE).status, 200)
        reply = self.web.ask("/watch/*", headers=EVENT_SOURCE)
        self.assertEqual(reply.status, 200)
        self.assertRegex(reply.body, rb'^retry: \d+\n\n: {"error"')


class WithoutHistory(WithNode):
    @classmethod
    def setUpClass(cls):
        cls.start("--watch.history.max-bytes", "0")

    def test_a_stream_reports_the_loss_and_continues(self):
        def compacted():
            self.redis.call("INCR", "k")
            return self.web.ask("/watch/k?after=1-0&wait_ms=1000").status == 410

        wait_until(compacted, "the history is compacted", SECONDS, 0.05)
        newest = self.web.ask("/kv/k").headers["Kvorum-Id"]
        with self.web.open("/watch/k", headers={**EVENT_SOURCE, "Last-Event-ID": "1-0"}) as stream:
            lost = next(events(stream))
            self.assertEqual((lost["event"], lost["id"]), ("lost", newest))
            self.redis.call("SET", "k", "new")
            self.assertEqual(next(changes(stream))["value"], "new")


class WithoutMajority(unittest.TestCase):
    def test_only_eventual_reads_work(self):
        with empty_cluster() as cluster:
            ports = join_three(cluster)
            cluster.write("k", "v")
            cluster.wait_caught_up()
            survivor = cluster.wait_leader()
            survivor.call("CONFIG", "SET", "server.request_timeout_ms", 200, timeout=SECONDS)
            for node in ports.keys() - {survivor}:
                node.kill()
            web = Web(ports[survivor])
            self.assertEqual(web.ask("/kv/k?consistency=linearizable").status, 503)
            wait_until(lambda: web.ask("/kv/k?max_stale_ms=50").status == 503, "stale", SECONDS)
            self.assertEqual(web.ask("/kv/k?consistency=eventual").body, b"v")
            reply = web.ask("/kv/k", "PUT", "w")
            outcome = (reply.status, json.loads(reply.body)["maybe_written"])
            self.assertIn(outcome, [(503, False), (504, True)])


if __name__ == "__main__":
    harness.require_program("curl")
    unittest.main(warnings="ignore")
