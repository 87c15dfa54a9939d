--: given {"loot": {"gold": 5}}
--: call => "map"
function run(ctx)
  return type(next(table.copy(ctx.read("hero", ctx.player).loot))) == "number" and "list" or "map"
end
