--: call => 2
function run()
  local counts = {["7"] = 2}
  return counts[7]
end
