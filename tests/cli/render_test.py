"""`kvorum watch --template`: --once, SIGHUP, loops, and who may read the file."""

import concurrent.futures
import itertools
import json
import os
import signal
import struct
import subprocess
import threading
import unittest

from tests.cli.watch_case import WAIT_SECONDS, WatchCase
from tests.clients import harness

ONCE = ("--template", "template", "--to", "conf", "--once")
ACL = "system.posix_acl_access"
WRITER, OWNER, GROUP, READER = range(61001, 61005)


def acl_with_reader(user):
    """The attribute for u::rw,u:<user>:r,g::-,m::r,o::-."""
    entries = [(1, 6, -1), (2, 4, user), (4, 0, -1), (16, 4, -1), (32, 0, -1)]
    return struct.pack("<I", 2) + b"".join(struct.pack("<HHi", *entry) for entry in entries)


class RenderCase(WatchCase):
    def once(self, template, *flags, pattern="conf/*", status=0):
        """Returns the file, or the errors if the watch has to fail."""
        (self.folder / "template").write_text(template)
        errors = self.kvorum("watch", pattern, *ONCE, *flags, status=status)
        return errors if status else self.read("conf")


class Rendering(RenderCase):
    def test_once_tells_whether_the_file_is_current(self):
        self.call("SET", "conf/a", "1")
        for _ in range(2):
            self.assertEqual(self.once("{{conf/a}}", "--exec", "cat conf >> loaded"), "1")
        self.assertEqual(self.read("loaded"), "1")
        self.assertIn("stays as it was", self.once("2", "--check", "false", status=1))
        self.assertEqual(self.read("conf"), "1")
        self.assertIn("status 3", self.once("2", "--exec", "exit 3", status=1))
        self.once("2", "--exec", "cat conf >> loaded")
        self.assertEqual(self.read("loaded"), "12")
        self.assertIn("needs --template", self.kvorum("watch", "k", "--once", status=2))

    def test_once_gives_up_without_a_node(self):
        self.nodes = [harness.Server("kvorum")]
        self.addCleanup(self.nodes[0].close)
        self.assertIn("127.0.0.1", self.once("text", status=1))
        self.assertIsNone(self.read("conf"))

    def test_sighup_reads_the_template_again_and_keeps_a_good_one(self):
        self.addCleanup(signal.signal, signal.SIGHUP, signal.signal(signal.SIGHUP, signal.SIG_DFL))
        self.call("SET", "conf/a", "1")
        watch = self.render("a={{conf/a}}")
        self.wait_for("conf", "a=1")
        for template, file, text in (("b={{conf/a}}", "conf", "b=1"), ("{{#", "err", "previous")):
            (self.folder / "template").write_text(template)
            watch.send_signal(signal.SIGHUP)
            self.wait_for(file, text)
        self.call("SET", "conf/a", "2")
        self.wait_for("conf", "b=2")

    def test_a_loop_has_no_blank_entries(self):
        self.call("MSET", "conf/", "", "conf/sub/", "", "conf/a", "1")
        loop = "{{#conf/*}}%s;{{/conf/*}}"
        self.assertEqual(self.once(loop % "{{name}}"), "a;sub/;")
        self.assertEqual(self.once(loop % "{{value}}"), "1;")
        for command, *rest in (("RPUSH", 2), ("SADD", 2), ("HSET", "f", 2)):
            self.call("DEL", "conf/b")
            self.call(command, "conf/b", *rest)
            for tag in ("{{value}}", "{{&.}}", "{{#conf/a}}{{value}}{{/conf/a}}"):
                self.assertIn("conf/b is a", self.once(loop % tag, status=1))
        self.assertEqual(self.read("conf"), "1;")
        self.assertEqual(self.once(loop % "{{name}}{{#value}}{{value}}{{/value}}"), "a1;b2;")
        self.assertEqual(self.once(loop % "{{value}}", "--lenient"), "1;;")

    def test_a_loop_skips_the_bookkeeping_of_the_registry(self):
        self.call("MSET", "conf/_health/w/1", "passing", "conf/_nodes/n", "{}", "conf/w", "h:1")
        template = "{{#conf/*}}{{value}};{{/conf/*}}{{#conf/_health/*}}{{name}}{{/conf/_health/*}}"
        self.assertEqual(self.once(template, "--services-prefix", "conf/"), "h:1;w/1")
        self.assertEqual(self.once(template), "passing;{};h:1;w/1")

    def test_a_loop_over_healthy_instances_follows_their_checks(self):
        details = {"weight": 5, "warning_weight": 2, "tags": ["x", "y"], "meta": {"zone": "z"}}
        value = json.dumps({"host": "::1", "port": 1, "checks": [{"external": True}], **details})
        self.call("MSET", "conf/web/a", value, "conf/webs/c", "h:3", "conf/web/note", "up")
        self.call("HSET", "conf/web", "b", "h:2")
        entry = "{{name}} {{address}} {{weight}}{{#tags}}{{.}}{{/tags}}{{tags[y]}}{{meta[zone]}};"
        template = "<{{#healthy web}}%s{{/healthy web}}{{^healthy web}}none{{/healthy web}}>"
        self.render(template % entry, "--services-prefix", "conf/")
        self.wait_for("conf", "<b h:2 1;a [::1]:1 5xyyz;>")
        self.call("MSET", "conf/_health/web/a/1", "warning", "conf/_health/web/b/_maintenance", "")
        self.wait_for("conf", "<a [::1]:1 2xyyz;>")
        self.call("SET", "conf/_health/web/a/1", "critical down")
        self.wait_for("conf", "<none>")

    def test_instances_of_consul_leave_with_their_node(self):
        node = json.dumps({"consul": {}, "checks": [{"id": "serfHealth", "ttl_ms": 9000}]})
        for name in "mn":
            self.call("SET", f"conf/web/a%2F1@{name}", '{"host":"h","port":1,"consul":{}}')
            self.call("SET", f"conf/_nodes/{name}", node)
            self.call("SET", f"conf/_health/_nodes/{name}/serfHealth", "passing")
        self.call("SET", "conf/web/b", "h:2")
        template = "<{{#healthy web}}{{id}}{{#node}} on {{node}}{{/node}};{{/healthy web}}>"
        flags = ("--services-prefix", "conf/")
        self.render(template, *flags)
        self.wait_for("conf", "<a/1 on m;a/1 on n;b;>")
        self.call("DEL", "conf/_health/_nodes/m/serfHealth")
        self.wait_for("conf", "<a/1 on n;b;>")
        self.call("SET", "conf/_health/_nodes/n/_maintenance", "")
        self.wait_for("conf", "<b;>")
        own = ("~conf/web/*", "~conf/_health/web/*")
        for rules in (own, (*own, "~conf/_nodes/*")):
            self.call("ACL", "SETUSER", "few", "reset", "on", "nopass", "&*", "+@all", *rules)
            for more in ((), ("--lenient",)):
                errors = self.once(template, *flags, *more, "--user", "few", status=1)
                self.assertIn("may not read 'conf/_health/_nodes/m/serfHealth'", errors)
            self.assertEqual(self.read("conf"), "<b;>")

    def register_on(self, node):
        value = {"consul": {}, "checks": [{"id": "serfHealth", "ttl_ms": 9000}]}
        self.call(
            *("MSET", f"services/api/a@{node}", '{"host":"h","port":1,"consul":{}}'),
            *(f"services/_nodes/{node}", json.dumps(value)),
            *(f"services/_health/_nodes/{node}/serfHealth", "passing"),
        )

    def test_healthy_instances_do_not_depend_on_the_pattern(self):
        (self.folder / "template").write_text("<{{#healthy api}}{{node}};{{/healthy api}}>")
        patterns = ("services/*api*", "services/api/*", "services/*", "conf/*", "/services/*", "*")
        for number, pattern in enumerate(patterns):
            self.watch(pattern, "--template", "template", "--to", str(number))

        def all_show(text):
            for number in range(len(patterns)):
                self.wait_for(str(number), text)

        all_show("<>")
        for node in "lmn":
            self.register_on(node)
        all_show("<l;m;n;>")
        self.call("PEXPIRE", "services/_health/_nodes/l/serfHealth", 1)
        all_show("<m;n;>")
        self.call("SET", "services/_health/_nodes/m/_maintenance", "")
        all_show("<n;>")
        self.call("SET", "services/_health/api/a@n/_maintenance", "")
        all_show("<>")

    def test_other_tags_see_only_the_pattern(self):
        self.register_on("m")
        self.call("SET", "services/web/a", "h:2")
        template = "{{#services/*}}{{name}};{{/services/*}}{{#healthy api}}{{node}}{{/healthy api}}"
        for flags in ((), ("--lenient",)):
            self.assertEqual(self.once(template, *flags, pattern="services/web/*"), "web/a;m")

    def test_a_transaction_stays_whole_across_the_pattern_and_the_registry(self):
        def write():
            with self.server.client() as client:
                for number in itertools.takewhile(lambda _: not done.is_set(), itertools.count(2)):
                    client.call("MSET", "conf/port", number, "services/api/a", f"h:{number}")

        self.call("MSET", "conf/port", 1, "services/api/a", "h:1")
        done = threading.Event()
        with concurrent.futures.ThreadPoolExecutor() as pool:
            writer = pool.submit(write)
            try:
                for _ in range(10):
                    text = self.once("{{conf/port}}={{#healthy api}}{{port}}{{/healthy api}}")
                    self.assertRegex(text, r"^(\d+)=\1$")
            finally:
                done.set()
            writer.result()

    def test_a_node_that_cannot_be_read_stops_a_running_watch_from_rendering(self):
        self.call("ACL", "SETUSER", "api", "on", "nopass", "~services/*api*", "+@all")
        self.call("SET", "services/api/b", "h:2")
        self.render("{{#healthy api}}{{name}};{{/healthy api}}", "--user", "api")
        self.wait_for("conf", "b;")
        self.register_on("m")
        self.wait_for("err", "may not read 'services/_health/_nodes/m/serfHealth'")
        self.assertEqual(self.read("conf"), "b;")

    def test_the_common_node_has_the_clusters_name_for_it(self):
        self.nodes = [self.enterContext(harness.running("kvorum", "--consul.node-name", "hub"))]
        call = self.enterContext(self.nodes[0].client()).call
        call("SET", "services/api/a", '{"host":"h","port":1,"consul":{}}')
        template = "{{#healthy api}}{{node}}{{/healthy api}}"
        self.assertEqual(self.once(template), "hub")
        call("MSET", "services/_nodes/hub", "{}", "services/_health/_nodes/hub/_maintenance", "")
        self.assertEqual(self.once(template), "")

    def test_labels_and_weights_suit_load_balancers(self):
        idle = json.dumps({"host": "h", "port": 2, "weight": 0})
        self.call("MSET", "conf/web/a@n", "h:1", "conf/web/b", idle, "conf/web/c", "h:3")
        text = self.once("{{#healthy web}}{{label}};{{/healthy web}}", "--services-prefix", "conf/")
        self.assertRegex(text, r"^a-n-\w+;c;$")

    def test_health_that_cannot_be_read_is_not_taken_for_good(self):
        self.call("SET", "services/web/a", "h:1")
        template = "{{#healthy web}}{{host}}{{/healthy web}}"
        self.assertEqual(self.once(template, pattern="services/*web*"), "h")
        self.call("ACL", "SETUSER", "web", "on", "nopass", "~services/web/*", "+@all")
        errors = self.once(template, "--user", "web", pattern="services/*", status=1)
        self.assertIn("may not read 'services/_health/web/'", errors)
        self.call("ACL", "SETUSER", "web", "-fetch")
        errors = self.once(template, "--user", "web", pattern="services/*", status=1)
        self.assertIn("allow the user FETCH", errors)

    def test_links_are_followed_to_new_targets(self):
        link = self.folder / "conf"
        link.symlink_to("first")
        self.render("a={{conf/a}}")
        self.wait_for("first", "a=")
        link.unlink()
        link.symlink_to("second")
        self.call("SET", "conf/a", "2")
        self.wait_for("second", "a=2")
        self.assertTrue(link.is_symlink())


class Readers(RenderCase):
    def prepare(self, owner, group, mode):
        self.file = self.folder / "conf"
        self.file.write_text("old")
        os.chown(self.file, owner, group)
        self.file.chmod(mode)
        self.inode = self.file.stat().st_ino

    def outcome(self):
        """The owner, the group, the mode, and whether the file was replaced atomically."""
        self.assertEqual(self.read("conf"), "new")
        self.assertEqual(sorted(os.listdir(self.folder)), ["conf", "template"])
        info = self.file.stat()
        return info.st_uid, info.st_gid, info.st_mode & 0o777, info.st_ino != self.inode

    def render_as_writer(self, groups):
        (self.folder / "template").write_text("new")
        for path in (self.folder, self.folder / "template"):
            os.chown(path, WRITER, WRITER)
        command = self.command("watch", "conf/*", *ONCE)
        with open(command[0], "rb") as binary:  # its folder may be closed to the writer
            return subprocess.run(
                command,
                executable=f"/proc/self/fd/{binary.fileno()}",
                pass_fds=[binary.fileno()],
                env={**os.environ, "LD_PRELOAD": ""},
                cwd=self.folder,
                user=WRITER,
                group=WRITER,
                extra_groups=groups,
                timeout=WAIT_SECONDS,
            ).returncode

    def test_root_keeps_everything_and_adds_no_reader(self):
        self.prepare(OWNER, GROUP, 0o640)
        os.setxattr(self.folder, "system.posix_acl_default", acl_with_reader(WRITER))
        self.once("new")
        self.assertEqual(self.outcome(), (OWNER, GROUP, 0o640, True))
        self.assertNotIn(ACL, os.listxattr(self.file))
        os.setxattr(self.file, ACL, acl_with_reader(READER))
        self.once("newer")
        self.assertEqual(os.getxattr(self.file, ACL), acl_with_reader(READER))

    def test_another_user_keeps_the_readers(self):
        for before, groups, after in (
            ((0, GROUP, 0o640), [GROUP], (WRITER, GROUP, 0o640, True)),
            ((OWNER, GROUP, 0o644), [], (WRITER, WRITER, 0o644, True)),
            ((WRITER, GROUP, 0o640), [], (WRITER, GROUP, 0o640, False)),
            ((OWNER, GROUP, 0o660), [GROUP], (OWNER, GROUP, 0o660, False)),
        ):
            self.prepare(*before)
            self.assertEqual(self.render_as_writer(groups), 0)
            self.assertEqual(self.outcome(), after)

    def test_a_file_stays_rather_than_lose_a_reader(self):
        self.prepare(OWNER, GROUP, 0o640)
        self.assertEqual([self.render_as_writer([GROUP]) for _ in range(2)], [1, 1])
        self.assertEqual(self.read("conf"), "old")


if __name__ == "__main__":
    if os.geteuid() != 0:
        harness.skip("only root can give files to other users")
    unittest.main()
