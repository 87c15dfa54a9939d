--: call => "axe,empty,bow"
function run()
  local slots = {["1"] = "axe", ["3"] = "bow"}
  for i = 1, 3 do slots[i] = slots[i] or "empty" end
  return table.concat(slots, ",")
end
