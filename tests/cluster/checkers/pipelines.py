"""The load of pipelining clients. Each client plays episodes: a few dozen requests on fresh keys,
over three connections to any nodes. One thread writes to all three before it reads, so the
pipelines meet in the cluster. connection_order.py checks each episode, together with a read of its
keys after the load has ended."""

import collections
import itertools

from tests.clients.harness import ReplyError, encode, wait_until
from tests.cluster.checkers.connection_order import Request, check
from tests.cluster.checkers.linearizability import FAILED, UNKNOWN
from tests.cluster.checkers.worker import (
    NOTHING_WRITTEN,
    Connection,
    Lost,
    Worker,
    Workers,
    Wrong,
    ask,
)

DATABASE = 6
CONNECTIONS = 3
REGISTERS = "abc"
QUEUE = "q"
BURSTS = 6  # in an episode
BURST_REQUESTS_MAX = 8
EPISODES_ON_SAME_NODES = 20
EPISODES_READ_AT_ONCE = 200
BLOCK_SECONDS = 0.05
EVERYTHING = [*(("GET", key) for key in REGISTERS), ("LRANGE", QUEUE)]

# ARGV has the length of each command, followed by its words.
SCRIPT = """
local results, at = {}, 1
while at <= #ARGV do
  local last = at + tonumber(ARGV[at])
  results[#results + 1] = redis.call(unpack(ARGV, at + 1, last))
  at = last + 1
end
return results
"""


def commands_of(request, prefix):
    commands = [
        (name, prefix + key, *((0, -1) if name == "LRANGE" else value))
        for name, key, *value in request.steps
    ]
    keys = [command[1] for command in commands]
    if request.form == "MULTI":
        return [("MULTI",), *commands, ("EXEC",)]
    if request.form in ("EVAL", "EVAL_RO"):
        # A node routes a script by whether it has written before, so readers have their own.
        source = SCRIPT + ("-- reads" if request.reads_only() else "")
        words = (word for command in commands for word in (len(command), *command))
        return [(request.form, source, len(keys), *keys, *words)]
    if request.form == "MGET":
        return [("MGET", *keys)]
    if request.form == "BLPOP":
        return [("BLPOP", *keys, BLOCK_SECONDS)]
    return commands


def result_of(step, reply):
    name = step[0]
    if (name == "SET" and reply == "OK") or (name == "RPUSH" and isinstance(reply, int)):
        return None
    if name == "LRANGE" and isinstance(reply, list):
        return [element.decode() for element in reply]
    if name in ("GET", "LPOP") and isinstance(reply, bytes | None):
        return reply and reply.decode()
    raise Wrong(f"{step} was answered with {reply!r}")


def results_of(request, reply):
    """`reply` is that of the request's last command, and no error."""
    if request.form == "BLPOP":
        if reply is None:  # also the answer without a leader, so the list need not be empty
            return FAILED
        replies = reply[1:]
    else:
        replies = [reply] if request.form == "plain" else reply
    if not isinstance(replies, list) or len(replies) != len(request.steps):
        raise Wrong(f"{request} was answered with {reply!r}")
    return [result_of(step, each) for step, each in zip(request.steps, replies)]


class Plays:
    """The kinds of episodes. `episode` has `send` and `receive`."""

    def __init__(self, chance, episode):
        self.chance = chance
        self.episode = episode
        self.values = map(str, itertools.count(1))

    def play(self):
        self.chance.choice([self.mixed, self.mixed, self.crossed, self.held_up])()
        for number in range(CONNECTIONS):
            self.episode.receive(number)

    def step(self, name, key=None):
        key = key or (self.chance.choice(REGISTERS) if name in ("GET", "SET") else QUEUE)
        return (name, key, next(self.values)) if name in ("SET", "RPUSH") else (name, key)

    def single(self, name, key=None):
        forms = {"GET": ["MGET", "EVAL_RO"], "LPOP": ["BLPOP"] * 4}.get(name, [])
        form = self.chance.choice([*["plain"] * 6, "MULTI", "EVAL", *forms])
        return Request([self.step(name, key)], form)

    def any_request(self):
        names = ["GET"] * 4 + ["SET"] * 4 + ["RPUSH", "RPUSH", "LPOP", "LRANGE"]
        what = self.chance.random()
        if what < 0.7:
            return self.single(self.chance.choice(names))
        if what < 0.8:
            return Request([("GET", key) for key in REGISTERS], "MGET")
        if what < 0.9:
            return Request(EVERYTHING, self.chance.choice(["MULTI", "EVAL", "EVAL_RO"]))
        steps = [self.step(name) for name in self.chance.sample(names, 3)]
        return Request(steps, self.chance.choice(["MULTI", "EVAL"]))

    def mixed(self):
        """A burst often finds the earlier requests of its connection partly answered."""
        for _ in range(BURSTS):
            count = self.chance.randint(1, BURST_REQUESTS_MAX)
            number = self.chance.randrange(CONNECTIONS)
            self.episode.send(number, [self.any_request() for _ in range(count)])
            if self.chance.random() < 0.4:
                self.episode.receive(number, self.chance.randint(1, count))

    def crossed(self):
        """Each connection writes its own key and reads the others' keys."""
        bursts = [
            [self.single("SET", own), *(self.single("GET", k) for k in REGISTERS if k != own)]
            for own in REGISTERS
        ]
        for number, burst in enumerate(bursts):
            self.episode.send(number, burst)

    def held_up(self):
        """A pop blocks, and another connection looks for the writes behind it before pushing."""
        pop = Request([self.step("LPOP")], "BLPOP")
        behind = [self.single("SET", "a"), self.single("GET", "b"), self.single("RPUSH")]
        self.episode.send(0, [self.single("SET", "c"), pop, *behind])
        self.episode.send(1, [self.single("SET", "b"), self.single("GET", "a")])
        self.episode.receive(1)
        self.episode.send(2, [self.single("GET", "a"), self.single("RPUSH")])


class Episode:
    """Sends requests and records what happens to them. Time is a counter of these events."""

    def __init__(self, worker, prefix):
        self.worker = worker
        self.prefix = prefix
        self.nodes = [each.node.name for each in worker.connections]
        self.history = [[] for _ in self.nodes]
        self.unanswered = [collections.deque() for _ in self.nodes]
        self.lost = {}  # errors by connection
        self.time = itertools.count()

    def send(self, number, requests):
        if number in self.lost:
            return
        output = []
        for request in requests:
            request.invoked = next(self.time)
            commands = commands_of(request, self.prefix)
            self.history[number].append(request)
            self.unanswered[number].append((request, len(commands)))
            output += [encode(*command) for command in commands]
        try:
            self.worker.connections[number].client.send_raw(b"".join(output))
        except OSError as error:
            self.lost[number] = error

    def receive(self, number, count=None):
        """Waits for the answers to `count` requests, by default to all."""
        client, unanswered = self.worker.connections[number].client, self.unanswered[number]
        for _ in range(count or len(unanswered)):
            if number in self.lost:
                return
            request, commands = unanswered.popleft()
            try:
                replies = [client.reply() for _ in range(commands)]
            except OSError as error:
                self.lost[number] = error
                return
            request.returned = next(self.time)
            request.results = self.worker.outcome(number, request, replies[-1])

    def judge(self, last_reply):
        last = Request(EVERYTHING, "MULTI", invoked=next(self.time), returned=next(self.time))
        last.results = results_of(last, last_reply)
        check([*self.history, [last]], f"the keys {self.prefix}* on the nodes {self.nodes}")


class Pipeliner(Worker):
    database = DATABASE

    def __init__(self, load, number):
        super().__init__(load, number)
        self.policy = ("LINEARIZABLE", "LEASE")[number % 2]
        self.connections = []
        self.episodes = []

    def connect(self):
        for node in self.chance.choices(self.load.nodes(), k=CONNECTIONS):
            self.connection = Connection(node, self.policy, self.database)
            self.connections.append(self.connection)
        self.steps_here = 0

    def leave(self):
        while self.connections:
            self.connections.pop().close()
        super().leave()

    def step(self):
        if self.steps_here == EPISODES_ON_SAME_NODES:
            self.leave()
            self.connect()
        episode = Episode(self, f"pipeline:{self.load.seed}:{self.number}:{len(self.episodes)}:")
        self.episodes.append(episode)
        self.counts["pipelined episodes"] += 1
        Plays(self.chance, episode).play()
        if episode.lost:
            raise Lost(str(episode.lost))

    def outcome(self, number, request, reply):
        if not isinstance(reply, ReplyError):
            self.done(not request.reads_only())
            if request.form == "BLPOP" and reply:
                self.counts["pipelined BLPOPs served"] += 1
            return results_of(request, reply)
        self.connection = self.connections[number]  # `refused` names its node
        if self.refused(reply):
            return FAILED
        # Scripts and transactions may go through the log although they only read.
        if request.reads_only() and request.form in ("plain", "MGET"):
            raise Wrong(f"the read {request.steps} was answered with {reply}")
        return UNKNOWN


class Pipelines(Workers):
    """The cluster must be able to elect a leader when the load ends."""

    def __init__(self, cluster, seed=None, clients=2):
        super().__init__(cluster, seed)
        self.start(*(Pipeliner(self, number) for number in range(clients)))

    def judge(self):
        episodes = [episode for worker in self.workers for episode in worker.episodes]
        for first in range(0, len(episodes), EPISODES_READ_AT_ONCE):
            part = episodes[first : first + EPISODES_READ_AT_ONCE]
            reads = [commands_of(Request(EVERYTHING, "MULTI"), each.prefix) for each in part]
            replies, stride = self.insist(*itertools.chain(*reads)), len(reads[0])
            for episode, reply in zip(part, replies[stride - 1 :: stride]):
                episode.judge(reply)
            self.insist(("DEL", *(each.prefix + key for each in part for _, key in EVERYTHING)))

    def insist(self, *commands):
        """Repeats commands that an election has interrupted."""

        def replies():
            try:
                return ask(self.cluster.wait_leader(), DATABASE, *commands)
            except ReplyError as error:
                if not str(error).startswith((*NOTHING_WRITTEN, "UNCERTAIN")):
                    raise
                return None

        return wait_until(replies, "the leader answers")
