"""The mixes of the scenario `mixed`, in the notation of steps.py."""

import dataclasses

from steps import VALUE, Fill, commands, random_value
from sweep_keys import script, sha

KEYS = 10_000
RESULTS = 1000
PAGES = 50
LARGE_VALUES = 500
PLAYERS = 200_000
PLACES = 100_000
PEER_READ_BYTES = 16 * 1024
WAITAOF_CONNECTIONS_MIN = 10


@dataclasses.dataclass(frozen=True)
class Mix:
    name: str
    about: str
    step: str  # or with `ioredis`, a workload of benchmarks/load/ioredis_load.js
    connections: int
    in_flight: int  # on each connection
    fills: list[Fill]
    keys: int = KEYS
    ioredis: bool = False
    is_default: bool = True

    def suits_waitaof(self) -> bool:
        """A peer stalls whenever all of its connections wait, as a few of them mostly do."""
        return self.connections >= WAITAOF_CONNECTIONS_MIN

    def with_waitaof(self) -> "Mix":
        """Waits after each step until the master and a replica have synced."""
        length = len(commands(self.step))
        step = f"{self.step}; WAITAOF 1 1 0 => *2"
        if self.in_flight < length:
            return dataclasses.replace(self, step=step)
        steps_in_flight = self.in_flight // length
        # Valkey 9.1 may never execute a request that it had read only partly when WAITAOF blocked.
        if steps_in_flight * len(self.step) > PEER_READ_BYTES:
            steps_in_flight = 1
        return dataclasses.replace(self, step=step, in_flight=steps_in_flight * (length + 1))


def strings(value: str, count: int = KEYS) -> list[Fill]:
    return [Fill("MSET", f"key:<i> {value}", count)]


def synthetic() -> list[Mix]:
    keys = strings(VALUE)
    put, get = f"SET key:<u> {VALUE} => +OK;", f"GET key:<u> => ${len(VALUE)};"
    publish = f"PUBLISH news {VALUE} => :0"
    touch = f"GET key:<r> => ${len(VALUE)}; EXPIRE key:<r> 3600 => :1"
    queue = f"LPUSH jobs {VALUE}; BRPOP jobs 10 => *2"
    watch = (
        f"WATCH key:<c> => +OK; GET key:<c> => ${len(VALUE)};"
        f"MULTI => +OK; SET key:<c> {VALUE} => +QUEUED; EXEC => *1"
    )
    return [
        Mix("one-set", "one SET at a time", put, 1, 1, keys),
        Mix("set-get", "SET and GET in turn", put + get, 1, 200, keys),
        Mix("mostly-get", "90% GET, 10% SET", put + 9 * get, 1, 200, keys),
        Mix("set-publish", "SET and PUBLISH", put + publish, 1, 200, keys),
        Mix("get-expire", "GET and EXPIRE", touch, 4, 50, keys),
        Mix("many-set-get", "SET and GET in turn", put + get, 50, 16, keys),
        Mix("push-pop", "LPUSH and BRPOP", queue, 20, 2, []),
        Mix("watch", "WATCH GET MULTI SET EXEC", watch, 50, 5, keys),
        Mix("ioredis-requests", "80% GET, 20% SET", "requests", 1, 200, keys, ioredis=True),
        Mix("ioredis-pipeline", "INCR and TTL", "pipeline", 1, 5000, [], ioredis=True),
    ]


def large_sets() -> list[Mix]:
    def mix(name: str, about: str, size: int, connections: int, in_flight: int, keys: int) -> Mix:
        value = random_value(size)
        fills = [Fill(f"SET key:<i> {value}", count=keys)]
        return Mix(name, about, f"SET key:<u> {value} => +OK", connections, in_flight, fills, keys)

    return [
        mix("set-4k", "SET of 4 KiB", 4096, 50, 4, KEYS),
        mix("set-100k", "SET of 100 KB", 100_000, 10, 1, LARGE_VALUES),
    ]


def lone_sets() -> list[Mix]:
    """On a slow disk, these show how many clients share a sync."""
    step, about = f"SET key:<u> {VALUE} => +OK", "one SET at a time"
    return [
        Mix(f"{count}-sets", about, step, count, 1, strings(VALUE), is_default=False)
        for count in (4, 16, 50)
    ]


def ranking() -> Mix:
    step = "ZINCRBY ranking <u%100+1> player:<u>; ZREVRANGE ranking 0 9 WITHSCORES => *20"
    fills = [Fill("ZADD ranking", "<u> player:<i>", PLAYERS)]
    return Mix("ranking", f"ZINCRBY and the top ten of {PLAYERS:,}", step, 50, 4, fills, PLAYERS)


def geo() -> Mix:
    """The places lie in one square degree. A search takes the nearest ten of about 160."""
    place = "10.<u%1000000:6> 50.<u%1000000:6>"
    step = (
        f"GEOADD places {place} place:<u> => :0;"
        f"GEOSEARCH places FROMLONLAT {place} BYRADIUS 2 km ASC COUNT 10 => *10"
    )
    fills = [Fill("GEOADD places", f"{place} place:<i>", PLACES)]
    return Mix("geo", "GEOADD and GEOSEARCH with COUNT", step, 50, 4, fills, PLACES)


# The following mixes have the commands that MONITOR shows for the named libraries. The sizes of
# values, the shares of commands and the concurrency are our choice, and the scripts are our own.


def sessions() -> Mix:
    """A web request passes rate-limiter-flexible, and connect-redis loads and saves its session."""
    size = 512
    value = random_value(size)
    limit = (
        "redis.call('SET', KEYS[1], '0', 'EX', '3600', 'NX') "
        "return {redis.call('INCRBY', KEYS[1], '1'), redis.call('PTTL', KEYS[1])}"
    )
    step = (
        f"EVALSHA {sha(limit)} 1 limit:<r> => *2;"
        f"GET key:<r> => ${size}; SET key:<r> {value} EX 86400 => +OK"
    )
    fills = [*strings(value), Fill(f"SCRIPT LOAD {script(limit)}")]
    return Mix("sessions", "rate limit and session, 512 B", step, 2, 60, fills)


def jobs() -> Mix:
    """bee-queue adds, takes and completes a job. Each connection has its own queue."""
    size = 256
    value = random_value(size)
    add = (
        "redis.call('INCR', KEYS[1]) redis.call('HEXISTS', KEYS[2], ARGV[1]) "
        "redis.call('HSET', KEYS[2], ARGV[1], ARGV[2]) return redis.call('LPUSH', KEYS[3], ARGV[1])"
    )
    step = (
        f"EVALSHA {sha(add)} 3 id:<c> jobs:<c> waiting:<c> <r:6> {value} => :1;"
        f"BRPOPLPUSH waiting:<c> active:<c> 10 => $6; HGET jobs:<c> <r:6> => ${size};"
        "SREM stalling:<c> <r:6> => :0; MULTI; LREM active:<c> 0 <r:6>; SREM stalling:<c> <r:6>;"
        f"HSET jobs:<c> <r:6> {value}; SADD done:<c> <r:6>; PUBLISH events {VALUE}; EXEC => *5"
    )
    return Mix("jobs", "job queue, 256 B", step, 4, 55, [Fill(f"SCRIPT LOAD {script(add)}")])


def results() -> Mix:
    """Celery's result backend stores and announces a result, and a client fetches it."""
    size = 4096
    value = random_value(size)
    get = f"GET key:<r> => ${size};"
    step = f"{get} MULTI; SETEX key:<r> 86400 {value}; PUBLISH key:<r> {value}; EXEC => *2; {get}"
    return Mix("results", "task results, 4 KB", step, 16, 6, strings(value, RESULTS), RESULTS)


def pages() -> Mix:
    """BentoCache reads pages, replaces one in ten, and announces that to the other processes."""
    size = 100_000
    value = random_value(size)
    step = 9 * f"GET key:<u> => ${size};"
    step += f"SET key:<u> {value} PX 1800000 => +OK; PUBLISH replaced {VALUE} => :0"
    return Mix("pages", "page cache, 100 KB", step, 2, 22, strings(value, PAGES), PAGES)


def applications() -> list[Mix]:
    return [sessions(), jobs(), results(), pages()]


MIXES = {
    mix.name: mix
    for group in (synthetic(), large_sets(), [ranking(), geo()], applications(), lone_sets())
    for mix in group
}
