--: given {"bag": {"1": 5, "axe": 2}}
--: call => [5, "1", "axe"]
function run(ctx)
  local work, position = {}, 0
  for name, count in pairs(ctx.read("hero", ctx.player).bag) do
    position = position + 1
    work[name], work[position] = count, name
  end
  return {work["1"], work[1], work[2]}
end
