-- In a copy, the position 1 and the name "1" are one key.
--: given {"bag": {"1": 5, "axe": 2}}
--: call => ["1", "1", "axe"]
function run(ctx)
  local bag = ctx.read("hero", ctx.player).bag
  local work, position = table.copy(bag), 0
  for name in pairs(bag) do
    position = position + 1
    work[position] = name
  end
  return {work["1"], work[1], work[2]}
end
