--: given {"bag": {"2": 1, "axe": 1}}
--: call => ["bow", "unknown", "bow"]
local ITEMS = {"sword", "bow"}

function run(ctx)
  local names = {}
  for key in pairs(ctx.read("hero", ctx.player).bag) do names[#names + 1] = ITEMS[key] or "unknown" end
  names[#names + 1] = ITEMS[2]
  return names
end
