--: given {"slots": {"1": "axe", "2": "bow"}}
--: call => [0, 0]
local function count(value)
  local total = 0
  for _ in ipairs(next(value) == 1 and value or {}) do total = total + 1 end
  return total
end

function run(ctx)
  local slots = ctx.read("hero", ctx.player).slots
  return {count(slots), count(table.copy(slots))}
end
