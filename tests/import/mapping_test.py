#!/usr/bin/env python3
"""`kvorum import --map`: several servers move into one node, whose other databases serve."""

import shutil
import unittest

from redis_import import Importer, call, contents, run, source
from tests.clients import harness

LIBRARY = "#!lua name={0}\nredis.register_function('{0}', function() return {1} end)"


def load(name, result=1):
    return ["FUNCTION", "LOAD", LIBRARY.format(name, result)]


def database(server, db):
    return {key[1]: value for key, value in contents(server).items() if key[0] == db}


def call_in(server, db, *command):
    with server.client() as client:
        client.call("SELECT", db)
        return client.call(*command)


class Mapping(unittest.TestCase):
    @classmethod
    def setUpClass(cls):
        cls.node = cls.enterClassContext(harness.running("kvorum"))

    def setUp(self):
        self.redis = self.enterContext(source())
        run(self.node, "FLUSHALL", "FUNCTION FLUSH", "SET app 0", load("app"))
        run(self.node, "SELECT 1", "SET app 1", "SELECT 2", "SET app 2 PXAT 53000000000000")
        self.served = contents(self.node)

    def start(self, *flags, redis=None, url=None):
        importer = Importer(redis or self.redis, [self.node], *flags, url=url)
        self.addCleanup(importer.kill)
        return importer

    def ends(self, importer, status, *texts):
        self.assertEqual(importer.process.wait(60), status, importer.output())
        for text in texts:
            self.assertIn(text, importer.output())
        return importer.output()

    def catch_up(self, importer, db, source_db=0):
        importer.wait_until(lambda: "following" in importer.output(), "the importer follows")
        mark = b"%d" % call_in(importer.redis, source_db, "INCR", "mark")
        return importer.wait_until(lambda: call_in(self.node, db, "GET", "mark") == mark, "a mark")

    def expect_mapped(self, mapping, libraries=()):
        """`mapping` has the source and its database for each database of the node."""
        wanted = dict(self.served)
        wanted["libraries"] = sorted([*wanted["libraries"], *(e[2].encode() for e in libraries)])
        for db, (redis, source_db) in mapping.items():
            wanted |= {(db, key): value for key, value in database(redis, source_db).items()}
        self.assertEqual(contents(self.node), wanted)

    def saved(self):
        run(self.redis, "SAVE")
        return str(self.redis.folder / "data/dump.rdb")

    def commands(self, text):
        file = self.redis.folder / "commands.aof"
        file.write_bytes(b"".join(harness.encode(*each.split()) for each in text.split(";")))
        return str(file)

    def test_two_servers_move_at_once_and_resume(self):
        other = self.enterContext(source())
        run(self.redis, "SET a 1 EX 9999", load("same"), "SELECT 1", "RPUSH l x")
        run(other, "SET a 2", load("same"), "SELECT 7", "MSET left 1 out 2")
        jobs = {self.redis: ("--map", "0:4", "--map", "1:3"), other: ("--map", "0:5", "--scan")}
        first, second = (self.start(*flags, redis=redis) for redis, flags in jobs.items())
        self.catch_up(first, 4).kill()
        self.catch_up(second, 5).kill()
        self.ends(self.start("--map", "0:4", "--once", redis=other), 1, "unfinished in database 4")
        run(self.redis, "INCR a", "SELECT 1", "RPUSH l y")
        run(other, "INCR a")
        first, second = (self.start(*flags, redis=redis) for redis, flags in jobs.items())
        self.catch_up(first, 4)
        self.catch_up(second, 5)
        self.ends(first.stop(), 0, "resuming")
        self.ends(second.stop(), 0, "resuming", "left out by --map: 2 keys of database 7")
        self.assertIn(b"sync_full:1\r", call(self.redis, "INFO", "stats"))
        self.expect_mapped({4: (self.redis, 0), 3: (self.redis, 1), 5: (other, 0)}, [load("same")])

    def test_commands_that_name_databases_are_translated(self):
        run(self.redis, "SET old 1", load("old"), "SELECT 1", "SET old 1")
        importer = self.catch_up(self.start("--map", "0:4,1:3"), 4)
        run(self.redis, "FLUSHALL", "FUNCTION FLUSH", load("new"), "MSET a 1 b 2 c 3 db 4")
        run(self.redis, "MULTI", "MOVE a 1", "MOVE b 2", "SELECT 2", "SET x 1", "FLUSHDB", "EXEC")
        run(self.redis, "COPY c db db 1", "COPY c d DB 2", "COPY c e", "COPY db f DB 2 DB 1")
        run(self.redis, "SWAPDB 0 1", "SWAPDB 2 5", "SET t 1 EX 9999", "SELECT 5", "MOVE d 6")
        output = self.ends(self.catch_up(importer, 4).stop(), 0, "1 keys of database 6")
        self.assertNotIn("scan", output)
        self.expect_mapped({4: (self.redis, 0), 3: (self.redis, 1)}, [load("new")])

    def test_data_from_a_database_that_is_left_out_arrive_at_the_end(self):
        for command in "MOVE a 0", "COPY a b DB 0", "SWAPDB 0 1":
            run(self.redis, "FLUSHALL", "SET old 1", "SELECT 1", "SET a 1 EX 9999")
            importer = self.catch_up(self.start("--map", "0:3", "--replace"), 3)
            run(self.redis, "SELECT 1", command)
            self.ends(importer.stop(), 0, "takes data from database 1")
            self.expect_mapped({3: (self.redis, 0)})

    def test_replace_and_repair_stay_within_the_map(self):
        run(self.redis, "SET a 1")
        for flag in "--replace", "--repair":
            run(self.node, "SELECT 3", "SET stray 1")
            self.ends(self.start("--map", "0:3", "--once", flag), 0, "1 keys compared")
            self.expect_mapped({3: (self.redis, 0)})

    def test_a_library_of_another_application_stays(self):
        run(self.redis, "SET a 1", load("app", 2))
        for url in None, self.saved():
            importer = self.start("--map", "0:3", "--once", "--replace", url=url)
            self.ends(importer, 1, "library app: kvorum has another library")
            self.expect_mapped({3: (self.redis, 0)})

    def test_an_import_ends_if_one_of_its_databases_is_taken(self):
        flags = ("--map", "0:3,1:4")
        importer = self.catch_up(self.start(*flags), 3)
        run(self.node, "SELECT 4", "FLUSHDB", "SET new 1")
        run(self.redis, "FLUSHALL")
        self.ends(importer, 1, "taken over")
        self.ends(self.start(*flags, "--once"), 1, "start again with --replace")
        self.assertEqual(list(database(self.node, 4)), [b"new"])

    def test_a_whole_import_and_a_mapped_one_exclude_each_other(self):
        run(self.node, "FLUSHALL", "FUNCTION FLUSH")
        self.catch_up(self.start(), 0).kill()
        self.ends(self.start("--map", "0:3", "--once"), 1, "is unfinished; finish it")
        run(self.node, "FLUSHALL")
        self.catch_up(self.start("--map", "0:3"), 3).kill()
        self.ends(self.start("--repair"), 1, "--map 0:3 is unfinished in database 3")

    def test_an_rdb_file(self):
        run(self.redis, "SET a 1", "HSET h f 1", load("new"), "SELECT 1", "MSET b 1 c 1")
        importer = self.start("--map", "0:3", url=self.saved())
        self.ends(importer, 0, "2 entries sent", "left out by --map: 2 keys of database 1")
        self.expect_mapped({3: (self.redis, 0)}, [load("new")])

    def test_an_rdb_file_needs_only_its_own_databases_empty(self):
        run(self.redis, "SELECT 5", "SET a 1")
        plain = shutil.copy(self.saved(), self.redis.folder / "plain.rdb")
        run(self.redis, load("app", 2))
        self.ends(self.start(url=self.saved()), 1, "it has the library app")
        self.ends(self.start(url=plain), 0)
        self.expect_mapped({5: (self.redis, 5)})
        self.ends(self.start(url=plain), 1, "database 5 has the key a", "--map 5:", "--merge")

    def test_an_unfinished_rdb_import_keeps_its_databases_and_gains_none(self):
        run(self.redis, "SELECT 4", "DEBUG POPULATE 300000", "SELECT 5", "SET a 1")
        importer = self.start(url=self.saved())
        importer.wait_until(lambda: call_in(self.node, 4, "DBSIZE") > 1, "it copies")
        importer.kill()
        self.assertEqual(call_in(self.node, 5, "EXISTS", "a"), 0, "it was killed too late")
        self.ends(self.start("--map", "5:5", "--once"), 1, "is unfinished in database 5")
        run(self.redis, "SELECT 1", "SET app old")
        self.ends(self.start(url=self.saved()), 1, "start again")
        self.assertEqual(call_in(self.node, 1, "GET", "app"), b"1")

    def test_a_repair_without_its_map_empties_no_other_database(self):
        run(self.redis, "SET moved 1")
        self.ends(self.start("--repair"), 1, "database 1 has the key app", "Repeat the --map")
        self.assertEqual(contents(self.node), self.served)

    def test_an_append_only_file(self):
        text = "SET gone 1; flushall; SET a 1; SELECT 1; SET b 1; SELECT 0; SET c 1; move c 1"
        importer = self.start("--map", "0:3", url=self.commands(text))
        self.ends(importer, 0, "1 commands of database 1")
        run(self.redis, "SET a 1")
        self.expect_mapped({3: (self.redis, 0)})
        for text in "SET b 1; swapdb 0 1", "SET b 1; EVAL redis.call('FLUSHALL') 0":
            importer = self.start("--map", "0:3", "--replace", url=self.commands(text))
            self.ends(importer, 1, "cannot be mapped", "nothing was changed")
        self.expect_mapped({3: (self.redis, 0)})

    def test_mistakes_change_nothing(self):
        run(self.redis, "SET a 1")
        for flags, status, text in (
            ("--once", 1, "database 0 has the key app. Use --map 0:"),
            ("--map 0:1", 1, "database 1 has the key app"),
            ("--map 3:0 --replace", 1, "would only delete keys"),
            ("--map 0:3,1:99 --replace", 1, "database 99; raise server.databases"),
            ("--db 3", 2, "use --map 0:3"),
            ("--map 0:3 --db 4", 2, "either --map or --db"),
            ("--map 0:3,1:3", 2, "fills database 3 twice"),
            ("--map 0:3 --map 0:4", 2, "database 0 of the source twice"),
            ("--map 0:70000", 2, "at most 65536"),
            *((f"--map {value}", 2, "as in 0:3") for value in ("3", "0:3,", "a:1", "0:1:2")),
        ):
            self.ends(self.start(*flags.split()), status, text)
        export = self.redis.folder / "export.json"
        export.write_text('[{"key": "a", "value": null}]')
        self.ends(self.start("--map", "0:3", url=export), 1, "use --db")
        self.ends(self.start("--db", "3", url=self.saved()), 1, "use --map 0:3")
        self.expect_mapped({})


if __name__ == "__main__":
    unittest.main()
