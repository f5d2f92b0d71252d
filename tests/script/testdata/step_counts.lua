local long, kept, seen = ('Abc def 12 '):rep(100), {}, ''
local function list(n) local t = {} for i = 1, n do t[i] = i end return t end
local function see(...)
  for i = 1, select('#', ...) do seen = redis.sha1hex(seen .. tostring((select(i, ...)))) end
end
local function sample(n) SAMPLE end
for n = 1, 101 do see(sample(n)) end
see({}, collectgarbage('count'))
return redis.status_reply(seen:sub(1, 8))
