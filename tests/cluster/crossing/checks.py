"""What must hold after every case."""

import re
import subprocess

from tests.clients import harness
from tests.cluster.crossing.prepared import data_of
from tests.cluster.crossing.scene import failed
from tests.cluster.nodes import WAIT_SECONDS

KEY = r"k[0-9a-f]{12}:[a-z0-9]+"


def run_tool(*arguments):
    command = [harness.binary(), *arguments]
    return subprocess.run(command, capture_output=True, errors="replace", timeout=WAIT_SECONDS)


def keys_in(folder):
    """The keys of a backup or a data folder, which must be intact."""
    result = run_tool("check", folder, "--keys")
    assert result.returncode == 0, f"kvorum check {folder}: {result.stdout[-500:]}{result.stderr}"
    return dict.fromkeys(re.findall(f"db 0 string ({KEY}) ", result.stdout))


def check_copy(scene, what, found, since=None, until=None):
    faults = scene.ledger.faults(found, since, until)
    assert not faults, f"{what}: {'; '.join(faults[:5])}"


def check_own_copy(scene, node):
    scene.catch_up(node)
    keys = scene.ledger.keys()
    with node.client() as client:
        client.call("CLIENT", "CONSISTENCY", "EVENTUAL")
        values = client.pipeline([("GET", key) for key in keys])
        count = client.call("DBSIZE")
    found = {key: value for key, value in zip(keys, values) if value is not None}
    check_copy(scene, f"node {node.name}", found)
    assert count == len(found), f"node {node.name} counts {count} keys, and has {len(found)}"


def members_agree(scene):
    reply = scene.ask(scene.wait(scene.leader, "there is a leader"), "RAFT", "CHECK")
    assert "differ" not in str(reply), f"RAFT CHECK: {reply}"
    return not failed(reply) and all(f" {node.id}=" in str(reply) for node in scene.cluster.nodes)


def check_cluster(scene):
    scene.await_answers(scene.jobs, "at the end")
    # A node's writes keep their order, so these also settle those with an unknown outcome.
    for node in scene.cluster.nodes:
        scene.write("last", 1, node)
    for node in scene.cluster.nodes:
        check_own_copy(scene, node)
    scene.wait(lambda: members_agree(scene), "RAFT CHECK compares all members")
    for node in scene.cluster.nodes:  # a rebuild would hide it
        assert "It is rebuilt" not in node.whole_log(), f"node {node.name} has found damage"


def check_files(scene):
    """The subject's memory could hide that its files lack something."""
    scene.kill(*scene.cluster.nodes)
    check_copy(scene, "the subject's folder", keys_in(data_of(scene.subject)))
