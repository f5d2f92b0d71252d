#!/usr/bin/python3
"""django-redis: a cache on database 1, which leaves database 0 alone, and sessions in it."""

import sys

from tests.clients import harness
from tests.programs import programs

django = programs.require("django", "python3-django")
programs.require("django_redis", "python3-django-redis")


def configure(server):
    from django.conf import settings

    settings.configure(
        CACHES={
            "default": {
                "BACKEND": "django_redis.cache.RedisCache",
                "LOCATION": programs.url(server, 1),
                "KEY_PREFIX": "shop",
            }
        },
        SESSION_ENGINE="django.contrib.sessions.backends.cache",
    )
    django.setup()


def values(checks, cache):
    checks.equal(
        "any value",
        (cache.set("a", {"list": [1, 2.5, None]}), cache.get("a")),
        (True, {"list": [1, 2.5, None]}),
    )
    checks.equal("a default", cache.get("none", "default"), "default")
    checks.equal("add", (cache.add("b", 1), cache.add("b", 2), cache.get("b")), (True, False, 1))
    cache.set_many({"c": 1, "d": "2"})
    checks.equal("get_many", cache.get_many(["c", "d", "none"]), {"c": 1, "d": "2"})
    checks.equal(
        "incr and decr", (cache.incr("c"), cache.incr("c", 9), cache.decr("c")), (2, 11, 10)
    )
    checks.equal("delete", (cache.delete("c"), cache.delete("c")), (True, False))


def expiry(checks, cache):
    cache.set("e", 1, timeout=100)
    checks.that("a timeout", 0 < cache.ttl("e") <= 100, cache.ttl("e"))
    cache.incr("e")
    checks.that("incr keeps it", 0 < cache.ttl("e") <= 100, cache.ttl("e"))
    checks.equal("persist", (cache.persist("e"), cache.ttl("e")), (True, None))
    checks.that("touch", cache.touch("e", 50) and 0 < cache.ttl("e") <= 50, cache.ttl("e"))
    cache.pexpire("e", 1)
    harness.wait_until(lambda: cache.get("e") is None, "the value has expired")


def patterns(checks, cache):
    names = {f"user:{i}" for i in range(500)}
    cache.set_many(dict.fromkeys([*names, "other"], 1))
    checks.equal("keys", set(cache.keys("user:*")), names)
    checks.equal("iter_keys", set(cache.iter_keys("user:*", itersize=50)), names)
    checks.equal("delete_pattern", cache.delete_pattern("user:*"), 500)
    checks.equal("it leaves other keys", cache.get("other"), 1)


def sessions(checks):
    from django.contrib.sessions.backends.cache import SessionStore

    session = SessionStore()
    session["user"] = 7
    session.save()
    checks.equal("a session", SessionStore(session.session_key)["user"], 7)
    session.flush()
    checks.that("it ends", not SessionStore().exists(session.session_key))


def test(checks, server, _):
    configure(server)
    from django.core.cache import cache

    with server.client() as client:
        client.call("SET", "precious", "1")
        values(checks, cache)
        expiry(checks, cache)
        patterns(checks, cache)
        sessions(checks)
        cache.clear()
        checks.equal("clear", cache.keys("*"), [])
        checks.equal("it leaves database 0 alone", client.call("GET", "precious"), b"1")
    checks.raises("incr of nothing", ValueError, lambda: cache.incr("none"), "not found")
    with cache.lock("lock", timeout=100):
        checks.that("a lock", not cache.lock("lock").acquire(blocking=False))
    checks.that("it is released", cache.lock("lock").acquire(blocking=False))


if __name__ == "__main__":
    sys.exit(programs.main(test, __doc__))
