"""What the scenario `crowds` fills a server with, and the commands that it times."""

import dataclasses

from sweep_keys import sha

Command = list[str]


def words(text: str) -> list[Command]:
    """Semicolons separate commands, and blanks words. In a word, ~ is a blank and ^ a line end."""
    spelled = str.maketrans("~^", " \n")
    return [[word.translate(spelled) for word in each.split()] for each in text.split(";")]


@dataclasses.dataclass(frozen=True)
class Crowd:
    """`count` things, each made by `make` with its number for {i}."""

    count: int
    make: str
    needed_by: str = ""  # the probes whose work or reply is about all of them
    has_clients: bool = False  # each has its own connection
    waits: bool = False  # the last command gets no reply
    then: str = ""  # runs for each after all are made


def library(name: str) -> str:
    return f"#!lua~name={name}^redis.register_function('{name}',function()~return~1~end)"


ALL_CLIENTS = "CLIENT LIST TYPE|CLIENT KILL USER"
CROWDS = {
    "clients": Crowd(5000, "CLIENT SETNAME c{i}", ALL_CLIENTS, has_clients=True),
    "blocked clients": Crowd(5000, "BLPOP q{i} 0", ALL_CLIENTS, has_clients=True, waits=True),
    "subscribers": Crowd(5000, "SUBSCRIBE c{i}", ALL_CLIENTS + "|PUBSUB CHANNELS", True),
    "pattern subscribers": Crowd(2000, "PSUBSCRIBE c{i}*", ALL_CLIENTS + "|PUBSUB NUMPAT", True),
    "watching clients": Crowd(5000, "WATCH w{i}", ALL_CLIENTS, has_clients=True),
    "tracking clients": Crowd(5000, "HELLO 3; CLIENT TRACKING ON; GET t{i}", ALL_CLIENTS, True),
    "users": Crowd(5000, "ACL SETUSER u{i} on >secret{i} +get"),
    "scripts": Crowd(5000, "SCRIPT LOAD return~{i}"),
    "libraries": Crowd(1000, "FUNCTION LOAD " + library("l{i}"), "FUNCTION LIST"),
    "keys": Crowd(300_000, "SET k{i} v", "KEYS"),
    "keys with a TTL": Crowd(300_000, "SET k{i} v EX 86400", "KEYS"),
    "keys of another database": Crowd(300_000, "SELECT 1; SET k{i} v"),
    "removed keys": Crowd(300_000, "SET k{i} v", then="DEL k{i}"),
    "consumers": Crowd(10_000, "XGROUP CREATECONSUMER x g c{i}"),
    "groups": Crowd(10_000, "XGROUP CREATE x g{i} 0"),
}

SCRIPT = "return~redis.call('GET',KEYS[1])"
USUAL_DATA = (
    "MSET a 1 b 2; XADD x 1-1 f v; XGROUP CREATE x g 0; XREADGROUP GROUP g c STREAMS x >;"
    f"SCRIPT LOAD {SCRIPT}; FUNCTION LOAD {library('probe')};"
    "ACL SETUSER probe on >secret +@all allkeys; ACL SETUSER absent on"
)

# {id} is the CLIENT ID of another connection. Each leaves the server as it was.
PROBES = [
    "GET a",
    "SET a 1",
    "SET n 1 EX 100; DEL n",
    "RPUSH l 1; BLPOP l 1",
    "WATCH a; MULTI; SET a 1; EXEC",
    "PUBLISH news 1",
    "DBSIZE",
    "RANDOMKEY",
    "SCAN 0",
    "KEYS a*",
    "SELECT 2; SET n 1; FLUSHDB; SELECT 0",
    "SELECT 2; SET n 1; SCAN 0; RANDOMKEY; DEL n; SELECT 0",
    "SWAPDB 2 3",
    "XADD x MAXLEN 5 * f v",
    "XPENDING x g",
    "XINFO STREAM x",
    "XREADGROUP GROUP g c STREAMS x 0",
    f"EVALSHA {sha(SCRIPT.replace('~', ' '))} 1 a",
    f"SCRIPT LOAD {SCRIPT}",
    "FCALL probe 0",
    f"FUNCTION LOAD REPLACE {library('probe')}",
    "FUNCTION LIST LIBRARYNAME probe",
    "FUNCTION STATS",
    "INFO",
    "INFO keyspace",
    "MEMORY STATS",
    "CONFIG GET maxmemory",
    "CONFIG SET slowlog-max-len 128",
    "SLOWLOG LEN",
    "CLIENT INFO",
    "CLIENT LIST ID {id}",
    "CLIENT LIST TYPE replica",
    "CLIENT KILL ID 999999999",
    "CLIENT KILL USER absent",
    "CLIENT UNBLOCK {id}",
    "CLIENT TRACKING ON REDIRECT {id}; CLIENT TRACKING OFF",
    "PUBSUB NUMSUB news",
    "PUBSUB NUMPAT",
    "PUBSUB CHANNELS news",
    "AUTH probe secret; AUTH default any",
    "ACL GETUSER probe",
    "ACL SETUSER other on; ACL DELUSER other",
]
