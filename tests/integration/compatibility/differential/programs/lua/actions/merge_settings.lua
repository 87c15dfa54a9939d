--: given {"settings": {"sound": {"music": 5, "voice": 3}, "language": "en"}}
--: call {"sound": {"music": 0}} => {"sound": {"music": 0, "voice": 3}, "language": "en"}
local heroes = require("heroes")

local function merge(target, source)
  for key, value in pairs(source) do
    if type(value) == "table" and type(target[key]) == "table" then merge(target[key], value)
    else target[key] = value end
  end
  return target
end

function run(ctx, args)
  local settings = merge(table.copy(heroes.read(ctx).settings), args)
  heroes.set(ctx, "/settings", settings)
  return settings
end
