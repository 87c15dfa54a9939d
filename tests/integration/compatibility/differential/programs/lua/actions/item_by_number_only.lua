--: given {"bag": {"2": 1, "axe": 1}}
--: call => ["unknown", "unknown", "bow"]
local ITEMS = {"sword", "bow"}

local function name_of(key)
  return type(key) == "number" and ITEMS[key] or "unknown"
end

function run(ctx)
  local names = {}
  for key in pairs(ctx.read("hero", ctx.player).bag) do names[#names + 1] = name_of(key) end
  names[#names + 1] = name_of(2)
  return names
end
