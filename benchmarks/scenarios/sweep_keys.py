"""The cells of the sweep for strings, keys, transactions, scripts, bitmaps and HyperLogLog.
steps.py explains the notation. Each function takes the size, which is at least 10."""

import hashlib

from cells import Cell, DataSet
from steps import VALUE, Fill, word

KEY = "key:<r:12>"
NEW_KEY = "key:<r:12>:<c>"  # among the others, and used by one connection only
DAY = 86_400
FUTURE = 4_000_000_000  # seconds since 1970
BYTES_PER_ELEMENT = 64  # for the `work` of commands that only copy or scan bytes
APPENDED_BYTES = 20_000_000  # in all strings together

GET_SOURCE = "return redis.call('GET', KEYS[1])"
RELEASE_SOURCE = """
if redis.call('GET', KEYS[1]) ~= ARGV[1] then return 0 end
return redis.call('DEL', KEYS[1])"""
# The job returns to the queue, so all sizes stay the same.
QUEUE_SOURCE = """
local id = redis.call('RPOPLPUSH', KEYS[1], KEYS[2])
redis.call('HSET', KEYS[3], id, ARGV[1])
redis.call('LREM', KEYS[2], -1, id)
redis.call('ZADD', KEYS[4], ARGV[2], id)
redis.call('LPUSH', KEYS[1], id)
return id"""
LIBRARY_SOURCE = """#!lua name=sweep
redis.register_function('put', function(keys, args) return redis.call('SET', keys[1], args[1]) end)
redis.register_function{function_name='take', flags={'no-writes'},
  callback=function(keys) return redis.call('GET', keys[1]) end}"""


def sha(source: str) -> str:
    return hashlib.sha1(source.encode()).hexdigest()


def script(source: str) -> str:
    return word(sha(source), source.encode())


def dumped_value() -> str:
    """What DUMP returns for VALUE: an uncompressed string, RDB version 9, and its CRC-64/Jones."""
    body = b"\x00" + (0x4000 | len(VALUE)).to_bytes(2, "big") + VALUE.encode() + b"\x09\x00"
    crc = 0
    for byte in body:
        crc ^= byte
        for _ in range(8):
            crc = (crc >> 1) ^ (0x95AC9329AC4BC9B5 if crc & 1 else 0)
    return word("dump", body + crc.to_bytes(8, "little"))


def fill_keys(n: int) -> Fill:
    return Fill("MSET", f"key:<i:12> {VALUE}", n)


def string_cells() -> list[Cell]:
    return [
        Cell(f"GET {KEY} => $64"),
        Cell(f"MGET {'key:<u:12> ' * 10} => *10"),
        Cell(f"STRLEN {KEY} => :64"),
        Cell(f"FETCH {KEY}", for_peers=f"GET {KEY}"),
        Cell(f"SET {KEY} {VALUE}"),
        Cell(f"SET {KEY} {VALUE} IFEQ {VALUE}", "IFEQ"),
        Cell(f"GETSET {KEY} {VALUE} => $64"),
        Cell("MSET " + f"key:<u:12> {VALUE} " * 10),
        Cell(f"SETNX {NEW_KEY} {VALUE} => :1; GETDEL {NEW_KEY} => $64"),
        Cell(f"MSETNX {NEW_KEY} {VALUE} => :1; DELIFEQ {NEW_KEY} {VALUE} => :1"),
        Cell(f"MSETEX 1 {NEW_KEY} {VALUE} EX {DAY} => :1; DELEX {NEW_KEY} IFEQ {VALUE} => :1"),
        Cell(f"DIGEST {KEY} => $16"),
        Cell(f"INCREX {NEW_KEY} UBOUND 9 EX {DAY} ENX => *2; DEL {NEW_KEY} => :1"),
    ]


def key_cells(n: int) -> list[Cell]:
    def with_own_key(step: str) -> Cell:
        return Cell(step, before=f"SET own:<i> {VALUE}", after="DEL own:<i>")

    return [
        Cell(f"EXISTS {KEY} => :1; TOUCH {KEY} => :1"),
        Cell(f"TYPE {KEY} => +string"),
        Cell(f"DBSIZE => :{n}"),
        Cell("RANDOMKEY => $16"),
        Cell("SCAN 0 COUNT 10 => *2"),
        Cell("KEYS *0", work=n),
        Cell(f"OBJECT ENCODING {KEY}; OBJECT REFCOUNT {KEY}"),
        Cell(f"MEMORY USAGE {KEY}"),
        Cell(f"DUMP {KEY}"),
        Cell(f"RESTORE {KEY} 0 {dumped_value()} REPLACE"),
        Cell(f"SET {NEW_KEY} {VALUE}; DEL {NEW_KEY} => :1"),
        Cell(f"COPY {KEY} {NEW_KEY} => :1; UNLINK {NEW_KEY} => :1"),
        with_own_key(f"RENAME own:<c> {NEW_KEY}; RENAMENX {NEW_KEY} own:<c> => :1"),
        with_own_key("MOVE own:<c> 1 => :1; SELECT 1; MOVE own:<c> 0 => :1; SELECT 0"),
        Cell("SWAPDB 0 1; SWAPDB 0 1"),
        # Ranges of one key or none, whose cost must not grow with the keys around them.
        Cell(f"FETCHALL [{KEY},{KEY}!) => *2", for_peers=f"GET {KEY}"),
        Cell(
            f"SET {NEW_KEY} {VALUE}; DELALL [{NEW_KEY},{NEW_KEY}!) => :1",
            for_peers=f"SET {NEW_KEY} {VALUE}; DEL {NEW_KEY} => :1",
        ),
        Cell(f"CHECKALL [{NEW_KEY},{NEW_KEY}!) 0 0-0 => :1", for_peers=f"DEL {NEW_KEY} => :0"),
    ]


def expiry_cells() -> list[Cell]:
    return [
        Cell(f"EXPIRE {KEY} {DAY} => :1; PERSIST {KEY}"),
        Cell(f"SET {KEY} {VALUE} EX {DAY}", "EX"),
        Cell(f"SETEX {KEY} {DAY} {VALUE}; PSETEX key:<u:12> {DAY}000 {VALUE}"),
        Cell(f"GETEX {KEY} EX {DAY} => $64"),
        Cell(f"RENEW {KEY} {VALUE} {DAY}000", for_peers=f"PEXPIRE {KEY} {DAY}000 GT"),
        Cell(
            f"PEXPIRE key:<u:12> {DAY}000 => :1; EXPIREAT key:<u:12> <u+{FUTURE}> => :1;"
            f"PEXPIREAT key:<u:12> <u+{FUTURE}000> => :1"
        ),
        Cell("TTL key:<u:12>; PTTL key:<u:12>; EXPIRETIME key:<u:12>; PEXPIRETIME key:<u:12>"),
    ]


def transaction_cells() -> list[Cell]:
    return [
        Cell(f"MULTI; GET key:<u:12>; SET {KEY} {VALUE}; EXEC => *2"),
        Cell(f"WATCH {NEW_KEY}; MULTI; SET {KEY} {VALUE}; EXEC => *1"),
        Cell(f"WATCH {KEY}; UNWATCH; MULTI; DISCARD"),
    ]


def script_cells() -> list[Cell]:
    return [
        Cell(f"EVAL {script(GET_SOURCE)} 1 {KEY} => $64", "GET"),
        Cell(
            f"EVAL_RO {script(GET_SOURCE)} 1 {KEY} => $64;"
            f"EVALSHA_RO {sha(GET_SOURCE)} 1 key:<u:12> => $64",
            "GET",
        ),
        Cell(f"EVALSHA {sha(RELEASE_SOURCE)} 1 {KEY} other => :0", "lock of another"),
        Cell(
            f"SET {NEW_KEY} {VALUE} NX; EVALSHA {sha(RELEASE_SOURCE)} 1 {NEW_KEY} {VALUE} => :1",
            "lock",
        ),
        Cell(f"FCALL_RO take 1 {KEY} => $64", "GET"),
        Cell(f"FCALL put 1 {KEY} {VALUE}", "SET"),
    ]


def keys(n: int) -> DataSet:
    """n keys. Expiry comes last, so that the other cells find keys without deadlines."""
    fills = [fill_keys(n), Fill(f"FUNCTION LOAD {script(LIBRARY_SOURCE)}")]
    fills += [Fill(f"SCRIPT LOAD {script(source)}") for source in (GET_SOURCE, RELEASE_SOURCE)]
    families = {
        "strings": string_cells(),
        "keys": key_cells(n),
        "transactions": transaction_cells(),
        "scripts": script_cells(),
        "expiry": expiry_cells(),
    }
    return DataSet(n, fills, {"DBSIZE": n}, families)


def counters(n: int) -> DataSet:
    """n keys with numbers."""
    cells = [
        Cell("INCR key:<u:12>; DECR key:<u:12>; INCRBY key:<u:12> 5; DECRBY key:<u:12> 5"),
        Cell(f"INCRBYFLOAT {KEY} 0.5"),
    ]
    return DataSet(n, [Fill("MSET", "key:<i:12> <i>", n)], {"DBSIZE": n}, {"strings": cells})


def fill_queue(n: int) -> list[Fill]:
    return [
        Fill("LPUSH waiting", "job:<i:12>", n),
        Fill("HSET jobs", f"job:<i:12> {VALUE}", n),
        Fill("ZADD done", "0 job:<i:12>", n),
        Fill(f"SCRIPT LOAD {script(QUEUE_SOURCE)}"),
    ]


def queue_step(score: str) -> str:
    return f"EVALSHA {sha(QUEUE_SOURCE)} 4 waiting active jobs done {VALUE} {score}"


def queue(n: int) -> DataSet:
    """n jobs."""
    sizes = {"LLEN waiting": n, "HLEN jobs": n, "ZCARD done": n, "LLEN active": 0}
    return DataSet(n, fill_queue(n), sizes, {"scripts": [Cell(queue_step("<i+1>"), "queue")]})


def long_strings(n: int) -> DataSet:
    """Strings of n bytes."""
    text = word(f"text{n}", b"x" * n)
    fills = [Fill(f"MSET text {text} bits {text} short abcdxxefgh; SETRANGE zeros {n - 1} x")]
    start, end, work = f"<r%{n - 9}>", f"<r%{n - 9}+9>", n // BYTES_PER_ELEMENT
    strings = [
        Cell(f"GET text => ${n}", "long", work),
        Cell(f"GETRANGE text {start} {end} => $10; SUBSTR text {start} {end} => $10"),
        Cell("LCS text short LEN => :2", work=n),
        Cell(f"SETRANGE text {start} <u:10> => :{n}"),
        Cell(f"SET text {text}", "long", work),
    ]
    bitmaps = [
        Cell(f"GETBIT bits <r%{8 * n}>"),
        Cell("BITFIELD_RO bits GET u8 #<r> => *1"),
        Cell(f"BITCOUNT bits => :{4 * n}", work=work),
        Cell(f"BITPOS zeros 1 => :{8 * n - 7}", work=work),
        Cell(f"BITOP XOR out bits zeros => :{n}", work=work),
        Cell(f"BITOP ONE out bits zeros => :{n}", "ONE", work=work),
        Cell(f"SETBIT bits <r%{8 * n}> <u%2>"),
        Cell("BITFIELD bits INCRBY u8 #<r> 1 => *1"),
    ]
    sizes = {"STRLEN text": n, "STRLEN bits": n}
    return DataSet(n, fills, sizes, {"strings": strings, "bitmaps": bitmaps})


def growing_strings(n: int) -> DataSet:
    """Nothing undoes APPEND cheaply. So it is spread over many strings of n bytes, each of which
    grows only a little."""
    count = max(1, min(50_000, APPENDED_BYTES // n))
    fill = Fill(f"SET key:<i:12> {word(f'text{n}', b'x' * n)}", count=count)
    cell = Cell(f"APPEND key:<r%{count}:12> 0123456789", spoils=True)
    return DataSet(n, [fill], {"DBSIZE": count}, {"strings": [cell]})


def hyperloglogs(n: int) -> DataSet:
    """Two that have counted n elements each."""
    fills = [Fill("PFADD seen", "element:<i:12>", n), Fill("PFADD other", "other:<i:12>", n)]
    registers = 1000  # all 16,384 take about as long as so many elements
    cells = [
        Cell("PFCOUNT seen"),
        Cell("PFCOUNT seen other", "two", registers),
        Cell("PFMERGE out seen other", work=registers),
        Cell("PFADD seen element:<r:12> => :0", "known"),
        Cell("PFADD seen new:<i:12>", "new", spoils=True),
    ]
    return DataSet(n, fills, {"EXISTS seen other": 2}, {"HyperLogLog": cells})


DATA_SETS = [keys, counters, queue, long_strings, growing_strings, hyperloglogs]
