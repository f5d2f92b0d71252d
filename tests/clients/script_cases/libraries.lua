-- For script_differential_test.py: calls library functions with random arguments, and returns a
-- line for each call. ARGV has the seed and the number of rounds.

math.randomseed(ARGV[1])
local random = math.random

local function pick(choices) return choices[random(#choices)] end

local function join(pieces, count_max)
  local text = ''
  for _ = 1, random(0, count_max) do text = text .. pick(pieces) end
  return text
end

local function show(value)
  if value ~= value then return 'nan' end
  if type(value) == 'number' then return string.format('%.17g', value) end
  if type(value) ~= 'table' then return tostring(value) end
  local fields = {}
  for key, each in pairs(value) do fields[#fields + 1] = show(key) .. '=' .. show(each) end
  table.sort(fields)
  return '{' .. table.concat(fields, ' ') .. '}'
end

local lines = {}
local function try(library, name, ...)
  local results = {pcall(library[name], ...)}
  lines[#lines + 1] = name .. show({...}) .. ' gives ' .. show(results)
  return results[2]
end

local BYTES = {'a', 'a', 'b', 'Z', '1', ' ', '(', ')', ']', '-', '^', '"', '\r', '\n', '\0', '\200'}
local PATTERNS = {
  'a', 'b', '.', '.', '%a', '%W', '%p', '%c', '%s', '%x', '%U', '%l', '%z', '%d', '[', ']', '[^',
  '[a-c]', '[%a-]', '[b-\200]', '^', '$', '*', '+', '-', '?', '(', ')', '()', '(.)', '(a*)', '.-',
  '%0', '%1', '%2', '%b()', '%b', '%f', '%f[%w]', '%', '\0',
}
local FIELDS = {
  'b', 'B', 'h', 'H', 'l', 'L', 'T', 'i', 'i3', 'I3', 'i33', 'f', 'd', 'c', 'c2', 's', 'x', '<',
  '>', '!', '!4', '!3', ' ', 'z',
}

-- Near a power of two. With larger numbers, Redis's results depend on the processor.
local function number() return pick({1, -1}) * 2 ^ random(0, 34) + pick({0, 0, -1, 1, 0.5, 0.1}) end

local function value(depth)
  if depth == 0 or random(2) == 1 then
    return pick({number(), number(), true, join(BYTES, 4), ('x'):rep(pick({31, 32, 255, 256}))})
  end
  local result = {}
  for _ = 1, pick({0, 1, 2, 3, 16}) do
    result[random(8) == 1 and pick({'a', 'b', 0, 7}) or #result + 1] = value(depth - 1)
  end
  return result
end

local collect = {}
function collect.gmatch(subject, pattern)
  local found = {}
  for first, second in subject:gmatch(pattern) do found[#found + 1] = {first, second} end
  return found
end

for _ = 1, ARGV[2] do
  local subject, pattern = join(BYTES, 9), join(PATTERNS, 4)
  local replacement = pick({'x', '%0%1', '%2', '%%', 5, {a = 1, b = true}})
  try(string, 'find', subject, pattern, random(-7, 7), random(9) == 1)
  try(string, 'match', subject, pattern)
  try(string, 'gsub', subject, pattern, replacement, pick({99, 99, 1, 0}))
  try(collect, 'gmatch', subject, pattern)

  local options = '%' .. join({'-', '0', '#', ' ', '+', '5', '.', '12'}, 3)
  try(string, 'format', options .. pick({'d', 'i', 'e', 'f', 'G', 's', '%', 'y', ''}), number())
  try(string, 'format', options .. pick({'c', 'o', 'u', 'x', 'X'}), random(0, 300))
  try(string, 'format', options .. pick({'s', 'q'}), subject:rep(pick({1, 20})))

  local fields = join(FIELDS, 4)
  local record = try(struct, 'pack', fields, number(), number(), number())
  try(struct, 'unpack', fields, record, pick({1, 1, 1, 2, 0}))
  try(struct, 'size', fields)

  local packed = try(cmsgpack, 'pack', value(2), number())
  try(cmsgpack, 'unpack', packed:sub(1, pick({-1, -1, -2})))
  try(cmsgpack, 'unpack_limit', cmsgpack.pack(1, number()), random(-1, 3), pick({0, 1, 99}))
  try(cjson, 'decode', try(cjson, 'encode', value(1)))

  try(bit, pick({'band', 'bor', 'bxor', 'lshift', 'rshift', 'arshift', 'rol'}), number(), number())
  try(math, pick({'floor', 'ceil', 'abs', 'fmod', 'modf', 'min', 'sqrt'}), number(), number())
end
return lines
