#!/usr/bin/env python3
"""Copies of a live archive restore all that they contain. The test records the states of a real
archive, and a seeded model of rclone copies each file from another one. KVORUM_SEED=n runs one."""

import collections
import os
import pathlib
import random
import re
import shutil
import signal
import subprocess
import tempfile
import unittest

from tests.clients import harness
from tests.maintenance.archive_case import status_of
from tests.maintenance.archive_test import OneNode
from tests.maintenance.node_case import flip


def files_in(folder):
    paths = sorted(filter(pathlib.Path.is_file, folder.rglob("*")))
    return {path.relative_to(folder): path.read_bytes() for path in paths}


def copy_once(rng, states, copy):
    """Lists each folder, and reads each file, at any of these states and in any order."""
    listed_at = collections.defaultdict(lambda: rng.randrange(len(states)))
    paths = sorted(set().union(*states))
    listed = [path for path in paths if path in states[listed_at[path.parent]]]
    rng.shuffle(listed)
    done = rng.choice([len(listed), len(listed), rng.randint(0, len(listed))])
    failed = done < len(listed)
    for number, path in enumerate(listed[: done + 4]):
        seen, *_ = later = [state.get(path) for state in states[listed_at[path.parent]:]]
        content = rng.choice(later)
        if copy.get(path) == seen:
            continue
        if content is None:
            failed = True
        elif number >= done or (path.suffix == ".log" and rng.random() < 0.2):
            copy[path] = content[: rng.randint(1, len(content) + 1)]  # interrupted, or in a write
        elif content != seen and rng.random() < 0.5:
            failed = True
            copy.pop(path, None)  # "corrupted on transfer"
        else:
            copy[path] = content[: rng.choice([len(seen), None])]
    if not failed and rng.random() < 0.3:  # rclone sync
        for path in sorted(set(copy) - set(listed)):
            if rng.random() < 0.9:
                del copy[path]


def record_ends(log):
    end = 0
    while (end := end + 8 + int.from_bytes(log[end:][:4], "little")) <= len(log):
        yield end


def last_entry(copy, bases):
    """The last entry that any whole base backup and the log lead to; None without one."""
    ends = []
    for folder, files in bases.items():
        if files.items() <= copy.items():
            index = int(re.search(rb"index (\d+)", files[folder / "manifest"])[1])
            for path in sorted(copy):
                if path.match(f"{folder.parent}/*.log") and int(path.stem) <= index + 1:
                    index = max(index, int(path.stem) + len([*record_ends(copy[path])]) - 1)
            ends.append(index)
    return max(ends, default=None)


def has_hole(copy, bases, last):
    strand = max(folder.parent for folder, files in bases.items() if files.items() <= copy.items())
    return any(path.match(f"{strand}/*.log") and int(path.stem) > last + 1 for path in copy)


def bases_in(states):
    bases = collections.defaultdict(dict)
    for state in states:
        for path, content in state.items():
            if found := re.match(r"strand-[^/]+/base-[^/]+", str(path)):
                bases[pathlib.Path(found[0])][path] = content
    return bases


class Copies(OneNode):
    def setUp(self):
        super().setUp()
        self.start_node()
        self.copy = self.folder / "copy"

    def count(self):
        """Returns the index of the entry."""
        self.call("INCR", "count")
        return int(status_of(self.node, "commit_index"))

    def restore(self, *flags, source=None):
        """Returns the count and the output."""
        data = self.folder / "data"
        output = self.kvorum("restore", source or self.copy, "--data-dir", data, *flags)
        found = re.search(r"count = (\d+)", self.kvorum("check", data, "--keys"))
        shutil.rmtree(data)
        return int(found[1]) if found else 0, output

    def refused(self, *flags):
        return self.kvorum("restore", self.copy, "--data-dir", self.folder / "no", *flags, status=1)

    def restore_before_hole(self):
        """Follows the advice of the refusal."""
        output = self.refused()
        self.assertIn("is missing", output)
        way, value = re.findall(r"(--until|the base backup|the folder) (\S+)", output)[-1]
        return self.restore(way, value) if way == "--until" else self.restore(source=value)

    def record(self):
        """Two strands, with retention. Returns the states, and the entries of the writes."""
        states, entries = [], []
        for _ in range(2):
            running = self.start("--every", "600ms", "--keep", "2")

            def step():
                entries.append(self.count())
                running.process.send_signal(signal.SIGSTOP)
                os.waitpid(running.process.pid, os.WUNTRACED)
                state = files_in(self.archive)
                running.process.send_signal(signal.SIGCONT)
                if state not in states[-1:]:
                    states.append(state)
                return running.output().count("verified") >= 5

            harness.wait_until(step, "old base backups are removed", pause=0.02)
            running.kill()
            (self.strands()[-1] / "head").unlink()
        return states, entries

    def put(self, files):
        shutil.rmtree(self.copy, ignore_errors=True)
        for path, content in files.items():
            (self.copy / path).parent.mkdir(parents=True, exist_ok=True)
            (self.copy / path).write_bytes(content)

    def test_any_copy_restores_up_to_its_last_entry(self):
        states, entries = self.record()
        bases, restored = bases_in(states), 0
        chosen = os.environ.get("KVORUM_SEED")
        seeds = [int(chosen)] if chosen else range(harness.sized(30, 1000))
        for seed in seeds:
            rng, copy = random.Random(seed), {}
            for first in sorted(rng.choices(range(len(states)), k=rng.randint(1, 5))):
                copy_once(rng, states[first:][: rng.choice([2, 5, 20])], copy)
            self.put(copy)
            with self.subTest(seed=seed, files={str(path): len(copy[path]) for path in copy}):
                if (last := last_entry(copy, bases)) is None:
                    self.assertRegex(self.refused(), "no (whole )?(base )?backup|incomplete")
                    continue
                count = sum(entry <= last for entry in entries)
                restore = self.restore_before_hole if has_hole(copy, bases, last) else self.restore
                self.assertEqual(restore()[0], count)
                self.assertIn("can't reach", self.refused("--until", count + 1))
                restored += 1
        self.assertGreaterEqual(restored, len(seeds) // 3)

    def copy_three_writes(self):
        """Returns the copy's log file."""
        running = self.start().wait_for("verified")
        for _ in range(3):
            self.count()
        self.wait_archived(self.node)
        running.stop()
        shutil.copytree(self.archive, self.copy, dirs_exist_ok=True)
        return max(self.copy.glob("*/*.log"))

    def test_a_short_file_is_reported_and_changed_bytes_are_refused(self):
        log = self.copy_three_writes()
        whole = log.read_bytes()
        self.assertNotIn("warning", self.restore()[1])
        flip(log, 2)
        self.assertIn("damaged", self.refused())
        for _ in ("with a head", "without"):
            log.write_bytes(whole[: whole.rindex(b"count")])
            count, output = self.restore()
            self.assertEqual(count, 2)
            self.assertIn("warning: this copy", output)
            self.assertEqual(self.restore("--until", 1)[0], 1)
            self.assertIn("partly copied", self.kvorum("check", self.copy))
            self.assertRegex(self.kvorum("events", self.copy), "count 2\n.*warning")
            flip(log, whole.index(b"count"))
            self.assertIn("damaged", self.refused())
            self.kvorum("check", self.copy, status=1)
            log.with_name("head").unlink(missing_ok=True)
        log.write_bytes(whole)
        log.with_stem(f"{999:020}").touch()
        self.assertIn("unfinished", self.kvorum("check", self.copy, status=1))
        self.assertEqual(self.restore_before_hole()[0], 3)

    def test_strands_of_a_lost_archive_do_not_hide_newer_ones(self):
        self.copy_three_writes()
        (self.strands()[0] / "head").unlink()
        self.copy_three_writes()
        shutil.rmtree(self.archive)
        self.copy_three_writes()
        self.assertEqual(self.restore()[0], 9)
        for base in self.archive.glob("*/base-*"):
            shutil.rmtree(self.copy / base.relative_to(self.archive))
        self.assertEqual(self.restore_before_hole()[0], 6)
        self.kvorum("check", self.copy, status=1)

    def test_an_empty_lock_file_as_older_archivers_leave_it(self):
        log = self.copy_three_writes()
        (self.archive / "archive.lock").write_text("")
        self.assertEqual(self.restored_value("count"), b"3")
        (self.archive / log.relative_to(self.copy)).unlink()
        self.assertIn("missing", self.refusal())

    def test_a_file_that_a_restarted_archiver_has_removed_hides_nothing(self):
        log = self.copy_three_writes()
        whole = log.read_bytes()
        self.start("--every", "1ms").wait_for("verified").stop()
        base = max(self.archive.glob("*/base-*"))
        shutil.copytree(base, log.with_name(base.name))
        running = self.start()
        self.count()
        self.wait_archived(self.node)
        running.stop()
        files = sorted(path for path in base.parent.glob("*.log") if path.name >= log.name)
        log.write_bytes(b"".join(path.read_bytes() for path in files))
        first, second, *_ = record_ends(whole)
        log.with_stem(f"{int(log.stem) + 1:020}").write_bytes(whole[first:second])
        self.assertEqual(self.restore()[0], 4)

    def test_an_id_of_two_clusters_is_refused_without_their_heads(self):
        self.copy_three_writes()
        self.node.kill()
        for folder in (self.node.folder / "data", self.copy):
            shutil.rmtree(folder)
        self.node.start()
        self.copy_three_writes()
        for head in self.copy.glob("*/head"):
            head.unlink()
        self.assertIn("several clusters", self.refused("--until", 2))


class ChartScript(unittest.TestCase):
    def test_a_growing_log_is_copied_to_an_encrypted_folder_at_the_first_attempt(self):
        harness.require_program("rclone")
        script = harness.ROOT / "tools/packaging/helm/files/copy-archive"
        folder = pathlib.Path(self.enterContext(tempfile.TemporaryDirectory()))
        log, output = folder / "archive/strand-1/1.log", folder / "output"
        log.parent.mkdir(parents=True)
        log.write_bytes(bytes(1 << 20))
        variables = os.environ | {"RCLONE_CONFIG": str(folder / "conf"), "RCLONE_RETRIES": "1"}
        remote = ["sealed", "crypt", f"remote={folder}/copy", "password=a"]
        subprocess.run(["rclone", "config", "create", *remote], env=variables, check=True)

        def grows_until_copied():
            with log.open("ab") as file:
                file.write(b"entry")
            return output.read_text().count("copied to") >= 4

        with output.open("w") as lines:
            command = [script, folder / "archive", "sealed:", "0.1"]
            copier = subprocess.Popen(command, env=variables, stdout=lines, stderr=lines)
        try:
            harness.wait_until(grows_until_copied, "four runs have succeeded", pause=0.02)
            self.assertNotIn("ERROR", output.read_text())
        finally:
            copier.terminate()
            copier.wait()


if __name__ == "__main__":
    # harness has read the size. Thousands of restores need not each calibrate the engine's clock.
    os.environ.pop("KVORUM_FULL_SIZE", None)
    unittest.main()
