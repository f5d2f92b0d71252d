-- wrk's requests for the scenario `registry`. Arguments: the workload, a mark for this run, and how
-- many instances a health query must list. Each registration changes one of 1,000 instances.

local service = '"%s-%d","ID":"%s-%d","Address":"10.0.0.1","Port":80,"Meta":{"run":"%s-%d"}}'
local bodies = {
  agent = '{"Name":' .. service,
  catalog = '{"Node":"machine","Address":"10.0.0.1","Service":{"Service":' .. service .. '}',
}
local workload, mark, instances, query, known_good, only_thread
local sent = 0
wrong = 0

function setup(thread)
  only_thread = thread
end

function init(arguments)
  workload, mark, instances = arguments[1], arguments[2], tonumber(arguments[3])
  query = wrk.format("GET")
end

function request()
  if workload == "health" then return query end
  sent = sent + 1
  local body = bodies[workload]:format(workload, sent % 100, workload, sent % 1000, mark, sent)
  return wrk.format("PUT", nil, nil, body)
end

local function is_right(body)
  if workload == "health" then return select(2, body:gsub('"ID":"queried%-', "")) == instances end
  return body:match("^%S*") == (workload == "catalog" and "true" or "")
end

function response(status, _, body)
  if status == 200 and (body == known_good or is_right(body)) then
    known_good = body
  else
    wrong = wrong + 1
  end
end

function done()
  print("wrong replies: " .. only_thread:get("wrong"))
end
