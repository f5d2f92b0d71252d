-- wrk's requests for the scenario `interfaces`. The URL's path is the prefix of the keys.
-- Arguments: GET or PUT, the number of keys, the status of a right reply, a file with the text that
-- a right reply has, how many bytes precede that text, and a file with the fixed end of all values.
-- In Consul's JSON, the position counts from the start of the member "Value".

local method, keys, right_status, right_text, skipped, value_end, only_thread
local reads = {}
wrong = 0

local function content(path)
  local file = assert(io.open(path, "rb"))
  local text = file:read("*a")
  file:close()
  return text
end

local function path_of(key)
  return ("%skey:%012d"):format(wrk.path, key)
end

function setup(thread)
  only_thread = thread
end

function init(arguments)
  method, keys, right_status = arguments[1], tonumber(arguments[2]), tonumber(arguments[3])
  right_text, skipped = content(arguments[4]), tonumber(arguments[5])
  value_end = content(arguments[6])
  for key = 0, keys - 1 do reads[key] = wrk.format("GET", path_of(key)) end
  math.randomseed(os.time())
end

-- Each write has a new value, because Consul's API skips a write that changes nothing.
function request()
  local key = math.random(0, keys - 1)
  if method == "GET" then return reads[key] end
  local value = ("%012d"):format(math.random(0, 999999999999)) .. value_end
  return wrk.format("PUT", path_of(key), nil, value)
end

local function is_right(body)
  if method == "PUT" then return body:match("^%S*") == right_text end
  if body:byte(1) ~= ("["):byte() then return body:sub(skipped + 1) == right_text end
  local _, quote = body:find('"Value":"', 1, true)
  return quote and body:sub(quote + skipped + 1, quote + skipped + #right_text) == right_text
end

function response(status, _, body)
  if status ~= right_status or not is_right(body or "") then wrong = wrong + 1 end
end

function done()
  print("wrong replies: " .. only_thread:get("wrong"))
end
