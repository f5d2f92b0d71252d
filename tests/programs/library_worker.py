"""The worker of libraries_test.py for the Lock of redis-py."""

import pathlib
import sys
import time

import redis

LONG_SECONDS = 600
SHORT_SECONDS = 0.2
PAUSE_SECONDS = 0.005


def work(name, port, folder):
    def note(event):
        with open(pathlib.Path(folder, "journal"), "a") as journal:
            journal.write(f"{event} {name}\n")

    client = redis.Redis(port=int(port))
    while not pathlib.Path(folder, "stop").exists():
        with client.lock("lock", LONG_SECONDS, sleep=PAUSE_SECONDS) as lock:
            note("enter")
            lock.extend(LONG_SECONDS)
            lock.reacquire()
            time.sleep(PAUSE_SECONDS)
            note("leave")
        note("round")
        time.sleep(PAUSE_SECONDS)
    client.lock("abandoned", SHORT_SECONDS, sleep=PAUSE_SECONDS).acquire()
    note("finished")


if __name__ == "__main__":
    work(*sys.argv[1:])
