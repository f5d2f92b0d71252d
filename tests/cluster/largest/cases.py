"""A call of every command that has keys, and the largest values to make them on. In a call, K is
the key of the value, D another key, and M an element. Words in braces are filled in too."""

import collections

from tests.cluster.largest.capped import LONGEST, MIB

ALL = 10_000_000
# More than a reply under the small cap may have, and less than a request.
HUGE = b"m" * (33 * MIB)
ELEMENTS = 150_000

CALLS = {
    "any": """
        COPY K D; DUMP K; EXISTS K; TYPE K; TOUCH K; FETCH K; FETCHALL *; FETCHALL * MAXBYTES 9999;
        KEYS *; SCAN 0; RANDOMKEY; DBSIZE; CHECKALL * 0 0-0; WATCH K; MEMORY USAGE K;
        OBJECT ENCODING K; OBJECT FREQ K; OBJECT IDLETIME K; OBJECT REFCOUNT K; EXPIRE K 9999;
        PEXPIRE K 9999999; EXPIREAT K 9999999999; PEXPIREAT K 9999999999999; TTL K; PTTL K;
        EXPIRETIME K; PEXPIRETIME K; PERSIST K; MIGRATE 127.0.0.1 {port} K 2 300000 COPY REPLACE;
        RENAME K D; RENAMENX K D; MOVE K 1; SWAPDB 0 1; DEL K""",
    "string": f"""
        GET K; MGET K K; GETRANGE K 0 -1; SUBSTR K 1 -2; STRLEN K; DIGEST K; LCS K K; LCS K D;
        GETBIT K 7; BITCOUNT K; BITPOS K 1; BITFIELD_RO K GET u8 0; BITFIELD K INCRBY u8 8 1;
        SETBIT K 9 1; SETRANGE K {LONGEST - 1} x; APPEND K x; BITOP OR D K K; BITOP NOT D K;
        INCR K; DECR K; INCRBY K 2; DECRBY K 2; INCRBYFLOAT K 2; INCREX K; PFADD K x; PFCOUNT K;
        PFMERGE D K; SETNX K x; MSETNX K x; RENEW K x 9999; DELIFEQ K x; SET K x IFEQ x;
        DELEX K IFDEQ 0123456789abcdef; GETEX K PERSIST; GETSET K x; GETDEL K; SET K x GET;
        SORT_RO names GET * ALPHA; SORT_RO names BY * ALPHA; EVAL {{script}} 0 GET K;
        EVAL_RO {{script}} 0 GET K; EVALSHA {{sha}} 0 GETDEL K; EVALSHA_RO {{sha}} 0 DUMP K;
        FCALL run 0 GETSET K x; FCALL_RO read 0 GETRANGE K 0 -1; SET K x""",
    # These treat the old value as a call above does, and a dense one takes long to make again.
    "sparse": """
        BITOP AND K K K; BITOP XOR D K K; BITOP ONE D K K K; BITOP DIFF D K K; BITOP DIFF1 D K K;
        BITOP ANDOR D K K; SORT names BY * STORE D; SETEX K 9999 x; PSETEX K 9999999 x; MSET K x;
        MSETEX 1 K x; RESTORE K 0 {payload} REPLACE; UNLINK K; DELALL K*; FLUSHDB; FLUSHALL""",
    "hash": f"""
        HGET K 1; HMGET K 1 1; HGETALL K; HKEYS K; HVALS K; HLEN K; HSTRLEN K 1; HEXISTS K 1;
        HRANDFIELD K -9 WITHVALUES; HSCAN K 0 COUNT {ALL}; HINCRBY K 1 1; HINCRBYFLOAT K 1 1;
        HSET K 1 M; HMSET K 1 M; HSETNX K 1 M; HSETEX K EX 9999 FIELDS 1 1 M;
        HEXPIRE K 9999 FIELDS 1 1; HPEXPIRE K 9999999 FIELDS 1 1; HEXPIREAT K 9999999999 FIELDS 1 1;
        HPEXPIREAT K 9999999999999 FIELDS 1 1; HTTL K FIELDS 1 1; HPTTL K FIELDS 1 1;
        HEXPIRETIME K FIELDS 1 1; HPEXPIRETIME K FIELDS 1 1; HPERSIST K FIELDS 1 1;
        HGETEX K PERSIST FIELDS 1 1; HGETDEL K FIELDS 1 1; HDEL K 1""",
    "list": f"""
        LLEN K; LINDEX K 0; LRANGE K 0 -1; LPOS K M; SORT_RO K ALPHA; SORT K ALPHA STORE D;
        LSET K 0 M; LPUSH K M; RPOP K; RPUSH K M; BLPOP K 1; LPUSHX K M; BRPOP K 1; RPUSHX K M;
        LMOVE K D LEFT LEFT; BLMOVE K K LEFT RIGHT 1; RPOPLPUSH K K; BRPOPLPUSH K K 1;
        LINSERT K AFTER M M; LPOP K {ALL}; LMPOP 1 K LEFT COUNT {ALL};
        BLMPOP 1 1 K RIGHT COUNT {ALL}; LREM K 0 M; LTRIM K 1 1""",
    "set": f"""
        SCARD K; SMEMBERS K; SISMEMBER K M; SMISMEMBER K M; SRANDMEMBER K -9; SSCAN K 0 COUNT {ALL};
        SDIFF K D; SINTER K K; SUNION K K; SINTERCARD 2 K K; SDIFFSTORE D K D; SINTERSTORE D K K;
        SUNIONSTORE D K K; SADD K M; SMOVE K D M; SPOP K {ALL}; SREM K M""",
    "zset": f"""
        ZCARD K; ZCOUNT K -inf inf; ZLEXCOUNT K - +; ZSCORE K M; ZMSCORE K M; ZRANK K M;
        ZREVRANK K M; ZRANDMEMBER K -9; ZSCAN K 0 COUNT {ALL}; ZRANGE K 0 -1; ZREVRANGE K 0 -1;
        ZRANGEBYLEX K - +; ZREVRANGEBYLEX K + -; ZRANGEBYSCORE K -inf inf;
        ZREVRANGEBYSCORE K inf -inf; ZDIFF 2 K D; ZINTER 2 K K; ZUNION 2 K K; ZINTERCARD 2 K K;
        ZDIFFSTORE D 2 K D; ZINTERSTORE D 2 K K; ZUNIONSTORE D 2 K K; ZRANGESTORE D K 0 -1;
        GEODIST K M x; GEOHASH K M; GEOPOS K M; GEORADIUS_RO K 0 0 30000 km;
        GEORADIUSBYMEMBER_RO K M 9 km; GEOSEARCH K FROMMEMBER M BYRADIUS 9 km ASC;
        GEORADIUS K 0 0 30000 km STORE D; GEORADIUSBYMEMBER K M 9 km STORE D;
        GEOSEARCHSTORE D K FROMMEMBER M BYRADIUS 9 km; GEOADD K 3 4 M; ZINCRBY K 1 M; ZADD K 1 M;
        ZREM K M; BZPOPMIN K 1; BZPOPMAX K 1; ZPOPMIN K {ALL}; ZPOPMAX K; ZMPOP 1 K MIN;
        BZMPOP 1 1 K MAX COUNT {ALL}; ZREMRANGEBYLEX K - +; ZREMRANGEBYRANK K 1 -1;
        ZREMRANGEBYSCORE K -inf inf""",
    "stream": f"""
        XLEN K; XRANGE K - +; XREVRANGE K + -; XREAD STREAMS K 0; XINFO STREAM K FULL COUNT 0;
        XINFO GROUPS K; XINFO CONSUMERS K g; XPENDING K g - + {ALL};
        XREADGROUP GROUP g c STREAMS K 0;
        XCLAIM K g c 0 1; XAUTOCLAIM K g c 0 0 COUNT {ALL}; XNACK K g FAIL IDS 1 1; XACK K g 1;
        XGROUP CREATE K other 0; XGROUP CREATECONSUMER K g other; XGROUP SETID K g 0;
        XGROUP DELCONSUMER K g c; XCFGSET K IDMP-MAXSIZE 9; XSETID K 9999999999999; XADD K * f M;
        XACKDEL K g IDS 1 1; XDELEX K IDS 1 1; XDEL K 1; XGROUP DESTROY K g; XTRIM K MAXLEN 0""",
}


def calls_of(*groups):
    return [tuple(call.split()) for group in groups for call in CALLS[group].split(";")]


def collection(kind, elements):
    """The commands that create it at K."""
    numbered = list(enumerate(elements, 1))
    if kind == "stream":
        return [
            *(("XADD", "K", number, "f", element) for number, element in numbered),
            ("XGROUP", "CREATE", "K", "g", 0),
            ("XREADGROUP", "GROUP", "g", "c", "STREAMS", "K", ">"),
        ]
    if kind == "hash":
        return [("HSET", "K", *(word for pair in numbered for word in pair))]
    if kind == "zset":
        return [("ZADD", "K", *(word for element in elements for word in (1, element)))]
    return [("RPUSH" if kind == "list" else "SADD", "K", *elements)]


def element(number):
    """Together, they are about as long as HUGE."""
    return b"%0230d" % number


# `create()` returns commands.
Value = collections.namedtuple("Value", "name create element calls")
ONE_BIT = ("SETBIT", "K", 8 * LONGEST - 1, 1)
SPARSE = Value("sparse string", lambda: [ONE_BIT], b"m", calls_of(*CALLS))
DENSE = Value(
    "dense string", lambda: [ONE_BIT, ("BITOP", "NOT", "K", "K")], b"m", calls_of("any", "string")
)
KINDS = ("hash", "list", "set", "zset", "stream")


def with_huge_element(kind):
    return Value(
        f"{kind} with a huge element", lambda: collection(kind, [HUGE]), HUGE, calls_of("any", kind)
    )


def with_many_elements(kind):
    def create():
        return collection(kind, [element(number) for number in range(ELEMENTS)])

    return Value(f"large {kind}", create, element(0), calls_of("any", kind))
