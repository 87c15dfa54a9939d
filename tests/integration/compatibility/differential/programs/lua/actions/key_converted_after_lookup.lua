--: call => {"7": 3}
function run()
  local counts = {[7] = 2}
  local count = counts["7"]
  counts["7"] = count + 1
  if counts[7] then counts[7] = nil end
  return counts
end
