-- A loop with ipairs finds numbered slots.
--: given {"slots": {"1": "axe", "2": "bow"}}
--: call => [2, 2]
function run(ctx)
  local slots, counts = ctx.read("hero", ctx.player).slots, {0, 0}
  for _ in ipairs(slots) do counts[1] = counts[1] + 1 end
  for _ in ipairs(table.copy(slots)) do counts[2] = counts[2] + 1 end
  return counts
end
