"""Where the process tests of the released commits do not apply to this tree, and why.

An entry needs one of these reasons: a refusal has become a success, a wrong result was corrected,
users gain by a change, or the test depends on internals. Any other failure is a defect of the
server. Differences that users can notice belong in docs/changelog.md too, with their upgrade step.
"""

import collections
import pathlib

from tests.cluster.upgrade_test import LEVEL

FIRST, SECOND, THIRD, FOURTH = ALL = ("b9e1e32", "86fee3a", "394bd693", "a5265e36")
BEFORE_1_0 = (FIRST, SECOND, THIRD)
VERSION_OF_FOURTH = "1.0.0"
NSD_RELOAD = pathlib.Path(__file__).resolve().parents[2] / "dns/nsd_reload.py"

# Replaces each `old` in a file below tests/. The rest of that test runs unchanged.
Edit = collections.namedtuple("Edit", "commits file old new")


def without(commits, file, case):
    """Leaves out the cases whose names begin with test_<case>."""
    return Edit(commits, file, f"def test_{case}", f"def left_out_{case}")


# These files below tests/ replace the commit's own. The first library for disk faults intercepts
# only fsync and fdatasync, and misses the asynchronous writes of the log.
REPLACED = {FIRST: ["cluster/disk_faults.cc"]}

# Regular expressions for <commit>/<name of a test>.
LEFT_OUT = (
    # They start no kvorum: control runs against Redis, and tests of the checkers.
    r".*/(programs\..*\.redis|clients\.current_commands_of_peers)",
    r".*/cluster\.(elements|events|history|lifetimes|linearizability.*|proxy|queues)",
    r".*/cluster\.(sequential|stream_groups|waiters)",
    # They test the commit's own benchmarks and lists of options.
    r".*/(benchmarks\..*|docs\.(reference|generated))",
    # They build a commit from the history, which would be their own or an earlier one.
    r".*/packaging\.(clone|\w*upgrade|\w+_root|\w+_sudo)",
    # They repeat other tests for a long time, or run those of earlier releases.
    r".*/(process\.torture|cluster\.(crossing_all|crash_points_all|programs_of_.*))",
    # It expects refusals of large transactions. Its successor sets the limits that it tests.
    r"86fee3a/hostile\.replicated_log",
    # It needs a slow replay of SETRANGE, which no longer copies the whole string.
    r"86fee3a/cluster\.loading",
)

# fmt: off
EDITS = (
    # The history keeps old values only on request, so the nodes take that upgrade step.
    Edit(ALL, "clients/harness.py", '            "--data-dir",\n',
         '            "--watch.history.versioned-prefixes=*",\n            "--data-dir",\n'),
    Edit(ALL, "../tools/cluster", '"--data-dir", str(self.data),',
         '"--watch.history.versioned-prefixes=*", "--data-dir", str(self.data),'),
    # More keys count as service instances.
    without([SECOND], "http/kv_test.py", "targets_come_from_strings_and_hashes"),
    # Scripts may take more steps.
    without([SECOND], "clients/users_test.py", "a_script_pays_for_its_checks"),
    # Imported records keep their TTLs.
    without([THIRD], "import/files_test.py", "a_zone_file_includes_files"),
    Edit([THIRD], "import/files_test.py",
         'self.assertEqual(self.call("SMEMBERS", "dns.www.example.org/A")', "#"),
    # A rollback restores values that are older than the history.
    without([THIRD], "cli/rollback_test.py", "only_what_is_needed"),
    # DNS serves more types of records.
    Edit([THIRD], "import/files_test.py", '"example.org", status=1', '"example.org"'),
    Edit([THIRD], "import/files_test.py", 'self.assertIn("1 records of the type HINFO"', "#"),
    # A node that is loading confirms a watch afterwards instead of refusing it.
    Edit([THIRD, FOURTH], "cluster/loading_test.py", ', ["SUBSCRIBE", "__watch__:last"]', ""),
    # There are more commands and feature levels, and values may be larger.
    without([SECOND], "docs/docs_test.py", "the_page_of_commands"),
    Edit([SECOND], "clients/command_table_test.py",
         'checks.equal("every reason belongs to a m', "#"),
    *(Edit([commit], "cluster/upgrade_test.py", f'LEVEL = b"{level}"', f"LEVEL = {LEVEL}")
      for commit, level in ((SECOND, 5), (THIRD, 9), (FOURTH, 10))),
    Edit([SECOND], "../src/server/ERRORS.md",
         "(error) ERR value exceeds maximum allowed size (8388608 bytes)", "OK"),
    # A local client may back up to any folder outside the data.
    without([SECOND], "hostile/operators_test.py", "backups_go_to_their_own_folder"),
    # `kvorum register` warns instead of refusing.
    Edit([THIRD], "dns/discovery_test.py", 'self.assertEqual(self.kvorum("register"', "pass  #"),
    # ACL rules may name databases, and the advice about Redis' files is to start with them.
    Edit([THIRD], "cli/start_test.py", '"--acl.file " + self.save("b"', "#"),
    Edit([THIRD], "cli/start_test.py", '"server.port: 7000"', '"redis.conf"'),
    # Scripts may change their globals, which Redis refuses.
    *(Edit([THIRD], "clients/script_cases/bodies.txt", f"\n{body}\n", "\n") for body in (
        "redis = 1", "KEYS = {}", "redis.call = nil", "coroutine.added = 1",
        "collectgarbage() cjson.encode = nil", "rawset(_G, 'added', 1)", "table.insert(math, 1)",
        "setmetatable(_G, {})", "setmetatable(math, nil)", "getmetatable(_G).__index = nil")),
    # One key that is too large no longer makes DNS fail for all names.
    Edit([SECOND], "dns/dns_test.py", 'wait(DOMAIN, "A", "SERVFAIL")\n        self.write("DEL"',
         'wait("big.test", "TXT", "SERVFAIL")\n        self.write("DEL"'),
    # A member with a damaged store rebuilds it instead of stopping.
    without(BEFORE_1_0, "cluster/corruption_test.py", "a_store_file"),
    without(BEFORE_1_0, "cluster/corruption_test.py", "a_bit_in_a_page"),
    # A leader with a slow disk hands over.
    without(BEFORE_1_0, "cluster/disk_fault_test.py", "a_leader_with_a_slow_disk"),
    # A request that does not fit gets an error, and its connection stays open.
    without([SECOND, THIRD], "hostile/half_commands_test.py", "half_of_a_command"),
    without([SECOND, THIRD], "hostile/half_commands_test.py", "a_transaction"),
    without([THIRD], "http/limits_test.py", "ports_that_fit_alone"),

    # Corrected: a write that fits no disk is refused, where it could end the nodes at every start.
    without([FOURTH], "cluster/deleting_test.py", "a_write_that_is_larger_than_the_disks"),
    # Corrected: a blocked client that closes its side gets no reply, as in Redis.
    Edit([THIRD, FOURTH], "cluster/replies_test.py", "self.assertIsNone(last.reply())",
         'self.assertEqual(last.input.read(), b"")'),
    # Corrected: PUBLISH in a script counts its subscribers.
    Edit([SECOND], "cluster/scripts_test.py", "0, message), 0)", "0, message), 3)"),
    # Corrected: a takeover gives up a standby member only on request, and stops the old site.
    Edit([THIRD], "cluster/sites_test.py", 'takeover(others[0], "--yes")',
         'takeover(others[0], "--yes", "--give-up", str(first.id))'),
    without([THIRD], "cluster/sites_test.py", "an_old_site_that_was_only_cut_off"),
    # Corrected: a new member is ready only once it knows that it votes.
    Edit([THIRD], "cluster/any_size_test.py", "            statuses = set()\n",
         "            statuses = set()\n"
         "            harness.wait_until(lambda: (probe := http.client.HTTPConnection("
         "'127.0.0.1', ports[node])).request('GET', '/ready') or probe.getresponse().status == 200,"
         " 'the follower is ready')\n"),
    # Corrected: a node that lacks the cluster's data refuses EVENTUAL reads instead of saying nil.
    *(Edit([commit], f"cluster/{name}.py", "for refusal in worker.refusals]",
           "for refusal in worker.refusals if 'has just joined' not in refusal]")
      for commit, name in ((FIRST, "workload"), (SECOND, "worker"))),
    # Since 86fee3a, an even number of voters takes RAFT PROMOTE, and a removed node exits with 3.
    Edit([FIRST], "cluster/nodes.py", 'any(member["kind"] != b"voter" for member in members)',
         'sum(member["kind"] != b"voter" for member in members) > 1 - count % 2'),
    *(Edit([FIRST], f"cluster/{name}_test.py", "wait_removed(node), 0)", "wait_removed(node), 3)")
      for name in ("cluster", "membership")),
    Edit([FIRST], "cluster/membership_test.py", "        taken_over_by = ",
         "        leader.call('RAFT', 'PROMOTE', node.id, timeout=30)\n        taken_over_by = "),

    # The test assumes that a joining node answers PING only after it was added.
    Edit([FIRST], "cluster/membership_test.py", "cluster.join()\n        node.kill()\n",
         "cluster.join()\n        cluster.wait_voters(4)\n        node.kill()\n"),
    # The test starts a watch on a follower that may not have applied the preceding write yet.
    Edit([FIRST], "cluster/journeys_test.py", '        watch = self.watch(node, "dns/*")\n',
         '        harness.wait_until(lambda: node.call("GET", "dns/a"), "the follower has it")\n'
         '        watch = self.watch(node, "dns/*")\n'),
    # The test compares the nodes while a key has expired on only one of them.
    Edit([SECOND], "programs/libraries_test.py", '"the last lock expires")\n',
         '"the last lock expires")\n    client.call("DEL", "abandoned")\n'),
    # The test overlooks that NSD's old process still answers for a short time after a transfer.
    Edit([SECOND, THIRD], "dns/nsd_test.py", "import lookups\n",
         "import lookups\n" + NSD_RELOAD.read_text().replace("tests.clients", "lookups")),
    *(Edit([SECOND, THIRD], "dns/nsd_test.py", check, f"wait_for_reload(secondary); {check}")
      for check in ('checks.equal("SRV records agree"', 'checks.equal("the serials agree"')),
    # The test draws its commands from the server's list, which has SWAPDB and DELALL.
    Edit([SECOND], "hostile/sessions_test.py", '"FLUSHDB", ', '"FLUSHDB", "DELALL", '),
    Edit([SECOND], "hostile/sessions_test.py", 'client.call("GET", "kept")',
         'client.call("GET", "kept") or client.pipeline([("SELECT", 1), ("GET", "kept")])[1]'),
    # The list also has CLIENT CONSUL, which cannot succeed without consul.port.
    Edit([THIRD, FOURTH], "cluster/all_commands_test.py", "acl|save ", "acl|save client|consul "),
    # Watchers now share the bytes of an event, so it takes a larger one to exceed the budget.
    Edit([THIRD, FOURTH], "http/limits_test.py",
         'for _ in range(4):\n            self.redis.call("SET", "event", bytes(MIB // 2))',
         'self.redis.call("SET", "event", bytes(MIB))'),
    # An invalidation that a link has lost is now sent again, so the cache need not be cleared.
    Edit([FOURTH], "cluster/redirect_test.py", "self.assertIsNone(self.invalidated())",
         'self.assertEqual(self.invalidated(), [b"k"])'),
    # As in Consul, every change of an instance raises the index of /v1/catalog/services.
    without([FOURTH], "consul/registry_test.py", "a_change_wakes_only_the_queries"),
    # As in Consul, the catalog lists the members as the service `consul`.
    Edit([FOURTH], "consul/registry_test.py", 'services").json, {',
         'services").json, {"consul": [], '),
    Edit([FOURTH], "consul/registry_failover_test.py", "services()[1], {",
         'services()[1], {"consul": [], '),
    Edit([FOURTH], "../docs/guides/from-consul.md", '{"db":[],', '{"consul":[],"db":[],'),
    # A JSON object of /api/services has a further member.
    Edit([FOURTH], "../docs/reference/http.md", '{"total":1,"rows"',
         '{"total":1,"failing":0,"rows"'),
    # A service can no longer keep an id from another service.
    Edit([FOURTH], "consul/registry_test.py", '(REGISTER, {"Name": "web", "ID": "s"}),', ""),
    # It compares the binary's version with that of its own chart.
    without([FOURTH], "process/version_test.py", "the_chart_and_the_package"),
    # The package is made from the build of the binary under test.
    Edit([FOURTH], "packaging/service.py", ".absolute().parent", ".resolve().parent"),
    # It works around a fault of the Kubernetes scheduler, as kubernetes/control_plane.py does.
    Edit([FOURTH], "kubernetes/control_plane.py", '"kube-scheduler", *common',
         '"kube-scheduler", *common, "--pod-max-in-unschedulable-pods-duration=5s"'),
    # Internals: the default image extends another stage, and the log of apt has a title.
    Edit([FOURTH], "packaging/image.py", '.rpartition("\\nFROM ")[2]',
         '.split("\\nFROM ")\n        stage = stage[2] + stage[-1]'),
    Edit([FOURTH], "packaging/quickstart_test.py", 'self.log.read_text(), "chatter',
         'self.log.read_text().partition("\\n")[2], "chatter'),
    # Internals: the peer protocol, the dashboard's source, and the wording of the log.
    without([FIRST], "cluster/membership_test.py", "a_late_request_to_join"),
    without([FIRST], "cluster/membership_test.py", "a_node_of_another_cluster"),
    Edit([FOURTH], "hostile/peers_test.py", "*[HUGE] * 5)", "*[HUGE] * 4, 1)"),
    without([SECOND, THIRD, FOURTH], "http/http_test.py", "the_dashboard_is_embedded"),
    Edit([FIRST], "cluster/corruption_test.py", '"damaged", "join again"', '"damaged", "--join"'),
)
# fmt: on
