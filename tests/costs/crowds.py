"""Calls a command for each of many keys: from a pipeline, or in a loop of one script."""

from tests.costs import shapes, wire

# Makes the names as Shape.key and Shape.group do. A word that begins with the name of the first key
# or group gets that of the current one.
LOOP = """local noise, keys, key_bytes, groups = ARGV[1], ARGV[2] + 0, ARGV[3] + 0, ARGV[4] + 0
local function key(at)
  local start = at * 4001 % 900000
  return 'k' .. at .. ':' .. noise:sub(start + 1, start + key_bytes)
end
local first, words, ends = key(0), {unpack(ARGV, 5)}, {}
for at, word in ipairs(words) do
  if word:sub(1, #first) == first then ends[at] = word:sub(#first + 1) end
  if word == 'g0:' then ends[at] = false end
end
for turn = 0, math.max(keys, groups) - 1 do
  for at, rest in pairs(ends) do
    words[at] = rest and key(turn % keys) .. rest or 'g' .. turn .. ':'
  end
  local call = turn == 0 and redis.call or redis.pcall
  call(unpack(words))
end
return 1"""


def turns(call, words):
    """The call for each key and group. If it names one element, also for each element."""
    shape, first = call.shape, call.shape.key(0)
    keys = {at: word[len(first) :] for at, word in enumerate(words) if is_name(word, first)}
    groups = {at: base for base in (0, shape.groups) for at in places(words, shape.group(base))}
    names_one = call.width <= 2 and shape.groups == 1
    makers = [shape.field, shape.element, shape.new_value] if names_one else []
    elements = {at: make for make in makers for at in places(words, make(call.number(0)))}
    for turn in range(max(shape.keys, shape.groups) * (shape.elements if elements else 1)):
        words = list(words)
        for at, rest in keys.items():
            words[at] = shape.key(turn % shape.keys) + rest
        for at, base in groups.items():
            words[at] = shape.group(base + turn)
        for at, make in elements.items():
            words[at] = make(call.number(turn // shape.keys))
        yield words


def is_name(word, key):
    return isinstance(word, bytes) and word.startswith(key)


def places(words, wanted):
    return [at for at, word in enumerate(words) if word == wanted]


def run(stage, case):
    call, words = stage.request(case)
    shape, machines = stage.shape, stage.machines
    if case.wrapper == "script":
        sizes = shape.keys, shape.key_bytes, shape.groups
        batches = [[("EVAL", LOOP, 0, shapes.NAME_NOISE, *sizes, *words)]]
    else:
        batches = wire.batches(turns(call, words))
    sent = done = refused_batches = 0
    for batch in batches:
        key = shape.key(sent % shape.keys)
        sent += len(batch)
        before, counters = stage.fingerprint(key), stage.counters()
        replies = stage.exchange(wire.encode_all(batch))
        error = replies.refusal()
        # A later call may find that an earlier one has removed its key.
        is_judged = done == 0 or "NOSPACE" in str(error)
        if is_judged and stage.judge(case, error) and len(replies.errors()) == len(batch):
            stage.check_unchanged(error, before, counters, key)
            refused_batches += 1
        else:
            done += len(batch)
        if case.disk == "full":
            machines.check_disks()
        if refused_batches == 2:
            break
    if done:
        # Most of what the calls have added reaches the disk only now.
        machines.save()
        if case.disk == "full":
            machines.check_disks()
        stage.is_spent = True
        return f"{done} calls have left {machines.free_mib()} MiB free"
    return error
