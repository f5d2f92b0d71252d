#!/usr/bin/python3
"""`kvorum import` from a real redis-server into one node."""

import contextlib
import os
import select
import socket
import sys
import threading
import time

from redis_import import WAIT_SECONDS, Importer, call, differences, run, source
from tests.clients import certificates, harness

PERMISSIONS = "+@read +select +info +psync +replconf +function|list"
LIBRARY = "#!lua name={0}\nredis.register_function('{0}', function() return 1 end)"


def fill(redis, prefix, words):
    stream = f"{prefix}stream"
    run(
        redis,
        ["SET", f"{prefix}string", "".join(words), "EX", 9000],
        ["RPUSH", f"{prefix}list", *words],
        f"EXPIRE {prefix}list 9000",
        ["SADD", f"{prefix}set", *words],
        ["HSET", f"{prefix}hash", *words],
        ["PFADD", f"{prefix}count", *words],
        f"PFCOUNT {prefix}count",
        "SELECT 3",
        *(["ZADD", f"{prefix}zset", number / 7, word] for number, word in enumerate(words)),
        *(["XADD", stream, number + 1, "field", word] for number, word in enumerate(words)),
        f"XGROUP CREATE {stream} group 0",
        f"XREADGROUP GROUP group reader COUNT 3 STREAMS {stream} >",
        f"XDEL {stream} 2 {len(words)}",
        f"XGROUP CREATE {prefix}empty group $ MKSTREAM",
        ["FUNCTION", "LOAD", LIBRARY.format(prefix)],
    )


def fill_small_and_large(redis):
    fill(redis, "small", list("123456"))
    fill(redis, "large", [f"{number:01000}" for number in range(300)])


def copies_and_follows(checks, redis, node):
    fill_small_and_large(redis)
    importer = Importer(redis, [node]).catch_up()
    fill(redis, "later", list("abcdef"))
    run(redis, ["RESTORE", "restored", 9000000, call(redis, "DUMP", "smallset")], "SWAPDB 0 5")
    importer.stop().expect(checks, "SIGTERM finishes the import", 0, "lag", " 0 differences")
    checks.equal("both sides are equal", differences(redis, node), [])
    checks.that("without a repair", "scanning" not in importer.output(), importer.output())


def keeps_keys_whose_life_was_extended(checks, redis, node):
    Importer(redis, [node]).catch_up().kill()
    run(redis, ["EVAL", "redis.call('SET', 'a', 1, 'PX', 50) redis.call('PERSIST', 'a')", 0])
    deadline = time.time() + 0.1
    harness.wait_until(lambda: time.time() > deadline, "the first deadline has passed")
    importer = Importer(redis, [node], "--once")
    importer.expect(checks, "an import resumes", 0, "resuming")
    checks.that("with nothing to repair", not importer.repaired_keys(), importer.output())
    checks.equal("a key survives its old deadline", call(node, "GET", "a"), b"1")


class UncertainProxy:
    """Answers the first transaction with an INCR by -UNCERTAIN, after executing it or not."""

    def __init__(self, node, executes):
        self.node, self.executes, self.struck = node, executes, False
        self.executed = lambda: call(node, "GET", "count")
        self.before_reply = lambda: None
        self.listener = socket.create_server(("127.0.0.1", 0))
        self.port = self.listener.getsockname()[1]
        threading.Thread(target=self.serve, daemon=True).start()

    def serve(self):
        while True:
            with self.listener.accept()[0] as importer, self.node.client() as node:
                importer.setsockopt(socket.IPPROTO_TCP, socket.TCP_NODELAY, 1)
                with contextlib.suppress(OSError):
                    self.relay(importer, node.socket)

    def relay(self, importer, node):
        sent = b""
        while True:
            sender = select.select([importer, node], [], [])[0][0]
            if not (data := sender.recv(65536)):
                return
            if sender is node:
                importer.sendall(data)
                continue
            sent += data
            if not self.struck and b"EXEC\r\n" in sent.partition(b"INCR")[2]:
                break
            node.sendall(data)
        self.struck = True
        if self.executes:
            node.sendall(data)
            harness.wait_until(self.executed, "INCR is executed")
        self.before_reply()
        importer.sendall(b"-UNCERTAIN the leader has changed\r\n")


def writes_exactly_once(checks, redis, node):
    for executes in (True, False):
        run(redis, "DEL count")
        Importer(redis, [node], "--replace").catch_up().kill()
        run(redis, "INCR count")
        importer = Importer(redis, [UncertainProxy(node, executes)], "--once")
        importer.expect(checks, f"an uncertain write ({executes=})", 0, "UNCERTAIN")
        checks.equal("takes effect once", call(node, "GET", "count"), b"1")
        checks.that("with nothing to repair", not importer.repaired_keys(), importer.output())


def repairs_a_refusal_that_it_missed(checks, redis, node):
    for dies in (False, True):
        run(redis, "FLUSHALL")
        proxy = UncertainProxy(node, executes=True)
        importer = Importer(redis, [proxy], "--replace")
        importer.wait_until(lambda: "following" in importer.output(), "the importer follows")
        if dies:
            proxy.before_reply = importer.kill
        run(node, "SET count text")
        proxy.executed = lambda: call(node, "GET", "done")
        run(redis, "MULTI", "INCR count", "SET done 1", "EXEC")
        if dies:
            importer.process.wait(WAIT_SECONDS)
            importer = Importer(redis, [node], "--once")
        else:
            importer.stop()
        importer.expect(checks, f"a missed refusal is repaired ({dies=})", 0, " 1 keys differed")


def gives_up_on_a_copy_that_always_breaks(checks, redis, node):
    run(redis, *(["SET", key, os.urandom(30000)] for key in range(100)))
    run(redis, "CONFIG SET rdb-key-save-delay 100000")
    importer = Importer(redis, [node], "--patience", "3s")

    def break_link():
        run(redis, "CLIENT KILL TYPE replica")
        return importer.process.poll() is not None

    harness.wait_until(break_link, "the importer gives up", WAIT_SECONDS, 0.3)
    importer.expect(checks, "broken copies use up the patience", 1)


def hides_a_password_without_a_scheme(checks, redis, node):
    importer = Importer(redis, [node], url="user:secret@host:6379")
    importer.expect(checks, "a source needs a scheme", 2, "neither a file nor a URL")
    checks.that("its password is not printed", "secret" not in importer.output())


def protects_existing_data(checks, redis, node):
    run(node, "SELECT 9", "SET precious 1")
    Importer(redis, [node], "--once").expect(checks, "a used target is refused", 1, "--replace")
    Importer(node, [node], "--replace").expect(checks, "so is kvorum as source", 1, "kvorum node")
    run(redis, "ACL SETUSER default -psync -scan")
    Importer(redis, [node], "--replace").expect(checks, "or one without PSYNC", 1, "refuses PSYNC")
    Importer(redis, [node], "--replace", "--scan").expect(checks, "or SCAN", 1, "refuses SCAN")
    run(redis, "ACL SETUSER default +@all")
    checks.equal("the target is unchanged", differences(redis, node), [(9, b"precious")])
    Importer(redis, [node], "--once", "--replace").expect(checks, "--replace accepts it", 0)
    checks.equal("and empties it", differences(redis, node), [])


def finds_and_repairs_differences(checks, redis, node):
    run(redis, "MSET a 1 b 1 c 1", "PFADD e 1")
    importer = Importer(redis, [node]).catch_up()
    run(node, "DEL a", "SET b 2", "EXPIRE c 9000", "SET d 1", "PFADD e 2")
    run(node, ["FUNCTION", "LOAD", LIBRARY.format("f")])
    names = [f"differs: {name}" for name in [*"abcde", "library f"]]
    importer.stop().expect(checks, "verification names each difference", 1, *names)
    Importer(redis, [node], "--repair").expect(checks, "--repair removes them", 0)
    checks.equal("both sides are equal", differences(redis, node), [])


def reports_what_it_cannot_copy(checks, redis, node):
    run(redis, "SETRANGE huge 1100000 x", ["SADD", "set", *range(16500)])
    importer = Importer(redis, [node]).catch_up()
    run(redis, "MULTI", "INCR count", "SUNIONSTORE union set", ["SET", "k" * 70000, 1], "EXEC")
    run(redis, ["DEL", "k" * 70000])
    texts = ["not copied: huge", "again at the end: union", "key exceeds"]
    importer.stop().expect(checks, "a value that is too large is named", 1, *texts)
    checks.equal("a refused command is repaired", differences(redis, node), [(0, b"huge")])


def survives_the_loss_of_the_source(checks, redis, node):
    run(redis, "SET a 1 PXAT 4000000000000")
    importer = Importer(redis, [node], "--replace").catch_up()
    redis.restart()
    importer.expect(checks, "a restarted source does not empty kvorum", 1, "--source-lost")
    Importer(redis, [node], "--source-lost").expect(checks, "--source-lost finishes", 0)
    checks.equal("with real deadlines", call(node, "PEXPIRETIME", "a"), 4000000000000)


def replaces_an_unfinished_import(checks, redis, node):
    Importer(redis, [node]).catch_up().kill()
    run(node, "SET stray 1")
    Importer(redis, [node], "--once", "--replace").expect(checks, "--replace starts again", 0)
    checks.equal("with an empty target", differences(redis, node), [])


def resumes_the_last_step(checks, redis, node):
    run(redis, "SET a 1", "ACL SETUSER default -scan")
    Importer(redis, [node], "--once").expect(checks, "verification breaks off", 1, "unfinished")
    run(redis, "SET late 1", "ACL SETUSER default +scan")
    Importer(redis, [node], "--once", "--no-verify").expect(checks, "the import resumes", 0)
    checks.equal("with the changes since then", differences(redis, node), [])


def does_not_scan_a_restarted_source(checks, redis, node):
    importer = Importer(redis, [node], "--scan").catch_up()
    redis.restart()
    importer.expect(checks, "a scan notices a restart", 1, "--source-lost")
    Importer(redis, [node], "--scan", "--once").expect(checks, "also later", 1, "--source-lost")
    checks.equal("and keeps the copy", call(node, "GET", "mark"), b"1")


def scans_a_restricted_source(checks, redis, node):
    fill_small_and_large(redis)
    run(redis, "ACL SETUSER guest on >p@ss ~* +@all -psync -dump")
    url = f"redis://guest:p%40ss@127.0.0.1:{redis.port}"
    Importer(redis, [node], url=url).expect(checks, "a refused PSYNC is explained", 1, "--scan")
    importer = Importer(redis, [node], "--scan", url=url).catch_up()
    run(redis, "DEL smallset", "RPUSH largelist more")
    importer.stop().expect(checks, "--scan needs neither PSYNC nor DUMP", 0)
    checks.equal("both sides are equal", differences(redis, node), [])


def uses_tls(checks, redis, node):
    authority = certificates.Authority(redis.folder, "authority")
    pair, port = authority.issue("redis"), harness.free_port()
    flags = ["--source-cacert", authority.cert, "--source-cert", pair.cert]
    flags += ["--source-key", pair.key, "--once"]
    tls = ["--tls-port", str(port), *authority.server_flags(pair)]
    with source(*tls, "--repl-diskless-sync", "no") as secure:
        run(secure, "SET a 1", f"ACL SETUSER default >secret -@all {PERMISSIONS}")
        importer = Importer(secure, [node], *flags, url=f"rediss://:secret@127.0.0.1:{port}")
        importer.expect(checks, "TLS, a password, and a file on disk", 0, "1 keys compared")


def main():
    checks = harness.Checks()
    limits = ["--storage.max-value-bytes", "1MiB", "--storage.max-bulk-rows", "16384"]
    with harness.running("kvorum", *limits) as node:
        for test in (
            copies_and_follows,
            keeps_keys_whose_life_was_extended,
            writes_exactly_once,
            repairs_a_refusal_that_it_missed,
            hides_a_password_without_a_scheme,
            protects_existing_data,
            finds_and_repairs_differences,
            reports_what_it_cannot_copy,
            survives_the_loss_of_the_source,
            replaces_an_unfinished_import,
            resumes_the_last_step,
            does_not_scan_a_restarted_source,
            scans_a_restricted_source,
            uses_tls,
            gives_up_on_a_copy_that_always_breaks,
        ):
            run(node, "FLUSHALL", "FUNCTION FLUSH")
            with source() as redis:
                test(checks, redis, node)
    return checks.finish()


if __name__ == "__main__":
    sys.exit(main())
