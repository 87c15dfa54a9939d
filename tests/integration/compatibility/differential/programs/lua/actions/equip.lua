--: given {"slots": {"1": "axe"}}
--: call {"slot": 2, "item": "bow"} => null
--: call {"slot": 1, "item": "club"} => "axe"
--: get => {"slots": {"1": "club", "2": "bow"}}
local heroes = require("heroes")

function run(ctx, args)
  local key = tostring(args.slot)
  local slots = table.copy(heroes.read(ctx).slots)
  local former = slots[key]
  slots[key] = args.item
  heroes.set(ctx, "/slots", slots)
  return former
end
