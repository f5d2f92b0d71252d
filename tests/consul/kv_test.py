"""The routes of KV entries, transactions and sessions, and how Redis clients see their keys."""

import concurrent.futures
import tempfile
import unittest

from tests.clients import harness
from tests.consul.agents import Agent, Cluster, one_node
from tests.consul.kv_support import entry, new_session, operation, wait_until

# As in docs/reference/consul-kv.md.
KV_RULES = "~consul/kv/app/* +fetch +fetchall +eval +evalsha +set +hset +del".split()
LOCK_RULES = "~consul/session/* ~consul/lease/* ~consul/held/* ~consul/delay/app/*".split()
LOCK_RULES += ["+renew", "+sadd", "+srem"]


class OneNode(unittest.TestCase):
    arguments = []

    @classmethod
    def setUpClass(cls):
        cls.agent = cls.enterClassContext(one_node(*cls.arguments))
        cls.redis = cls.enterClassContext(cls.agent.server.client())
        cls.pool = cls.enterClassContext(concurrent.futures.ThreadPoolExecutor(8))

    def setUp(self):
        self.redis.call("FLUSHALL")

    def get(self, key, **options):
        return self.agent.get(f"/v1/kv/{key}", **options)

    def put(self, key, value=b"x", **options):
        reply = self.agent.put(f"/v1/kv/{key}", value, **options)
        self.assertEqual(reply.status, 200, reply.body)
        return reply.json

    def txn(self, *operations, **options):
        return self.agent.put("/v1/txn", list(operations), **options)

    def holder(self, key):
        return entry(self.agent, key).get("Session")

    def user(self, *rules):
        self.redis.call("ACL", "SETUSER", "app", "reset", "on", ">secret", *rules)
        return "app:secret"


class Entries(OneNode):
    def test_an_entry_is_a_string_unless_it_has_flags(self):
        self.redis.call("SET", "consul/kv/a", b"\xff\0")
        first = entry(self.agent, "a")
        self.assertEqual((first["Value"], first["Flags"]), ("/wA=", 0))
        self.put(f"a?flags={2**64 - 1}", b"two")
        second = entry(self.agent, "a")
        self.assertEqual(self.redis.call("HGET", "consul/kv/a", "value"), b"two")
        self.assertEqual(second["Flags"], 2**64 - 1)
        self.assertEqual(second["CreateIndex"], first["CreateIndex"])
        self.assertFalse(self.put(f"a?cas={first['ModifyIndex']}"))
        self.assertTrue(self.put(f"a?cas={second['ModifyIndex']}", b"three"))
        self.assertEqual(self.redis.call("GET", "consul/kv/a"), b"three")

    def test_a_plain_put_does_the_same_as_a_transaction(self):
        operation = {"KV": {"Verb": "set", "Key": "a", "Value": "eA=="}}
        for before in (
            ("SET", "consul/kv/a", "x"),
            ("SET", "consul/kv/a", "x", "EX", 1000),
            ("SET", "consul/kv/a", "other"),
            ("HSET", "consul/kv/a", "value", "x", "flags", 7),
            ("HSET", "consul/kv/a", "value", "y", "session", "holder"),
        ):
            outcomes = []
            for write in (lambda: self.put("a"), lambda: self.txn(operation)):
                self.redis.call("FLUSHALL")
                self.redis.call(*before)
                old = entry(self.agent, "a")
                write()
                new = entry(self.agent, "a")
                kept = [old[index] == new.pop(index) for index in ("CreateIndex", "ModifyIndex")]
                outcomes.append((new, kept, self.redis.call("TTL", "consul/kv/a")))
            self.assertEqual(*outcomes, before)

    def test_other_types_are_hidden_and_not_overwritten(self):
        self.redis.call("RPUSH", "consul/kv/list", "x")
        self.assertEqual(self.get("?keys").json, [])
        self.assertIn(b"is a Redis list", self.agent.put("/v1/kv/list?cas=0").body)

    def test_names_are_no_patterns(self):
        for key in ("a/1", "a/b/1", "a/b/2", "a*", "a%5B%5C"):
            self.assertTrue(self.put(f"{key}?cas=0"))
        self.assertEqual(self.get("a/?keys&separator=/").json, ["a/1", "a/b/"])
        self.assertEqual([each["Key"] for each in self.get("a*?recurse").json], ["a*"])
        self.agent.delete("/v1/kv/a*?recurse")
        self.assertEqual(self.get("?keys&separator=/").json, ["a/", "a[\\"])

    def test_raw_values_stay_text(self):
        self.put("page", b"<html><script>1</script>")
        reply = self.get("page?raw")
        self.assertEqual(reply.body, b"<html><script>1</script>")
        self.assertEqual(reply.headers.get_content_type(), "text/plain")
        self.assertEqual(reply.headers["X-Content-Type-Options"], "nosniff")
        self.assertEqual(reply.headers["Content-Security-Policy"], "sandbox")

    def test_bad_requests_are_explained(self):
        for path, body, status, words in (
            ("kv/", "", 400, b"Missing key"),
            ("kv/a?flags=-1", "", 400, b"Invalid flags"),
            ("kv/a?cas=1&acquire=x", "", 400, b"Conflicting"),
            ("kv/a?acquire=x", "", 500, b"invalid session"),
            ("txn", [{"Node": {"Verb": "get"}}], 400, b"only KV"),
            ("txn", [{"KV": {"Value": "!"}}], 400, b"base64"),
            ("txn", [operation("get", "a")] * 129, 413, b"too many"),
            ("session/create", {"TTL": "25h"}, 500, b"Invalid Session TTL"),
            ("session/create", {"Name": "x" * 70000}, 413, b"at most"),
            ("session/create", {"Checks": ["x"]}, 500, b"Missing check"),
        ):
            reply = self.agent.put(f"/v1/{path}", body)
            self.assertEqual(reply.status, status, path)
            self.assertIn(words, reply.body)
        self.assertEqual(self.get("/a%0A?raw").headers["Location"], "/v1/kv/a%0A?raw=")
        self.assertEqual(self.redis.call("DBSIZE"), 0)

    def test_a_transaction_sees_its_own_writes_or_makes_none(self):
        self.put("t/old")
        writes = [operation("delete-tree", "t/"), operation("set", "t/new", b"1")]
        failed = self.txn(*writes, operation("get", "t/old"))
        self.assertEqual((failed.status, failed.json["Errors"][0]["OpIndex"]), (409, 2))
        self.assertEqual(self.get("?keys").json, ["t/old"])
        done = self.txn(*writes, operation("get-tree", "t/"), operation("get-or-empty", "t/old"))
        stored = entry(self.agent, "t/new")
        empty = {**stored, "Key": "t/old", "Value": None, "CreateIndex": 0, "ModifyIndex": 0}
        results = [each["KV"] for each in done.json["Results"]]
        self.assertEqual(results, [{**stored, "Value": None}, stored, empty])

    def test_other_keys_do_not_end_a_query(self):
        self.put("a/1")
        index = self.get("a/?recurse").index
        query = self.pool.submit(self.get, f"a/?recurse&index={index}&wait=300ms")
        while not query.done():
            self.put("b")
            self.agent.delete("/v1/kv/b")
        self.assertEqual(query.result().index, index)

    def test_no_change_slips_past_a_query(self):
        self.put("a/stays")
        for turn in range(200):
            path = "a/?recurse&stale" if turn % 4 < 2 else "a/1?stale"
            before = self.get(path)
            query = self.pool.submit(self.get, f"{path}&index={before.index}")
            change = ["DEL", "consul/kv/a/1"] if turn % 2 else ["SET", "consul/kv/a/1", 1]
            self.redis.call(*change)
            self.assertGreater(self.get(path).index, before.index)
            self.assertNotEqual(query.result().body, before.body)

    def test_a_large_tree_is_one_state_and_its_deletion_is_not_forgotten(self):
        count = harness.sized(5000, 100_000)
        padding = "x" * (5_000_000 // count)  # more than the tombstones hold
        keys = [f"consul/kv/big/{number:06}{padding}" for number in range(count)]
        self.redis.call("MSET", *(word for key in keys for word in (key, 0)))
        query = self.pool.submit(self.get, "big/?recurse")
        turn = 0
        while not query.done():
            turn += 1
            self.redis.call("MSET", keys[0], turn, keys[-1], turn)
        tree = query.result().json
        self.assertEqual((len(tree), tree[0]["Value"]), (count, tree[-1]["Value"]))
        index = self.get("big/000000?keys").index
        self.assertTrue(self.agent.delete("/v1/kv/big/?recurse").json)
        self.assertEqual(self.get(f"big/000000?keys&index={index}").status, 404)


class LowLimits(OneNode):
    arguments = ["--storage.max_value_bytes", "65536", "--storage.max_key_bytes", "1024"]

    def test_a_limit_leaves_nothing_half_done(self):
        for second in (operation("set", "b", b"x" * 70000), operation("set", "b" * 2000)):
            self.assertIn(b"exceeds", self.txn(operation("set", "a"), second).body)
            self.assertEqual(self.redis.call("DBSIZE"), 0)

    def test_a_lock_whose_delay_could_not_be_stored_is_refused(self):
        key = "k" * (1024 - len("consul/kv/"))
        reply = self.agent.put(f"/v1/kv/{key}?acquire={new_session(self.agent)}")
        self.assertIn(b"exceeds", reply.body)
        self.assertTrue(self.put(f"{key}?cas=0"))


class RestrictedPort(OneNode):
    arguments = ["--services.user", "default"]

    def test_a_lapsed_session_is_useless_even_before_it_is_ended(self):
        token = self.user(*KV_RULES, *LOCK_RULES)
        first, second = new_session(self.agent, TTL="1h"), new_session(self.agent)
        self.put(f"app/lock?acquire={first}")
        self.redis.call("ACL", "SETUSER", "default", "-hset")
        self.addCleanup(self.redis.call, "ACL", "SETUSER", "default", "+hset")
        self.redis.call("DEL", f"consul/lease/{first}")
        wait_until(lambda: "keeps its locks" in self.agent.server.whole_log(), "a warning")
        self.assertEqual(self.agent.put(f"/v1/session/renew/{first}").status, 404)
        again = self.agent.put(f"/v1/kv/app/lock?acquire={first}", token=token)
        self.assertIn(b"invalid session", again.body)
        self.assertFalse(self.put(f"app/lock?acquire={second}", token=token))
        self.doCleanups()
        wait_until(lambda: self.put(f"app/lock?acquire={second}"), "the invalidation is retried")


class Sessions(OneNode):
    def test_a_lock_has_one_holder_and_a_delay(self):
        first, second = new_session(self.agent, LockDelay="1h"), new_session(self.agent)
        self.assertTrue(self.put(f"lock?acquire={first}"))
        self.assertFalse(self.put(f"lock?acquire={second}"))
        self.assertFalse(self.put(f"lock?release={second}"))
        self.assertTrue(self.agent.put(f"/v1/session/destroy/{first}").json)
        self.assertIsNone(self.holder("lock"))
        self.assertFalse(self.put(f"lock?acquire={second}"))
        self.assertIn(self.redis.call("TTL", "consul/delay/lock"), range(1, 61))
        self.redis.call("DEL", "consul/delay/lock")
        self.assertTrue(self.put(f"lock?acquire={second}"))
        self.assertEqual(entry(self.agent, "lock")["LockIndex"], 2)

    def test_a_session_lives_twice_its_ttl_after_a_renewal(self):
        session = new_session(self.agent, TTL="100s", Behavior="delete")
        self.put(f"lock?acquire={session}")
        lease = f"consul/lease/{session}"
        self.redis.call("EXPIRE", lease, 90)
        self.assertEqual(self.agent.put(f"/v1/session/renew/{session}").json[0]["TTL"], "100s")
        self.assertIn(self.redis.call("TTL", lease), range(150, 201))
        index = self.agent.get("/v1/session/list").index
        self.redis.call("PEXPIRE", lease, 100)
        self.assertEqual(self.agent.get(f"/v1/session/list?index={index}").json, [])
        self.assertEqual(self.redis.call("DBSIZE"), 0)

    def test_ending_a_session_spares_what_it_no_longer_holds(self):
        first, second = new_session(self.agent, Behavior="delete"), new_session(self.agent)
        self.put(f"lock?acquire={first}")
        self.redis.call("DEL", "consul/kv/lock")
        self.put(f"lock?acquire={second}")
        self.agent.put(f"/v1/session/destroy/{first}")
        self.assertEqual(self.holder("lock"), second)
        self.redis.call("DEL", f"consul/session/{second}")
        wait_until(lambda: not self.holder("lock"), "the lock of a deleted record is released")

    def test_a_check_ends_a_session(self):
        for field, checks, ending in (
            ("Checks", ["serfHealth", "alive"], "fail"),
            ("NodeChecks", ["alive"], "deregister"),
            ("ServiceChecks", [{"ID": "alive"}], "fail"),
        ):
            self.agent.put("/v1/agent/check/register", {"Name": "alive", "TTL": "1h"})
            self.assertIn(b"critical", self.agent.put("/v1/session/create", {field: checks}).body)
            self.agent.put("/v1/agent/check/pass/alive")
            session = new_session(self.agent, **{field: checks})
            self.agent.put("/v1/agent/check/warn/alive")
            self.assertTrue(self.put(f"lock?acquire={session}"))
            self.agent.put(f"/v1/agent/check/{ending}/alive")
            wait_until(lambda: not self.holder("lock"), f"{ending} releases the lock")

    def test_a_session_ends_with_its_node(self):
        self.agent.put("/v1/catalog/register", {"Node": "db", "Address": "127.0.0.1"})
        new_session(self.agent)
        session = new_session(self.agent, Node="db", Checks=[])
        listed = self.agent.get("/v1/session/node/db")
        self.assertEqual([each["ID"] for each in listed.json], [session])
        self.agent.put("/v1/catalog/deregister", {"Node": "db"})
        self.assertEqual(self.agent.get(f"/v1/session/node/db?index={listed.index}").json, [])


class Permissions(OneNode):
    def test_a_plain_put_needs_the_rules_of_any_other(self):
        commands = {"+set", "+fetch", "+fetchall"}
        for missing in commands:
            token = self.user("~consul/kv/*", "+eval", "+evalsha", *(commands - {missing}))
            self.assertEqual(self.agent.put("/v1/kv/a", b"x", token=token).status, 403, missing)
        self.assertTrue(self.put("a", token=self.user("~consul/kv/*", "+@scripting", *commands)))

    def test_a_reader_sees_only_its_tree(self):
        self.put("app/a"), self.put("other"), new_session(self.agent)
        token = self.user("%R~consul/kv/app/*", "+fetch", "+fetchall")
        self.assertEqual(self.get("?keys", token=token).json, ["app/a"])
        self.assertEqual(self.get("app/a?raw", token=token).body, b"x")
        self.assertEqual(self.get("other", token=token).status, 403)
        self.assertEqual(self.agent.put("/v1/kv/app/a", token=token).status, 403)
        self.assertEqual(self.agent.get("/v1/session/list", token=token).json, [])

    def test_a_denial_leaves_nothing_half_done(self):
        self.put("other")
        session = new_session(self.agent)
        token = self.user(*KV_RULES)
        for denied in (
            *(operation(verb, "other") for verb in ("set", "get", "check-not-exists", "delete")),
            operation("delete-tree", ""),
            operation("lock", "app/lock", Session=session),
        ):
            self.assertEqual(self.txn(operation("set", "app/a"), denied, token=token).status, 403)
        for path in ("create", f"renew/{session}", f"destroy/{session}"):
            self.assertEqual(self.agent.put(f"/v1/session/{path}", token=token).status, 403)
        self.assertEqual(self.redis.call("DBSIZE"), 2)
        self.assertTrue(self.put("app/a?flags=1", token=token))
        self.assertTrue(self.agent.delete("/v1/kv/app/?recurse", token=token).json)
        self.assertEqual(self.get("?keys").json, ["other"])

    def test_the_rules_for_locks_cover_only_their_tree(self):
        token = self.user(*KV_RULES, *LOCK_RULES)
        session = new_session(self.agent, token, TTL="1h", LockDelay="1s")
        self.assertEqual(self.agent.put(f"/v1/session/renew/{session}", token=token).status, 200)
        for verb in ("acquire", "release", "acquire"):
            self.assertTrue(self.put(f"app/lock?{verb}={session}", token=token))
        self.put(f"other?acquire={session}")
        self.assertEqual(self.agent.put(f"/v1/session/destroy/{session}", token=token).status, 403)
        self.assertEqual(self.holder("app/lock"), session)
        self.put(f"other?release={session}")
        self.assertTrue(self.agent.put(f"/v1/session/destroy/{session}", token=token).json)
        self.assertIsNone(self.holder("app/lock"))

    def test_the_rules_of_services_user_suffice_to_end_a_session(self):
        rules = "%R~services/* %R~/services/* +client|consistency +fetch +fetchall +psubscribe"
        rules += " +ping ~consul/* +eval +evalsha +set +hset +del"
        file = self.enterContext(tempfile.NamedTemporaryFile("w"))
        file.write(f"user default on nopass ~* +@all\nuser own on >secret {rules}\n")
        file.flush()
        login = ["--services.user", "own", "--services.password", "secret"]
        with one_node("--acl.file", file.name, *login) as agent, agent.server.client() as redis:
            session = new_session(agent, TTL="1h", LockDelay="1s")
            self.assertTrue(agent.put(f"/v1/kv/lock?acquire={session}").json)
            redis.call("DEL", f"consul/lease/{session}")
            wait_until(
                lambda: redis.call("HGET", "consul/kv/lock", "session") == b"", "the release"
            )

    def test_a_session_is_renewed_while_the_registry_is_not_loaded(self):
        with one_node() as agent:
            session = new_session(agent, TTL="1h")
            path, lease = f"/v1/session/renew/{session}", f"consul/lease/{session}"
            usual = agent.put(path).json
            with agent.server.client() as redis:
                redis.call("ACL", "SETUSER", "own", "on", ">secret", "+@all", "~consul/*")
                redis.call("ACL", "SETUSER", "other", "on", ">secret", "+@all", "~other/*")
                redis.call("EXPIRE", lease, 1800)
            agent.server.arguments += ["--services.user", "own", "--services.password", "secret"]
            agent.server.restart()
            wait_until(lambda: agent.put(path).status == 200, "the renewal")
            self.assertEqual(agent.get("/v1/session/list").status, 500, "the copy cannot load")
            self.assertEqual(agent.put(path).json, usual)
            self.assertEqual(agent.put(path, token="other:secret").status, 403)
            self.assertEqual(agent.put("/v1/session/renew/unknown").status, 404)
            with agent.server.client() as redis:
                self.assertGreater(redis.call("TTL", lease), 3600)
                redis.call("DEL", lease)
                self.assertEqual(agent.put(path).status, 404)
                redis.call("ACL", "SETUSER", "own", "resetkeys")
                self.assertEqual(agent.put(path).status, 500, "the caller is not at fault")


class LeaderWithoutThePort(unittest.TestCase):
    def test_another_member_ends_sessions_also_after_its_restart(self):
        with Cluster(size=1, proxied=False) as cluster:
            port = harness.free_port()
            member = cluster.join(arguments=["--consul.port", str(port)])
            agent = Agent(port, member).wait_ready()
            wait_until(lambda: agent.get("/v1/session/list").status == 200, "the member has joined")
            sessions = [new_session(agent, TTL="1h") for _ in range(2)]
            short = new_session(agent, TTL="1s")
            wait_until(lambda: agent.get(f"/v1/session/info/{short}").json == [], "it expires")
            for session in sessions:
                self.assertTrue(agent.put(f"/v1/kv/{session}?acquire={session}").json)
            member.kill()
            leader = cluster.nodes[0]
            leader.call("DEL", f"consul/lease/{sessions[0]}")
            member.start()
            wait_until(
                lambda: not leader.call("HGET", f"consul/kv/{sessions[0]}", "session"), "release"
            )
            self.assertEqual(entry(agent, sessions[1])["Session"], sessions[1])


if __name__ == "__main__":
    unittest.main()
