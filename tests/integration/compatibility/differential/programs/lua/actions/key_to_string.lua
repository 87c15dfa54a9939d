--: call => 2
function run()
  local counts = {[7] = 2}
  counts["7"] = counts[7]
  counts[7] = nil
  return counts["7"]
end
