--: given {"slots": {"1": "axe"}}
--: call => "map"
function run(ctx)
  return type(next(ctx.read("hero", ctx.player).slots)) == "number" and "list" or "map"
end
