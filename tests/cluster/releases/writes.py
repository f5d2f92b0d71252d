"""The writes in the stored folders: every command that a release logs. Each function takes a prefix
for its keys, so that it can run before a checkpoint and again after it."""

import time

from tests.clients import harness
from tests.cluster.releases.content import SCRIPT

MS = 4_102_444_800_000  # the year 2100
SECONDS = MS // 1000
LONG = 2_000_000_000  # seconds to live
# Versions with databases put the same three bytes in front of keys.
MARKED = [b"\0db", b"\0dbx", b"\0dbase", b"\0db-a-long-key", b"\0db\0\0\0\1key", b"\0db\0\0\0\0key"]
MARKED += [b"\0db\0\0\0\0\0dbx", b"\0db\0\1\0\0key", b"\0db/\0/\0\0\0\1key", b"\0da", b"\0dc"]

# Commands end with ";". @ stands for the prefix.
STRINGS = f"""
    SET @s a; SET @s b XX GET; SET @s c IFEQ b; SETNX @nx 1; SETEX @ex {LONG} v;
    PSETEX @px {LONG}000 v; GETSET @nx 2; MSET @a 1 @b 2 @c 3 @d 4 @e 5 @f 6; MSETNX @g 7 @h 8;
    APPEND @s tail; SETRANGE @s 9 x; INCR @a; DECR @b; INCRBY @c 9; DECRBY @d 9;
    INCRBYFLOAT @float 0.1; INCRBYFLOAT @float 0.2; GETEX @a PXAT {MS}; GETDEL @e; DELIFEQ @f 6;
    EXPIRE @b {LONG}; PEXPIRE @c {LONG}000; EXPIREAT @d {SECONDS}; PEXPIREAT @g {MS}; PERSIST @b;
    RENAME @g @renamed; RENAMENX @h @renamed2; COPY @s @copy; COPY @a @copy DB 0 REPLACE;
    DEL @nx; UNLINK @px; SET @brief v PX 1"""
TYPES = f"""
    SETBIT @bits 77 1; BITFIELD @bits INCRBY u8 0 7; BITOP NOT @not @bits; PFADD @pf a b c;
    PFMERGE @pf2 @pf; SET @lock me EX 1000; RENEW @lock me {LONG}000; SET @moved v; MOVE @moved 9;

    HSET @hash a 1 b 2 c 3 d 4 e 5 f 6; HMSET @hash g 7; HSETNX @hash h 8; HDEL @hash a;
    HINCRBY @hash b 2; HINCRBYFLOAT @hash c 0.1; HEXPIRE @hash {LONG} FIELDS 1 b;
    HPEXPIRE @hash {LONG}000 FIELDS 1 c; HEXPIREAT @hash {SECONDS} FIELDS 1 d;
    HPEXPIREAT @hash {MS} FIELDS 1 e; HPERSIST @hash FIELDS 1 e; HGETDEL @hash FIELDS 1 f;
    HGETEX @hash PXAT {MS} FIELDS 1 g; HSETEX @hash PX 1 FIELDS 1 brief v;

    RPUSH @list {" ".join(map(str, range(300)))}; LPUSH @list 7 7; LPUSHX @list 8; RPUSHX @list 9;
    LPOP @list; RPOP @list 2; LINSERT @list BEFORE 50 -1; LSET @list 3 -2; LREM @list 2 7;
    LTRIM @list 1 -3; LMOVE @list @list2 LEFT RIGHT; RPOPLPUSH @list @list2; LMPOP 1 @list LEFT;
    BLPOP @list 1; BRPOP @list 1; BLMOVE @list @list2 LEFT LEFT 1; BRPOPLPUSH @list @list2 1;
    BLMPOP 1 1 @list RIGHT COUNT 2; SORT @list DESC LIMIT 0 5 STORE @sorted;

    SADD @set {" ".join(f"m{i}" for i in range(300))}; SADD @few m1 m2 m3 x y z; SREM @set m4;
    SMOVE @set @few m5; SPOP @set; SPOP @set 5; SPOP @few; SINTERSTORE @inter @set @few;
    SUNIONSTORE @union @few @inter; SDIFFSTORE @diff @few @set; COPY @set @set2; DEL @set2;

    ZADD @z {" ".join(f"{i} m{i}" for i in range(300))}; ZINCRBY @z 0.5 m9; ZREM @z m10;
    ZPOPMIN @z; ZPOPMAX @z 2; ZMPOP 1 @z MIN; BZPOPMIN @z 1; BZPOPMAX @z 1; BZMPOP 1 1 @z MAX;
    ZREMRANGEBYRANK @z 20 22; ZREMRANGEBYSCORE @z 100 110; ZRANGESTORE @z2 @z 0 9;
    ZADD @lex 0 a 0 b 0 c 0 m9; ZREMRANGEBYLEX @lex [a [b; ZUNIONSTORE @zu 2 @z2 @lex;
    ZINTERSTORE @zi 2 @z2 @lex; ZDIFFSTORE @zd 2 @z2 @lex;

    GEOADD @geo 13.36 38.11 a 15.08 37.5 b; GEORADIUS @geo 15 37 200 km STOREDIST @near;
    GEORADIUSBYMEMBER @geo a 100 km STORE @near2;
    GEOSEARCHSTORE @near3 @geo FROMMEMBER b BYBOX 400 400 km;

    XADD @x 1-1 f 1; XADD @x 2-1 f 2; XADD @x 3-1 f 3; XADD @x 4-1 f 4; XADD @x * f 5;
    XGROUP CREATE @x g 0; XGROUP CREATE @x old 0; XGROUP SETID @x g 1-1; XGROUP DESTROY @x old;
    XGROUP CREATECONSUMER @x g idle; XGROUP DELCONSUMER @x g idle;
    XREADGROUP GROUP g one STREAMS @x >; XACK @x g 2-1; XCLAIM @x g two 0 3-1;
    XAUTOCLAIM @x g three 0 4-1 COUNT 1; XDEL @x 2-1; XTRIM @x MINID 2; XSETID @x {MS}-0"""
LEVEL_9 = f"""
    MSETEX 3 @r1 1 @r2 2 @r3 3 PXAT {MS}; INCREX @r3; DELEX @r1 IFEQ 1; DELALL [@r1,@r3);
    MULTI; CHECKALL [@r1,@r3) 0 0-0; SET @checked v; EXEC;

    SETRANGE @long 70000 end; APPEND @long more; SETBIT @long 9 1; BITOP XOR @xor @long @bits;

    XADD @y 1-1 f 1; XADD @y 2-1 f 2; XADD @y 3-1 f 3; XGROUP CREATE @y g 0;
    XREADGROUP GROUP g one STREAMS @y >; XACKDEL @y g IDS 1 1-1; XDELEX @y DELREF IDS 1 2-1;
    XNACK @y g FAIL IDS 1 3-1; XCFGSET @y IDMP-MAXSIZE 7"""
LEVEL_11 = """
    ACL SETUSER @tenant on >secret ~* db=1,2 +get;
    CONFIG SET watch.history.secret_prefixes @secret/; SET @secret/a 1; SET @secret/a 2;
    DEL @secret/a; CONFIG SET cache.databases 5:allkeys-lru:30kb"""


def run(client, prefix, text):
    for command in text.replace("@", prefix).split(";"):
        client.call(*command.split())


def transaction(client, watched, *commands):
    replies = client.pipeline([("WATCH", watched), ("MULTI",), *commands, ("EXEC",)])
    assert isinstance(replies[-1], list), replies


def strings(client, prefix):
    run(client, prefix, STRINGS)
    client.call("RESTORE", f"{prefix}restored", MS, client.call("DUMP", f"{prefix}s"), "ABSTTL")
    for _ in range(3):
        transaction(client, f"{prefix}counter", ("INCR", f"{prefix}counter"))
    # The second command fails in a release without databases.
    copy = ("COPY", f"{prefix}s", f"{prefix}elsewhere", "DB", 1)
    transaction(client, f"{prefix}s", ("APPEND", f"{prefix}s", "!"), copy)
    for key in MARKED:
        client.call("APPEND", key, prefix)
        transaction(client, key, ("APPEND", key, key), ("COPY", key, key + prefix.encode()))
        client.call("PEXPIREAT", key + prefix.encode(), MS)
        client.call("SET", key + b"brief", "v", "PX", 1)


def library(name):
    body = "function(keys) return redis.call('incr', keys[1]) end"
    return f"#!lua name={name}\nredis.register_function('{name}', {body})"


def programs_and_users(client, prefix):
    client.call("SCRIPT", "FLUSH")
    digest = client.call("SCRIPT", "LOAD", SCRIPT)
    client.call("EVALSHA", digest, 2, f"{prefix}drawn", f"{prefix}set")
    stamp = "return redis.call('set', KEYS[1], redis.call('time')[1] .. redis.call('randomkey'))"
    client.call("EVAL", stamp, 1, f"{prefix}time")
    client.call("FUNCTION", "LOAD", library(f"{prefix}kept"))
    dump = client.call("FUNCTION", "DUMP")
    client.call("FUNCTION", "FLUSH")
    client.call("FUNCTION", "RESTORE", dump)
    client.call("FUNCTION", "LOAD", library(f"{prefix}gone"))
    users = "ACL SETUSER @reader on >secret ~@* +get; ACL SETUSER @gone; ACL DELUSER @gone"
    run(client, prefix, f"FCALL @kept 1 @calls; FUNCTION DELETE @gone; {users}")


def databases(client, prefix):
    client.call("SELECT", 2)
    strings(client, prefix)
    run(client, prefix, "SELECT 3; SET @flushed v; FLUSHDB; SET @new v; SWAPDB 2 3; SWAPDB 3 4")
    client.call("SELECT", 0)


def cache(client, prefix):
    """The leader logs which keys it evicts."""
    client.call("SELECT", 5)
    for number in range(100):
        harness.wait_until(
            lambda: client.call("SET", f"{prefix}cached{number}", "v" * 500),
            "room in the cache",
            ignore=harness.ReplyError,
        )
    harness.wait_until(lambda: client.call("DBSIZE") < 100, "an eviction")
    client.call("SELECT", 0)


def everything(client, prefix, level):
    strings(client, prefix)
    if level >= 5:
        run(client, prefix, TYPES)
        programs_and_users(client, prefix)
        databases(client, prefix)
    if level >= 9:
        run(client, prefix, LEVEL_9)
    if level >= 11:
        run(client, prefix, LEVEL_11)
        cache(client, prefix)
    time.sleep(1)  # for the entries that remove what has expired


def flush(client):
    """Of more keys than are removed at once from level 4 on."""
    client.call("MSET", *(word for i in range(1001) for word in (i, "")))
    run(client, "", "FLUSHALL; SET flushed v; FLUSHDB")
