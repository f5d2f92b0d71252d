"""The cells of the sweep for collections of n elements. steps.py explains the notation.

An addition comes before its removal, so no collection is ever empty and nothing blocks. Cells that
rely on the original elements come before those that replace them.
"""

import math

from cells import Cell, DataSet
from steps import VALUE, Fill
from sweep_keys import DAY, FUTURE

FIELD = "field:<r:12>"
MEMBER = "element:<r:12>"
ANY_MEMBER = "element:<u:12>"
NEW_MEMBER = "element:<r:12>:<c>"  # among the others, and used by one connection only
NEXT_MEMBER = "new:<i:12>"


def window(n: int, width: int = 0) -> tuple[str, str]:
    """The first and the last of ten consecutive numbers below n."""
    return f"<r%{n - 9}:{width}>", f"<r%{n - 9}+9:{width}>"


def second_operand(n: int) -> tuple[int, int]:
    """The first element and the size of a set that is a tenth as large, and overlaps by half."""
    count = max(4, n // 10)
    return n - count // 2, count


def hashes(n: int) -> DataSet:
    new, one = "field:<r:12>:<c>", "FIELDS 1 field:<u:12>"
    plain = [
        Cell(f"HGET h {FIELD} => $64"),
        Cell(f"HMGET h {'field:<u:12> ' * 10} => *10"),
        Cell(f"HEXISTS h {FIELD} => :1; HSTRLEN h field:<u:12> => :64"),
        Cell(f"HLEN h => :{n}"),
        Cell("HRANDFIELD h"),
        Cell("HSCAN h 0 COUNT 10 => *2"),
        Cell(f"HGETALL h => *{2 * n}", work=n),
        Cell(f"HKEYS h => *{n}; HVALS h => *{n}", work=n),
        Cell("DUMP h", work=n),
        Cell("MULTI; RENAME h moved; RENAME moved h; EXEC => *2"),
        Cell(f"HSET h {FIELD} <u:64> => :0"),
        Cell("HMSET h " + "field:<u:12> <u:64> " * 10),
        Cell(f"HSETNX h {new} {VALUE} => :1; HDEL h {new} => :1"),
        Cell(f"HSET h {new} {VALUE} => :1; HGETDEL h FIELDS 1 {new} => *1"),
        Cell("COPY h copy:<c> => :1; DEL copy:<c> => :1", work=n),
    ]
    expiry = [
        Cell(f"HEXPIRE h {DAY} FIELDS 1 {FIELD} => *1; HPERSIST h FIELDS 1 {FIELD} => *1"),
        Cell(f"HSETEX h EX {DAY} {one} {VALUE} => :1"),
        Cell(f"HGETEX h EX {DAY} {one} => *1"),
        Cell(
            f"HPEXPIRE h {DAY}000 {one}; HEXPIREAT h <u+{FUTURE}> {one};"
            f"HPEXPIREAT h <u+{FUTURE}000> {one}"
        ),
        Cell(f"HTTL h {one}; HPTTL h {one}; HEXPIRETIME h {one}; HPEXPIRETIME h {one}"),
    ]
    fill = Fill("HSET h", f"field:<i:12> {VALUE}", n)
    return DataSet(n, [fill], {"HLEN h": n}, {"hashes": plain, "field expiry": expiry})


def hashes_of_numbers(n: int) -> DataSet:
    cells = [Cell(f"HINCRBY h {FIELD} 1"), Cell(f"HINCRBYFLOAT h {FIELD} 0.5")]
    return DataSet(n, [Fill("HSET h", "field:<i:12> <i>", n)], {"HLEN h": n}, {"hashes": cells})


def lists(n: int) -> DataSet:
    start, end = window(n)
    middle, seek = f"{n // 2:064}", n // 1000  # Redis skips whole nodes on its way to an index
    cells = [
        Cell(f"LLEN l => :{n}"),
        Cell("LINDEX l <r> => $64", work=seek),
        Cell(f"LRANGE l {start} {end} => *10", "10", seek),
        Cell(f"LRANGE l 0 -1 => *{n}", "all", n),
        Cell(f"LPOS l {middle} => :{n // 2}", work=n),
        Cell("SORT_RO l DESC LIMIT 0 10 => *10", work=n),
        Cell(f"SORT l DESC STORE out => :{n}", work=n),
        Cell("LSET l <r> <r:64>", work=seek),
        Cell(f"LINSERT l BEFORE {middle} {VALUE}; LREM l 1 {VALUE} => :1", work=n),
        Cell("LMOVE l l LEFT RIGHT => $64; RPOPLPUSH l l => $64"),
        Cell("BLMOVE l l RIGHT LEFT 1 => $64; BRPOPLPUSH l l 1 => $64"),
        Cell(f"LPUSH l {VALUE}; RPOP l => $64"),
        Cell(f"RPUSH l {VALUE}; LPOP l => $64"),
        Cell(f"LPUSHX l {VALUE}; BRPOP l 1 => *2"),
        Cell(f"RPUSHX l {VALUE}; BLPOP l 1 => *2"),
        Cell(f"RPUSH l {VALUE} {VALUE}; LMPOP 1 l LEFT => *2; BLMPOP 1 1 l LEFT => *2"),
        Cell(f"LPUSH l {VALUE}; LTRIM l 0 {n - 1}"),
    ]
    return DataSet(n, [Fill("RPUSH l", "<i:64>", n)], {"LLEN l": n}, {"lists": cells})


def sets(n: int) -> DataSet:
    first, count = second_operand(n)
    shared, union, own = n - first, first + count, f"element:<r%{first}:12>"
    cells = [
        Cell(f"SISMEMBER s {MEMBER} => :1"),
        Cell(f"SMISMEMBER s {f'{ANY_MEMBER} ' * 10} => *10"),
        Cell(f"SCARD s => :{n}"),
        Cell("SRANDMEMBER s"),
        Cell("SSCAN s 0 COUNT 10 => *2"),
        Cell(f"SMEMBERS s => *{n}", work=n),
        Cell(f"SINTER s t => *{shared}", work=count),
        Cell(f"SINTERCARD 2 s t => :{shared}", work=count),
        Cell(f"SUNION s t => *{union}", work=n),
        Cell(f"SDIFF s t => *{first}", work=n),
        Cell(f"SADD s {MEMBER} => :0", "known"),
        Cell(f"SADD s {NEW_MEMBER} => :1; SREM s {NEW_MEMBER} => :1"),
        Cell(f"SMOVE s t {own}; SMOVE t s {own}"),
        Cell(f"SINTERSTORE out s t => :{shared}", work=count),
        Cell(f"SUNIONSTORE out s t => :{union}", work=n),
        Cell(f"SDIFFSTORE out s t => :{first}", work=n),
        Cell(f"SADD s {NEXT_MEMBER} => :1; SPOP s"),
    ]
    fills = [Fill("SADD s", "element:<i:12>", n), Fill("SADD t", f"element:<i+{first}:12>", count)]
    return DataSet(n, fills, {"SCARD s": n, "SCARD t": count}, {"sets": cells})


def sorted_sets(n: int) -> DataSet:
    first, count = second_operand(n)
    shared, union = n - first, first + count
    start, end = window(n)
    between = "<r>.<c:4>5"  # a score that no other member has
    add_last = f"ZADD z <i+{2 * n}> {NEXT_MEMBER} => :1"
    add_first = f"ZADD z -<i+1> {NEXT_MEMBER} => :1"
    cells = [
        Cell(f"ZSCORE z {MEMBER}"),
        Cell(f"ZMSCORE z {f'{ANY_MEMBER} ' * 10} => *10"),
        Cell(f"ZCARD z => :{n}"),
        Cell(f"ZRANK z {MEMBER}; ZREVRANK z {ANY_MEMBER}"),
        Cell("ZCOUNT z <r> +inf"),
        Cell(f"ZRANGE z {start} {end} => *10; ZREVRANGE z {start} {end} WITHSCORES => *20", "10"),
        Cell(f"ZRANGEBYSCORE z {start} {end} => *10; ZREVRANGEBYSCORE z {end} {start} => *10"),
        Cell(f"ZRANGE z 0 -1 => *{n}", "all", n),
        Cell("ZRANDMEMBER z"),
        Cell("ZSCAN z 0 COUNT 10 => *2"),
        Cell(f"ZINTER 2 z y => *{shared}", work=count),
        Cell(f"ZINTERCARD 2 z y => :{shared}", work=count),
        Cell(f"ZUNION 2 z y => *{union}", work=n),
        Cell(f"ZDIFF 2 z y => *{first}", work=n),
        Cell(f"ZRANGESTORE out z {start} {end} => :10"),
        Cell(f"ZADD z <u> {NEW_MEMBER} => :1; ZREM z {NEW_MEMBER} => :1"),
        Cell(f"ZADD z {between} {NEW_MEMBER} => :1; ZREMRANGEBYSCORE z {between} {between} => :1"),
        Cell(f"ZADD z <u> {MEMBER} => :0"),
        Cell(f"ZINCRBY z 1 {MEMBER}"),
        Cell(f"ZINTERSTORE out 2 z y => :{shared}", work=count),
        Cell(f"ZUNIONSTORE out 2 z y => :{union}", work=n),
        Cell(f"ZDIFFSTORE out 2 z y => :{first}", work=n),
        Cell(f"{add_last}; ZPOPMIN z => *2"),
        Cell(f"{add_last}; BZPOPMIN z 1 => *3"),
        Cell(f"{add_last}; ZREMRANGEBYRANK z 0 0 => :1"),
        Cell(
            f"ZADD z <i+{2 * n}> {NEXT_MEMBER} <i+{2 * n}> {NEXT_MEMBER}:2 => :2;"
            "ZMPOP 1 z MIN => *2; BZMPOP 1 1 z MIN => *2"
        ),
        Cell(f"{add_first}; ZPOPMAX z => *2"),
        Cell(f"{add_first}; BZPOPMAX z 1 => *3"),
    ]
    fills = [
        Fill("ZADD z", "<i> element:<i:12>", n),
        Fill("ZADD y", f"<i> element:<i+{first}:12>", count),
    ]
    return DataSet(n, fills, {"ZCARD z": n}, {"sorted sets": cells})


def sorted_sets_by_name(n: int) -> DataSet:
    """All scores are equal."""
    start, end = (f"[element:{number}" for number in window(n, 12))
    cells = [
        Cell(f"ZLEXCOUNT z [{MEMBER} +"),
        Cell(f"ZRANGEBYLEX z {start} {end} => *10; ZREVRANGEBYLEX z {end} {start} => *10"),
        Cell(f"ZADD z 0 {NEW_MEMBER} => :1; ZREMRANGEBYLEX z [{NEW_MEMBER} [{NEW_MEMBER} => :1"),
    ]
    fill = Fill("ZADD z", "0 element:<i:12>", n)
    return DataSet(n, [fill], {"ZCARD z": n}, {"sorted sets": cells})


def places(n: int) -> DataSet:
    """Random places in one square degree. A search finds about ten."""
    place = "10.<u%1000000:6> 50.<u%1000000:6>"
    square_km = 111 * 71
    radius = f"{math.sqrt(10 * square_km / (math.pi * n)):.4f} km"
    side = f"{math.sqrt(10 * square_km / n):.4f}"
    visited = 100
    cells = [
        Cell(f"GEOPOS g {MEMBER} => *1"),
        Cell(f"GEOHASH g {MEMBER} => *1"),
        Cell(f"GEODIST g {MEMBER} {ANY_MEMBER}"),
        Cell(f"GEOSEARCH g FROMMEMBER {MEMBER} BYBOX {side} {side} km ASC", work=visited),
        Cell(
            f"GEORADIUS_RO g {place} {radius} => ?; GEORADIUSBYMEMBER_RO g {MEMBER} {radius}",
            work=visited,
        ),
        Cell(
            f"GEORADIUS g {place} {radius} => ?; GEORADIUSBYMEMBER g {MEMBER} {radius}",
            work=visited,
        ),
        Cell(f"GEOSEARCHSTORE out g FROMMEMBER {MEMBER} BYRADIUS {radius}", work=visited),
        Cell(f"GEOADD g {place} {MEMBER} => :0"),
    ]
    fill = Fill("GEOADD g", f"{place} element:<i:12>", n)
    return DataSet(n, [fill], {"ZCARD g": n}, {"geo": cells})


def fill_stream(n: int) -> list[Fill]:
    """The entries 1-1 to 1-n of x, all pending in the group g."""
    return [
        Fill(f"XADD x 1-<i+1> field {VALUE}", count=n),
        Fill("XGROUP CREATE x g 0"),
        Fill("XREADGROUP GROUP g worker COUNT 1000 STREAMS x >", count=math.ceil(n / 1000)),
    ]


def streams(n: int) -> DataSet:
    entry, start, end = "1-<r+1>", f"1-<r%{n - 9}+1>", f"1-<r%{n - 9}+10>"
    before_start = f"1-<r%{n - 9}>"
    add, oldest = f"XADD x 1-* field {VALUE}", "1-<i+1>"
    read_one = "XREADGROUP GROUP g worker COUNT 1 STREAMS x > => *1"
    # The oldest entry must exist, even if other connections' additions are still under way.
    serial = n < 5000

    def consume(option: str) -> Cell:
        read = f"XREADGROUP GROUP g worker COUNT 1 {option} STREAMS x > => *1"
        step = f"{add}; {read}; XACK x g {oldest} => :1; XDEL x {oldest} => :1"
        return Cell(step, option.partition(" ")[0], serial=serial)

    cells = [
        Cell(f"XLEN x => :{n}"),
        Cell(f"XRANGE x {start} {end} => *10; XREVRANGE x {end} {start} => *10", "10"),
        Cell(f"XRANGE x - + => *{n}", "all", n),
        Cell(f"XREAD COUNT 10 BLOCK 1000 STREAMS x {before_start} => *1"),
        Cell("XINFO STREAM x"),
        Cell("XINFO GROUPS x; XINFO CONSUMERS x g"),
        Cell("XPENDING x g => *4", "summary"),
        Cell(f"XPENDING x g {start} + 10 => *10", "10"),
        Cell(f"XREADGROUP GROUP g worker COUNT 10 STREAMS x {before_start} => *1", "pending"),
        Cell(f"XCLAIM x g other 0 {entry} => *1"),
        Cell(f"XAUTOCLAIM x g worker 0 {entry} COUNT 1 => *3"),
        Cell(f"XACK x g {entry}; XCLAIM x g worker 0 {entry} FORCE JUSTID => *1"),
        Cell("XGROUP CREATE x g:<c> $; XGROUP SETID x g:<c> 0; XGROUP DESTROY x g:<c> => :1"),
        Cell("XGROUP CREATECONSUMER x g c:<c> => :1; XGROUP DELCONSUMER x g c:<c> => :0"),
        Cell(f"XSETID x 1-{n}"),
        # It gives the group a time index, which later cells should not pay for.
        Cell(f"XNACK x g FAIL IDS 1 {entry} => :1", spoils=True),
        consume(""),
        consume("BLOCK 1000"),
        Cell(f"{add}; {read_one}; XACKDEL x g ACKED IDS 1 {oldest} => *1", serial=serial),
        Cell(f"{add}; XDELEX x DELREF IDS 1 {oldest} => *1", serial=serial),
        Cell("XCFGSET x IDMP-MAXSIZE 100"),
        Cell(f"{add}; XTRIM x MAXLEN {n}"),
        Cell(f"XADD x MAXLEN ~ {n} * field {VALUE}", "MAXLEN ~", slack=200),
    ]
    return DataSet(n, fill_stream(n), {"XLEN x": n}, {"streams": cells})


DATA_SETS = [
    hashes,
    hashes_of_numbers,
    lists,
    sets,
    sorted_sets,
    sorted_sets_by_name,
    places,
    streams,
]
