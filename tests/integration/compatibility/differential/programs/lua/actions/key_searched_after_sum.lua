--: call => true
function run()
  local counts = {["7"] = 2}
  counts[7] = counts[7] + 1
  for item, count in pairs(counts) do
    if item == "7" then return count > 0 end
  end
  return false
end
