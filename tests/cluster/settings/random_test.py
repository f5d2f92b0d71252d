#!/usr/bin/env python3
"""An operator mixes CONFIG SET, edited options, restarts, joins and restores. Eviction and access
widen only where a step asks for it. KVORUM_STEPS sets the length of a run with a new seed, and
KVORUM_SEED repeats a run."""

import os
import random
import unittest

from tests.clients import harness
from tests.cluster.settings.members import Members, call, replies, shown

STEPS = int(os.environ.get("KVORUM_STEPS", 25))
NEW_SEED = random.randrange(1 << 32) if "KVORUM_STEPS" in os.environ else 1
SEED = int(os.environ.get("KVORUM_SEED", NEW_SEED))
TIGHT = "16384"  # far less than the data of a database
KEYS = [f"key{number}" for number in range(40)]
DATABASES = (0, 1)
CHOICES = {
    "maxmemory-policy": ["noeviction", "allkeys-lru", "allkeys-random"],
    "maxmemory": ["0", TIGHT, "1073741824"],
    "cache.databases": ["", "0:noeviction", f"1:allkeys-lru:{TIGHT}"],
    "requirepass": ["a", "b", "c"],
    "notify-keyspace-events": ["", "AK", "xE"],
}
USERS = {"web": ["x", "y"], "job": ["x", "y"]}
STRANGER = ()
LOGINS = [STRANGER, *(("default", secret) for secret in CHOICES["requirepass"])]
LOGINS += [(name, secret) for name, secrets in USERS.items() for secret in secrets]


def tight_databases(values):
    """Those that must lose keys with these settings."""
    own = dict(entry.split(":", 1) for entry in values["cache.databases"].split())
    is_tight = values["maxmemory-policy"] != "noeviction" and values["maxmemory"] == TIGHT
    return {n for n in DATABASES if (own[str(n)] != "noeviction" if str(n) in own else is_tight)}


def logins_of(options, users):
    password = options.get("requirepass")
    return {*users.items(), *([("default", password)] if password else [])}


class Operator:
    """Each step returns the values that it asks for, and the logins that it may grant."""

    def __init__(self, cluster, generator):
        self.cluster, self.random = cluster, generator
        self.backups = 0

    def some(self, choices, chance):
        return {
            name: self.random.choice(values)
            for name, values in choices.items()
            if self.random.random() < chance
        }

    def edited(self, values, choices):
        kept = {name: value for name, value in values.items() if self.random.random() < 0.8}
        return kept | self.some(choices, 0.3)

    def config_set(self):
        wanted = self.some(CHOICES | {"requirepass": ["", *CHOICES["requirepass"]]}, 0.4)
        wanted = wanted or {"maxmemory-policy": "allkeys-lru"}
        node = self.random.choice(self.cluster.nodes)
        reply = call(node, ("CONFIG", "SET", *(word for pair in wanted.items() for word in pair)))
        if reply != "OK":
            assert "the data exceed maxmemory" in str(reply) and "maxmemory" not in wanted, reply
            return {}, set()
        return wanted, {STRANGER} if wanted.get("requirepass") == "" else logins_of(wanted, {})

    def change_user(self):
        name = self.random.choice(list(USERS))
        secret = self.random.choice([None, *USERS[name]])
        rules = ("SETUSER", name, "reset", "on", f">{secret}", "~*", "+@all")
        node = self.random.choice(self.cluster.nodes)
        call(node, ("ACL", *(rules if secret else ("DELUSER", name))))
        return {}, {(name, secret)}

    def start(self, node, options, users):
        before, others = node.options, [each for each in self.cluster.nodes if each is not node]
        granted = logins_of(options, users) - logins_of(before, node.users)
        asked = {} if others else dict(options)
        for name in CHOICES:
            value = options.get(name)
            all_agree = all(each.options.get(name) == value for each in others)
            if all_agree and value != before.get(name):
                asked[name] = value
        if "requirepass" in asked:
            granted |= logins_of(options, {}) or {STRANGER}
        self.cluster.launch(node, options, users)
        return asked, granted

    def restart(self):
        node = self.random.choice(self.cluster.nodes)
        return self.start(node, node.options, node.users)

    def edit_one(self):
        node = self.random.choice(self.cluster.nodes)
        return self.start(node, self.edited(node.options, CHOICES), self.edited(node.users, USERS))

    def copy_options(self):
        node, model = (self.random.choice(self.cluster.nodes) for _ in range(2))
        return self.start(node, model.options, model.users)

    def join(self):
        if len(self.cluster.nodes) == 1:
            return self.restart()
        node = self.random.choice(self.cluster.nodes)
        self.cluster.replace(node, self.some(CHOICES, 0.7), self.some(USERS, 0.7))
        return {}, set()

    def restore(self):
        self.backups += 1
        options = self.cluster.nodes[0].options
        self.cluster.restore_backup(f"backup{self.backups}")
        return options, logins_of(options, {})


class RandomSettings(unittest.TestCase):
    def observe(self, cluster):
        """The settings and the logins that work, which are the same on all members."""
        cluster.settle(*cluster.nodes)
        found = []
        for node in cluster.nodes:
            works = set()
            for login in LOGINS:
                answers = replies(node, *([("AUTH", *login)] if login else []), ("DBSIZE",))
                if not any(isinstance(each, harness.ReplyError) for each in answers):
                    works.add(login)
            found.append((shown(node, *CHOICES), works))
        self.assertEqual(found, found[:1] * len(found))
        return found[0]

    def fill(self, node, database):
        words = [word for key in KEYS for word in (key, "v" * 2000)]
        self.assertEqual(call(node, ("SELECT", database), ("MSET", *words)), "OK")

    def check_keys(self, node, evicting, evicted):
        for database in DATABASES:

            def left():
                return call(node, ("SELECT", database), ("EXISTS", *KEYS))

            if database in evicting:
                harness.wait_until(lambda: left() < len(KEYS), "what is shown applies")
            elif database in evicted:
                self.fill(node, database)
            else:
                self.assertEqual(left(), len(KEYS))

    def run_steps(self, size):
        print(f"KVORUM_SEED={SEED}", flush=True)
        cluster = self.enterContext(Members(size, {"requirepass": "a"}, {"web": "x"}))
        operator = Operator(cluster, random.Random(SEED))
        steps = 4 * [operator.config_set, operator.edit_one, operator.copy_options]
        steps += [operator.change_user, operator.restart] * 2 + [operator.join, operator.restore]
        for database in DATABASES:
            self.fill(cluster.nodes[0], database)
        values, logins = self.observe(cluster)
        for _ in range(STEPS):
            step = operator.random.choice(steps)
            asked, granted = step()
            new_values, new_logins = self.observe(cluster)
            print(step.__name__, asked, [(n.options, n.users) for n in cluster.nodes], new_values)
            evicted, evicting = tight_databases(values), tight_databases(new_values)
            wishes = {name: value or CHOICES[name][0] for name, value in asked.items()}
            self.assertLessEqual(evicting, evicted | tight_databases(values | wishes))
            # While strangers are admitted, `default` accepts every password.
            if STRANGER in new_logins or STRANGER in logins:
                granted |= {login for login in LOGINS if login[:1] == ("default",)}
            self.assertLessEqual(new_logins, logins | granted)
            self.check_keys(cluster.nodes[0], evicting, evicted)
            values, logins = new_values, new_logins

    def test_on_one_member(self):
        self.run_steps(1)

    def test_on_three_members(self):
        self.run_steps(3)


if __name__ == "__main__":
    unittest.main()
