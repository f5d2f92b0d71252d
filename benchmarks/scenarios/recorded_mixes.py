"""Mixes that follow recordings of real programs, in the notation of steps.py.

Each docstring names the program and the load that was recorded. A mix keeps the recorded commands,
their shares, the mean size of the values and the number of busy connections. Its commands in flight
are the rounded mean of the commands in one round trip. The scripts are our own.
"""

import random

from mixed_traffic import Mix
from steps import Fill, random_value
from sweep_keys import RELEASE_SOURCE, script, sha

# 36 bytes, like a UUID. Each step has a new one.
ID = f"<r%{10**18}:18><r%{10**18 - 1}:18>"
SECOND = 1_800_000_000
SCORE = f"<i+{SECOND + 1}>.<u%1000000:6>"  # a time that advances with the steps
DATE = "2030-01-01T00:00:00.<u%1000000:6>Z"


def joined(*parts: str) -> str:
    return ";".join(parts)


def shuffled(*parts: str) -> str:
    return joined(*random.Random(0).sample(parts, len(parts)))


def transaction(*queued: str) -> str:
    body = (f"{command} => +QUEUED" for command in queued)
    return joined("MULTI => +OK", *body, f"EXEC => *{len(queued)}")


def entries(prefix: str, size: int, count: int) -> Fill:
    return Fill(f"SET {prefix}:<i> {random_value(size)} EX 86400", count=count)


def mget(prefix: str, hits: int, misses: int) -> str:
    keys = hits * [f"{prefix}:<u>"] + misses * ["absent:<u>"]
    return f"MGET {' '.join(keys)} => *{len(keys)}"


def rq() -> Mix:
    """RQ 1.13: two producers enqueue 1,000 jobs, and four workers run them. A step is one job."""
    job, worker, workers = f"rq:job:{ID}", "rq:worker:<c:32>", 6
    # Six of these fields are empty in a new job, but a step cannot spell an empty word.
    fields = (
        f"created_at {DATE} data {random_value(270)} success_callback_name - "
        "failure_callback_name - started_at {0} ended_at {0} last_heartbeat {0} worker_name {1} "
        f"origin default description {random_value(88)} enqueued_at {DATE} timeout 180 status {{2}}"
    )
    beat, renew = f"HSET {worker} last_heartbeat {DATE}", f"EXPIRE {worker} 480"
    heartbeat = f"{beat} => :0; {renew} => :1; {beat} => :0"
    enqueue = transaction(
        "SADD rq:queues rq:queue:default",
        f"HSET {job} status queued",
        f"HSET {job} {fields.format('-', '-', 'queued')}",
        f"RPUSH rq:queue:default {ID}",
    )
    take = joined(
        heartbeat,
        transaction(renew, beat, "EXISTS rq:suspended"),
        heartbeat,
        f"LPOP rq:queue:default => $36; HGETALL {job} => *26",
        f"{renew} => :1; {beat} => :0; {beat} => :0",
    )
    start = transaction(
        f"HSET {worker} current_job {ID}",
        f"HSET {worker} current_job_working_time 0",
        renew,
        beat,
        f"HSET {job} last_heartbeat {DATE}",
        f"ZADD rq:wip:default <i+{SECOND}> {ID}",
        f"HSET {job} last_heartbeat {DATE} status started started_at {DATE} worker_name <c:32>",
    )
    check = f"PERSIST {job} => :0; WATCH {job}:dependents => +OK; SMEMBERS {job}:dependents => *0"
    finish = transaction(
        f"HDEL {worker} current_job",
        f"HINCRBY {worker} successful_job_count 1",
        f"HINCRBYFLOAT {worker} total_working_time 0.000<u%1000:3>",
        f"HSET {job} status finished",
        f"HSET {job} {fields.format(DATE, '<c:32>', 'finished')}",
        f"XADD rq:results:{ID} MAXLEN ~ 10 * type 1 return_value {random_value(48)}",
        f"EXPIRE rq:results:{ID} 500",
        f"ZADD rq:finished:default <i+{SECOND}> {ID}",
        *(f"EXPIRE {job}{suffix} 500" for suffix in ("", ":dependents", ":dependencies")),
        f"ZREM rq:wip:default {ID}",
    )
    step = joined(enqueue, take, start, check, finish)
    fills = [Fill(f"HSET rq:worker:<i:32> last_heartbeat {DATE}", count=workers)]
    return Mix("rq", "jobs as hashes, in transactions", step, workers, 3, fills)


def sidekiq() -> Mix:
    """Sidekiq 6.4: four threads push 3,000 jobs, a tenth of them with a delay. Ten threads run the
    jobs, and one moves the due jobs to the queue."""
    size, delayed_size = 240, 210
    take_due = (
        "local due = redis.call('ZRANGEBYSCORE', KEYS[1], '-inf', ARGV[1], 'LIMIT', '0', '1')[1] "
        "redis.call('ZREM', KEYS[1], due) return due"
    )
    job = (
        f"SADD queues default => :0; LPUSH queue:default {random_value(size)};"
        "BRPOP queue:default 2 => *2"
    )
    delay = (
        f"ZADD schedule {SCORE} {random_value(delayed_size)} => :1;"
        f"EVALSHA {sha(take_due)} 1 schedule {2 * SECOND} => ${delayed_size}"
    )
    fills = [Fill("SADD queues default"), Fill(f"SCRIPT LOAD {script(take_due)}")]
    return Mix("sidekiq", "jobs in a list, 240 B", joined(delay, *10 * [job]), 15, 1, fills)


def kombu() -> Mix:
    """kombu 5.2: two producers send 2,000 messages, and four consumers acknowledge them. Each
    consumer has two connections."""
    message = random_value(800)
    step = joined(
        f"SMEMBERS binding:orders => *1; LPUSH orders {message}",
        "BRPOP orders orders:p3 orders:p6 orders:p9 1 => *2",
        transaction(f"ZADD unacked_index {SCORE} {ID}", f"HSET unacked {ID} {message}"),
        transaction(f"ZREM unacked_index {ID}", f"HDEL unacked {ID}"),
    )
    fills = [Fill(f"SADD binding:orders {random_value(16)}")]
    return Mix("kombu", "acknowledged messages, 800 B", step, 10, 2, fills)


def apscheduler() -> Mix:
    """APScheduler 3.9 runs 2,000 jobs, each every ten seconds. A step is one wake-up, at which five
    jobs are due. In the mix, the same five stay due, and five others get their next time."""
    jobs, due, state = 2000, 5, random_value(530)
    others = (jobs - due) // due

    def update(job: str) -> str:
        writes = transaction(f"HSET jobs {job} {state}", f"ZADD run_times {SCORE} {job}")
        return f"HEXISTS jobs {job} => :1; {writes}"

    step = joined(
        f"ZRANGEBYSCORE run_times 0 {SECOND}.{due - 1:06} => *{due}",
        f"HMGET jobs {' '.join(due * [f'<u%{jobs}:32>'])} => *{due}",
        *(update(f"<r%{others}+{due + part * others}:32>") for part in range(due)),
        "ZRANGE run_times 0 0 WITHSCORES => *2",
    )
    fills = [
        Fill("HSET jobs", f"<i:32> {state}", jobs),
        Fill("ZADD run_times", f"{SECOND}.<i:6> <i:32>", jobs),
    ]
    return Mix("apscheduler", "periodic jobs, 530 B", step, 1, 2, fills, jobs)


def socket_io() -> Mix:
    """Socket.IO's streams adapter 0.3: four servers broadcast 3,000 chat messages. Each server
    follows the stream with XREAD BLOCK, and gets three or four entries at a time. A step cannot
    use the id from a reply, so the mix reads the newest entries with XREVRANGE."""
    length = 10_000
    add = f"XADD events MAXLEN ~ {length} * uid <c:16> nsp / type 3 data {random_value(270)}"
    reads = [f"XREVRANGE events + - COUNT {count} => *{count}" for count in (3, 4, 3, 4, 3, 4, 3)]
    step = shuffled(*6 * [add], *reads)
    return Mix("socket-io", "broadcasts in a stream, 270 B", step, 8, 1, [Fill(add, count=length)])


def django_redis() -> Mix:
    """django-redis 5.2: eight processes serve 4,000 pages. Each page gets or sets one of 2,000
    products, and every other page also needs up to 20 fragments. A step is 20 pages."""
    keys, size, fragment_size = 2000, 1200, 300
    hit = f"GET product:<u> => ${size}"
    misses = (
        f"GET {key} => $-1; SET {key} {random_value(size)} PX 300000 NX => +OK;"
        f"GET {key} => ${size}"
        for key in (f"{number}:{ID}" for number in range(6))
    )
    put = f"SET fragment:<u> {random_value(fragment_size)} PX 300000"
    puts = (transaction(*count * [put]) for count in (1, 2, 3, 4))
    step = shuffled(*14 * [hit], *misses, *10 * [mget("fragment", 17, 1)], *puts)
    step = joined(step, f"DEL 0:{ID} => :1")
    fills = [entries("product", size, keys), entries("fragment", fragment_size, keys)]
    return Mix("django-redis", "objects and MGET of fragments", step, 8, 1, fills, keys)


def dogpile() -> Mix:
    """dogpile.cache 1.1: eight processes ask 8,000 times for 2,000 products. After a miss, a
    process creates the entry under a lock. A step is 50 calls."""
    keys, size = 2000, 1230
    misses = (
        f"GET {key} => $-1; SET lock:{key} <r:32> PX 5000 NX => +OK; GET {key} => $-1;"
        f"SETEX {key} 600 {random_value(size)} => +OK;"
        f"EVALSHA {sha(RELEASE_SOURCE)} 1 lock:{key} <r:32> => :1"
        for key in (f"{number}:{ID}" for number in range(9))
    )
    step = joined(shuffled(*41 * [f"GET product:<u> => ${size}"], *misses), f"DEL 0:{ID} => :1")
    fills = [entries("product", size, keys), Fill(f"SCRIPT LOAD {script(RELEASE_SOURCE)}")]
    return Mix("dogpile", "cache with locks, 1.2 KB", step, 8, 1, fills, keys)


def requests_cache() -> Mix:
    """requests-cache 0.9: four processes send 2,000 HTTP requests for about 500 JSON documents."""
    keys, size = 500, 12_500
    step = joined(
        *3 * [f"GET response:<u> => ${size}"],
        f"GET {ID} => $-1; HGET redirects {ID} => $-1",
        f"SETEX {ID} 3600 {random_value(size)} => +OK",
    )
    fills = [entries("response", size, keys)]
    return Mix("requests-cache", "HTTP responses, 12.5 KB", step, 4, 1, fills, keys)


def keyv() -> Mix:
    """Keyv 5.6: 50 concurrent handlers in one process look up 5,000 profiles 10,000 times, and
    sometimes ten profiles at once. A step is 50 look-ups."""
    keys, size = 5000, 520
    misses = (
        f"GET {key} => $-1; SET {key} {random_value(size)} PX 300000 => +OK"
        for key in (f"{number}:{ID}" for number in range(13))
    )
    step = shuffled(*37 * [f"GET user:<u> => ${size}"], *misses, *5 * [mget("user", 8, 2)])
    step = joined(step, f"UNLINK 0:{ID} => :1")
    return Mix("keyv", "pipelined cache, 520 B", step, 1, 46, [entries("user", size, keys)], keys)


def flask_session() -> Mix:
    """Flask-Session 0.3: eight processes serve 5,000 requests of 1,000 visitors. Every request
    saves its session."""
    keys, size = 1000, 190
    state = random_value(size)
    visits = (
        f"GET {key} => ${size}; SETEX {key} 2678400 {state} => +OK"
        for key in (f"session:<r%{keys // 4}+{first}:36>" for first in range(0, keys, keys // 4))
    )
    step = joined(f"SETEX session:{ID} 2678400 {state} => +OK", *visits)
    fills = [Fill(f"SETEX session:<i:36> 2678400 {state}", count=keys)]
    return Mix("flask-session", "web sessions, 190 B", step, 8, 1, fills, keys)


RECORDED_MIXES = {
    mix.name: mix
    for group in (
        [rq(), sidekiq(), kombu(), apscheduler(), socket_io()],
        [django_redis(), dogpile(), requests_cache(), keyv(), flask_session()],
    )
    for mix in group
}
