#!/usr/bin/env python3
"""`kvorum import` from real etcd clusters and their snapshots."""

import concurrent.futures
import contextlib
import hashlib
import pathlib
import random
import signal
import subprocess
import tempfile
import threading
import unittest

from tests.clients import harness
from tests.clients.certificates import Authority
from etcd_cluster import Etcd, delete, put

WAIT_SECONDS = 120
LEASE_SECONDS = 3600


class Case(unittest.TestCase):
    def setUp(self):
        self.folder = pathlib.Path(self.enterContext(tempfile.TemporaryDirectory()))
        self.server = self.enterContext(harness.running("kvorum"))
        self.call = self.enterContext(harness.Client(self.server.port, timeout=WAIT_SECONDS)).call
        self.output = self.folder / "output"

    def start_etcd(self, **options):
        self.etcd = Etcd(self.folder, **options)
        self.addCleanup(self.etcd.close)
        self.url = f"etcd://{self.etcd.addresses}"

    def fill(self, count):
        self.lease = self.etcd.grant(LEASE_SECONDS)
        self.etcd.write(*(put(b"/n/%d" % i, b"%d" % i) for i in range(count)))
        self.etcd.write(put(b"\0", b""), put(b"\xff\r\n", b"\0"), put(b"/n0", b"past the prefix"))
        self.etcd.write(put(b"/large", random.randbytes(1_200_000)))
        self.etcd.write(put(b"/leased", b"held", self.lease))
        self.etcd.write(delete(b"/n/0"), put(b"/n/1", b"changed"))

    def start(self, *arguments):
        target = ["--nodes", f"127.0.0.1:{self.server.port}", "--timeout", "60s"]
        with open(self.output, "wb") as output:
            self.importer = subprocess.Popen(
                [harness.binary(), "import", *arguments, *target],
                stdout=output,
                stderr=output,
                preexec_fn=harness.die_with_parent,
            )
        self.addCleanup(self.kill)

    def kill(self):
        self.importer.kill()
        self.importer.wait()

    def ends_with(self, code, *texts):
        self.assertEqual(self.importer.wait(WAIT_SECONDS), code, self.output.read_text())
        for text in texts:
            self.assertIn(text, self.output.read_text())

    def stop(self, code=0, *texts):
        self.importer.terminate()
        self.ends_with(code, *texts)

    def wait(self, condition, what):
        def check():
            self.assertIsNone(self.importer.poll(), self.output.read_text())
            return condition()

        harness.wait_until(check, what, WAIT_SECONDS, 0.02)

    def wait_until_following(self):
        self.wait(lambda: "following" in self.output.read_text(), "the copy is complete")
        # A new key each time, because etcd may still apply an earlier write that has timed out.
        mark = b"/n/mark-%d" % random.getrandbits(64)
        self.etcd.write(put(mark, b"1"))
        self.wait(lambda: self.call("EXISTS", mark), "a change arrives")

    def assert_holds(self, wanted, prefix=b""):
        keys = self.call("KEYS", "*")
        self.assertEqual(set(keys), {key for key in wanted if key.startswith(prefix)})
        for key, value in zip(keys, self.call("MGET", *keys)):
            self.assertTrue(value == wanted[key][0], key)
            ttls = range(LEASE_SECONDS - 600, LEASE_SECONDS + 1) if wanted[key][1] else [-1]
            self.assertIn(self.call("TTL", key), ttls, key)


@contextlib.contextmanager
def repeating(action, pause):
    done = threading.Event()

    def repeat():
        while not done.wait(pause):
            action()

    with concurrent.futures.ThreadPoolExecutor() as pool:
        result = pool.submit(repeat)
        try:
            yield
        finally:
            done.set()
        result.result()


class Basics(Case):
    def test_a_snapshot_is_imported_unless_it_is_damaged(self):
        self.start_etcd()
        self.fill(1100)
        file = self.folder / "snapshot"
        self.etcd.ctl("snapshot", "save", file)
        saved = file.read_bytes()
        truncated = saved[:1_000_000]  # less than the largest value
        for damaged, error in [
            (saved.replace(b"changed", b"chanced"), "checksum"),
            (truncated + hashlib.sha256(truncated).digest(), "outside"),
        ]:
            file.write_bytes(damaged)
            self.start(file)
            self.ends_with(1, error)
            self.assertEqual(self.call("DBSIZE"), 0)
        file.write_bytes(saved)
        self.start(file)
        self.ends_with(0)
        self.assert_holds(self.etcd.contents())
        self.start(f"{file}?prefix=/l", "--replace", "--no-verify")
        self.ends_with(0)
        self.assert_holds(self.etcd.contents(), b"/l")

    def test_a_prefix_is_resumed_without_copying_again(self):
        self.start_etcd()
        self.fill(200)
        self.start(f"{self.url}?prefix=/n/")
        self.wait_until_following()
        self.kill()
        self.etcd.write(delete(b"/n/10", b"/n/11"), put(b"/n/new", b"1", self.lease))
        self.etcd.write(put(b"/outside", b"the watch never reaches this revision"))
        self.start(f"{self.url}?prefix=/n/", "--once", "--no-verify")
        self.ends_with(0)
        self.assertNotIn("copying", self.output.read_text())
        self.assert_holds(self.etcd.contents(), b"/n/")

    def test_an_unfinished_import_of_something_else_is_kept(self):
        self.start_etcd()
        for state, flags, error in [
            (f"{self.url}\ncopying 1 1 0", [], "etcd was replaced"),
            ("redis://host\nf id 0 0 0 0", ["--replace"], "redis://host is unfinished"),
        ]:
            self.call("MSET", "copied", "1", "__kvorum_import__", f"owner-1\n{state}")
            self.start(self.url, "--once", *flags)
            self.ends_with(1, error)
            self.assertEqual(self.call("GET", "copied"), b"1")


class Live(Case):
    def change_something(self):
        first, second, third = (b"/n/%d" % i for i in random.sample(range(3000), 3))
        value = random.randbytes(random.randrange(200))
        self.etcd.write(put(first, value), put(second, value, self.lease), delete(third))

    def wait_for_late_writes(self):
        """A member that was frozen passes on the writes that it received meanwhile."""
        revisions = [None]

        def settled():
            revisions.append(self.etcd.revision())
            return revisions[-1] == revisions[-2]

        harness.wait_until(settled, "etcd stops changing", WAIT_SECONDS, 2)

    def test_a_busy_cluster_is_imported_through_failures(self):
        self.start_etcd(size=3)
        self.fill(2500)
        with repeating(self.change_something, 0.002):
            self.start(self.url)
            self.wait(lambda: self.call("DBSIZE") > 1, "the copy begins")
            self.kill()
            self.start(self.url)
            self.wait_until_following()
            self.kill()
            self.start(self.url)
            self.wait_until_following()
            # The importer begins with the first member, and then moves to the second.
            self.etcd.processes[0].send_signal(signal.SIGSTOP)
            self.wait_until_following()
            self.etcd.processes[0].send_signal(signal.SIGCONT)
            self.etcd.processes[1].kill()
            self.wait_until_following()
        self.wait_for_late_writes()
        self.stop()
        self.assert_holds(self.etcd.contents())

    def test_a_member_without_a_majority_is_imported_only_as_a_snapshot(self):
        self.start_etcd(size=2)
        self.start(self.url, "--patience", "3s")
        self.wait_until_following()
        wanted = self.etcd.contents()
        self.etcd.processes[0].kill()
        self.etcd.processes[0].wait()
        self.stop(1, "cannot read from etcd")
        self.etcd.ctl("snapshot", "save", self.folder / "snapshot")
        self.start(self.folder / "snapshot", "--replace")
        self.ends_with(0)
        self.assert_holds(wanted)

    def test_a_renewed_password_is_used(self):
        self.start_etcd()
        self.etcd.call("auth/user/add", name="root", password="first", options={})
        self.etcd.call("auth/user/grant", user="root", role="root")
        self.etcd.call("auth/enable")
        file = self.folder / "password"
        file.write_text("first\n")
        self.start(self.url, "--source-user", "root", "--source-password-file", file)
        self.wait(lambda: "following" in self.output.read_text(), "the watch is accepted")
        passwd = ["user", "passwd", "root", "--interactive=false"]
        self.etcd.ctl("--user=root:first", *passwd, given=b"second\n")
        file.write_text("second\n")
        self.stop(0, "reloaded")

    def test_a_deletion_at_the_compacted_revision_is_not_lost(self):
        self.start_etcd()
        self.fill(200)
        self.start(self.url)
        self.wait_until_following()
        self.kill()
        self.etcd.write(delete(b"/n/10", b"/n/11"), put(b"/n/2", b"new"))
        self.etcd.compact()
        self.start(self.url, "--once")
        self.ends_with(0, "compacted")
        self.assert_holds(self.etcd.contents())

    def test_a_transaction_larger_than_a_batch_is_atomic(self):
        self.start_etcd()
        self.start(self.url)
        self.wait_until_following()
        self.kill()
        keys = [b"%d" % i for i in range(1500)]
        for value in b"1", b"2", b"last":
            self.etcd.write(*(put(key, value) for key in keys))

        def arrived():
            first, last = self.call("MGET", keys[0], keys[-1])
            self.assertEqual(first, last)
            return last == b"last"

        self.start(self.url)
        self.wait(arrived, "the last transaction arrives")
        self.stop()

    def test_only_etcd_ends_a_lease_while_following(self):
        self.start_etcd()
        kept, revoked = self.etcd.grant(LEASE_SECONDS), self.etcd.grant(LEASE_SECONDS)
        self.etcd.write(put(b"copied", b"1", kept), put(b"revoked", b"1", revoked))
        self.start(self.url)
        self.wait_until_following()
        self.etcd.write(put(b"watched", b"1", kept))
        self.etcd.call("lease/revoke", ID=revoked)
        self.wait(lambda: not self.call("EXISTS", "revoked"), "the key ends with its lease")
        self.assertEqual([self.call("TTL", key) for key in ("copied", "watched")], [-1, -1])
        self.stop()
        self.assert_holds(self.etcd.contents())

    def test_verification_names_each_difference(self):
        self.start_etcd()
        self.fill(10)
        self.start(self.url)
        self.wait_until_following()
        self.call("MSET", "/n/2", "wrong", "stray", "1")
        self.call("DEL", "/n/3")
        self.call("EXPIRE", "/n/4", LEASE_SECONDS)
        self.etcd.write(put(b"__kvorum_import__", b"1"))
        self.stop(1, "/n/2", "/n/3", "/n/4", "stray", "reserved")

    def test_a_user_logs_in_with_a_password_or_a_certificate(self):
        authority = Authority(self.folder, "ca")
        member, reader = authority.issue("member"), authority.issue("reader")
        flags = [f"--cert-file={member.cert}", f"--key-file={member.key}", "--client-cert-auth"]
        flags.append(f"--trusted-ca-file={authority.cert}")
        self.start_etcd(flags=flags, tls_context=authority.context(member))
        self.fill(10)
        wanted = self.etcd.contents()
        for name in "root", "reader":
            self.etcd.call("auth/role/add", name=name)
            self.etcd.call("auth/user/add", name=name, password="secret", options={})
            self.etcd.call("auth/user/grant", user=name, role=name)
        self.etcd.call("auth/role/grant", name="reader", perm={"key": b"/", "range_end": b"0"})
        self.etcd.call("auth/enable")

        def start(login, pair):
            tls = ["--source-cacert", authority.cert]
            tls += ["--source-cert", pair.cert, "--source-key", pair.key]
            self.start(f"etcds://{login}{self.etcd.addresses}?prefix=/", *tls, "--replace")

        start("reader:wrong@", member)
        self.ends_with(1, "authentication failed")
        start("", member)
        self.ends_with(1, "permission denied")
        for login, pair in ("reader:secret@", member), ("", reader):
            start(login, pair)
            self.wait(lambda: "following" in self.output.read_text(), "the watch is accepted")
            self.stop()
            self.assert_holds(wanted, b"/")


if __name__ == "__main__":
    unittest.main()
