#include "frontend/consul/kv/scripts.h"

#include <string>
#include <string_view>

namespace kvorum::consul {

namespace {

// The most frequent write. It takes less time than defining the functions that follow it.
constexpr std::string_view kPlainPutLua = R"lua(
do
  local key, value = ARGV[1] .. 'kv/' .. ARGV[3], ARGV[4]
  local may = redis.acl_check_cmd
  if may('SET', key, '') and may('FETCH', key) and may('FETCHALL', '*') then
    local old = redis.call('FETCH', key)[2][1]
    if not old or old[2] == 'string' then
      if not old or old[4] >= 0 or old[5] ~= value then redis.call('SET', key, value) end
      return {{}}
    end
  end
end
)lua";

// An error does not roll a script back. So each script first plans its writes, and then makes them.
constexpr std::string_view kPlanningLua = R"lua(
local prefix = ARGV[1]
local folder = prefix .. 'kv/'
local steps, denial = {}, nil

local function deny(command, key)
  denial = 'NOPERM the user may not run ' .. command .. ' on ' .. key:gsub('%c', '?')
  error(denial)
end

local function need(...)
  if not redis.acl_check_cmd(...) then deny(...) end
end

local function read(...)
  need(...)
  return redis.call(...)
end

local function plan(...)
  need(...)
  steps[#steps + 1] = {...}
end

local function prepare(planner)
  local planned, why = pcall(planner)
  if not planned and not denial then error(why) end
  return planned
end

local function carry_out()
  for _, step in ipairs(steps) do
    redis.call(unpack(step))
    if step.after then step.after() end
  end
end

local function fields_of(row)
  local fields = {}
  if row and row[2] == 'string' then fields.value = row[5] end
  if row and row[2] == 'hash' then
    for _, field in ipairs(row[5]) do fields[field[1]] = field[2] end
  end
  return fields
end

local function fetch(key)
  return read('FETCH', key)[2][1]
end

-- Returns the record, and whether the session is alive.
local function find_session(id)
  local valid, record = pcall(cjson.decode, fields_of(fetch(prefix .. 'session/' .. id)).value)
  if not valid or type(record) ~= 'table' then return nil, false end
  return record, record.lease_ms == 0 or fetch(prefix .. 'lease/' .. id) ~= nil
end
)lua";

// The entries as the operations so far would leave them.
constexpr std::string_view kPlannedEntriesLua = R"lua(
local is_single = #ARGV == 7
local changed = {}  -- by name; false if deleted
local probes = {}

-- This SET changes nothing, but fails if the key or the value exceeds a limit of the store.
local function probe(key, value)
  need('SET', key, '')
  probes[#probes + 1] = {'SET', key, value, fetch(key) and 'NX' or 'XX'}
end

local function pattern_of(name)
  return ((folder .. name):gsub('[%*%?%[\\]', '\\%0'))
end

local function entry_of(row)
  local fields = fields_of(row)
  return {name = row[1]:sub(#folder + 1), type = row[2], modified = row[3], created = row[6],
          expires = row[4] >= 0, value = fields.value or '', flags = fields.flags or '0',
          lock_index = tonumber(fields.lock_index or 0) or 0, session = fields.session or ''}
end

local function is_entry(entry)
  return entry.type == 'string' or entry.type == 'hash'
end

local function find(name)
  if changed[name] ~= nil then return changed[name] end
  local row = read('FETCHALL', pattern_of(name), 'WITHCREATED')[2][1]
  if row then return entry_of(row) end
  -- FETCHALL passes over what the user may not read.
  if fetch(folder .. name) then deny('FETCHALL', folder .. name) end
end

local function find_tree(start)
  local tree = {}
  for name, entry in pairs(changed) do
    if entry and name:sub(1, #start) == start then tree[#tree + 1] = entry end
  end
  local is_sorted = #tree == 0
  for _, row in ipairs(read('FETCHALL', pattern_of(start) .. '*', 'WITHCREATED')[2]) do
    local entry = entry_of(row)
    if changed[entry.name] == nil then tree[#tree + 1] = entry end
  end
  if not is_sorted then table.sort(tree, function(a, b) return a.name < b.name end) end
  return tree
end

local function index_of(entry)
  if not entry then return '0' end
  if not entry.modified then return '(this transaction)' end
  return string.format('%.0f', entry.modified:match('%d+') + 1)
end

local function store(op, old, lock_index, session)
  if old and not old.expires and old.value == op.value and old.flags == op.flags and
      old.lock_index == lock_index and old.session == session then
    return old
  end
  local key = folder .. op.name
  local entry = {name = op.name, value = op.value, flags = op.flags, lock_index = lock_index,
                 session = session, type = 'string'}
  if op.flags == '0' and lock_index == 0 and session == '' then
    plan('SET', key, op.value)
  else
    -- A key that one script deletes and creates keeps the id of its creation.
    if old and (old.type ~= 'hash' or old.expires) then plan('DEL', key) end
    entry.type = 'hash'
    plan('HSET', key, 'value', op.value, 'flags', op.flags, 'lock_index', lock_index,
         'session', session)
  end
  if #steps > 1 then probe(key, op.value) end
  steps[#steps].after = function()
    local row = redis.call('FETCHALL', pattern_of(op.name), 'NOVALUES', 'WITHCREATED')[2][1]
    if row then entry.modified, entry.created = row[3], row[6] end
  end
  changed[op.name] = entry
  return entry
end

-- A name that stays in the set does no harm, so this needs no permission.
local function unlist(entry)
  local held = prefix .. 'held/' .. entry.session
  if entry.session ~= '' and redis.acl_check_cmd('SREM', held, entry.name) then
    plan('SREM', held, entry.name)
  end
end

local function remove(entry)
  if not entry then return end
  plan('DEL', folder .. entry.name)
  unlist(entry)
  changed[entry.name] = false
end
)lua";

// A verb returns nothing, or a message and whether the request itself is wrong.
constexpr std::string_view kVerbsLua = R"lua(
local verbs, results = {}, {}
local escapes = {['"'] = '\\"', ['\\'] = '\\\\', ['\n'] = '\\n', ['\r'] = '\\r', ['\t'] = '\\t'}

local function quoted(text)
  return '"' .. text:gsub('[%c"\\]', escapes) .. '"'
end

local function about(op, message)
  return (message:gsub('@', function() return quoted(op.name) end))
end

local function show(entry, with_value)
  results[#results + 1] = {entry, with_value and entry.value or ''}
end

-- As in Consul, this keeps the lock but resets its index.
function verbs.set(op, old)
  show(store(op, old, 0, old and old.session or ''))
end

function verbs.cas(op, old)
  if index_of(old) ~= op.index then return about(op, 'failed to set key @, index is stale') end
  verbs.set(op, old)
end

-- A lapsed session holds its locks until it is ended, which starts their delay. An entry that was
-- restored from the history may name a session of which nothing is left.
local function is_held(entry)
  return entry and entry.session ~= '' and (fetch(prefix .. 'session/' .. entry.session) or
                                            fetch(prefix .. 'held/' .. entry.session))
end

function verbs.lock(op, old)
  if op.session == '' then return 'missing session', true end
  local _, is_alive = find_session(op.session)
  if not is_alive then return 'invalid session ' .. quoted(op.session), true end
  local lock_index = old and old.lock_index or 0
  if not old or old.session ~= op.session then
    if is_held(old) then return about(op, 'failed to lock key @, lock is already held') end
    lock_index = lock_index + 1
  end
  probe(prefix .. 'delay/' .. op.name, '')
  plan('SADD', prefix .. 'held/' .. op.session, op.name)
  show(store(op, old, lock_index, op.session))
end

function verbs.unlock(op, old)
  if op.session == '' then return 'missing session', true end
  if not old or old.session ~= op.session then
    return about(op, "failed to unlock key @, lock isn't held, or is held by another session")
  end
  show(store(op, old, old.lock_index, ''))
  unlist(old)
end

function verbs.get(op, old)
  if not old then return about(op, "key @ doesn't exist") end
  show(old, true)
end

verbs['get-or-empty'] = function(op, old)
  show(old or {name = op.name, value = '', flags = '0', lock_index = 0, session = ''}, true)
end

verbs['get-tree'] = function(op)
  for _, entry in ipairs(find_tree(op.name)) do
    if is_entry(entry) then show(entry, true) end
  end
end

verbs['check-index'] = function(op, old)
  if not old then return about(op, "failed to check index, key @ doesn't exist") end
  if index_of(old) == op.index then return show(old) end
  return about(op, 'failed index check for key @, current modify index ') .. index_of(old) ..
         ' != ' .. op.index
end

verbs['check-session'] = function(op, old)
  if not old then return about(op, "failed to check session, key @ doesn't exist") end
  if old.session == op.session then return show(old) end
  return about(op, 'failed session check for key @, current session ') .. quoted(old.session) ..
         ' != ' .. quoted(op.session)
end

verbs['check-not-exists'] = function(op, old)
  if old then return about(op, 'key @ exists') end
end

function verbs.delete(_, old)
  remove(old)
end

verbs['delete-cas'] = function(op, old)
  if not old or index_of(old) == op.index then return remove(old) end
  return about(op, 'failed to delete key @, index is stale')
end

verbs['delete-tree'] = function(op)
  -- Only a rule for the whole tree allows a name that nobody would choose.
  local any_key = folder .. op.name .. '\1\2\3'
  need('DEL', any_key)
  need('FETCH', any_key)
  -- DELALL is faster, but storage.max_bulk_rows could refuse it after other writes.
  local pattern = pattern_of(op.name) .. '*'
  if is_single and redis.acl_check_cmd('DELALL', pattern) then return plan('DELALL', pattern) end
  for _, entry in ipairs(find_tree(op.name)) do remove(entry) end
end
)lua";

constexpr std::string_view kTransactionLua = R"lua(
local errors = {}
local commands = {set = 'SET', cas = 'SET', lock = 'SET', unlock = 'SET', delete = 'DEL',
                  ['delete-cas'] = 'DEL', ['delete-tree'] = 'DEL'}

local function admit(op)
  if op.name == '' and op.verb ~= 'delete-tree' then return 'Must provide key', true end
  if commands[op.verb] == 'SET' then need('SET', folder .. op.name, '') end
  if commands[op.verb] == 'DEL' then need('DEL', folder .. op.name) end
  if op.verb == 'lock' and fetch(prefix .. 'delay/' .. op.name) then
    return about(op, 'failed to lock key @ due to lock delay')
  end
end

local function run(op)
  if not verbs[op.verb] then return 'unknown KV verb ' .. quoted(op.verb), true end
  local old = op.verb:sub(-5) ~= '-tree' and find(op.name)
  if old and not is_entry(old) then
    return about(op, 'key @ is a Redis ' .. old.type .. '; remove it with DEL'), true
  end
  return verbs[op.verb](op, old)
end

local function for_each_operation(action)
  for at = 2, #ARGV, 6 do
    local message, is_wrong = action({verb = ARGV[at], name = ARGV[at + 1], value = ARGV[at + 2],
        flags = ARGV[at + 3], index = ARGV[at + 4], session = ARGV[at + 5]})
    if message then errors[#errors + 1] = {(at - 2) / 6, message, is_wrong and 0 or 1} end
  end
  return #errors == 0
end

if not prepare(function() return for_each_operation(admit) and for_each_operation(run) end) then
  return redis.error_reply(denial)
end
if #errors > 0 then return {errors, {'0-0', {}}} end
for _, command in ipairs(probes) do redis.call(unpack(command)) end
carry_out()
for at, result in ipairs(results) do
  local entry = result[1]
  local fields = {{'value', result[2], -1}, {'flags', entry.flags, -1},
                  {'lock_index', tostring(entry.lock_index), -1}, {'session', entry.session, -1}}
  results[at] = {entry.name, 'hash', entry.modified or '0-0', -1, fields, entry.created or '0-0'}
end
return {errors, {'0-0', results}}
)lua";

constexpr std::string_view kCreateSessionLua = R"lua(
local function create()
  plan('SET', prefix .. 'session/' .. ARGV[2], ARGV[3])
  if ARGV[4] ~= '0' then plan('SET', prefix .. 'lease/' .. ARGV[2], ARGV[4], 'PX', ARGV[4]) end
end

if not prepare(create) then return redis.error_reply(denial) end
carry_out()
)lua";

constexpr std::string_view kEndSessionLua = R"lua(
local id = ARGV[2]

local function finish()
  local record, is_alive = find_session(id)
  if is_alive and ARGV[3] == 'if-lapsed' then return end
  record = record or {}
  local delay_ms = math.ceil(math.min(tonumber(record.delay_ms or 15000) or 0, 60000))
  local held = fetch(prefix .. 'held/' .. id)
  for _, name in ipairs(held and held[2] == 'set' and held[5] or {}) do
    local key = folder .. name
    if fields_of(fetch(key)).session == id then
      if delay_ms > 0 then plan('SET', prefix .. 'delay/' .. name, id, 'PX', delay_ms) end
      if record.Behavior == 'delete' then plan('DEL', key) else plan('HSET', key, 'session', '') end
    end
  end
  for _, kind in ipairs({'session/', 'lease/', 'held/'}) do plan('DEL', prefix .. kind .. id) end
end

if not prepare(finish) then return redis.error_reply(denial) end
carry_out()
)lua";

template <const std::string_view&... kPieces>
const client::Script& script_of() {
  static const std::string source = (std::string() += ... += kPieces);
  static const client::Script script(source);
  return script;
}

}  // namespace

const client::Script& kv_transaction_script() {
  return script_of<kPlanningLua, kPlannedEntriesLua, kVerbsLua, kTransactionLua>();
}

const client::Script& plain_put_script() {
  return script_of<kPlainPutLua, kPlanningLua, kPlannedEntriesLua, kVerbsLua, kTransactionLua>();
}

const client::Script& create_session_script() {
  return script_of<kPlanningLua, kCreateSessionLua>();
}

const client::Script& end_session_script() {
  return script_of<kPlanningLua, kEndSessionLua>();
}

}  // namespace kvorum::consul
