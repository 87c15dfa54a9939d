--: call => 2
function run()
  local parties, copy = {{}, {}}, {}
  parties["1"] = parties["1"] or {}
  for id, party in pairs(parties) do copy[id] = party end
  local count = 0
  for _ in ipairs(copy) do count = count + 1 end
  return count
end
