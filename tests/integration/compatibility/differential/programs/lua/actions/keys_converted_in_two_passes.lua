--: call => {"7": 20, "9": 30}
function run()
  local counts = {[7] = 2, [9] = 3}
  for _, item in ipairs({"7", "9"}) do counts[item] = 10 * counts[item] end
  for item in pairs(counts) do
    if type(item) == "number" then counts[item] = nil end
  end
  return counts
end
