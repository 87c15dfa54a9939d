--: given {"gold": 1}
--: call => no_gold
function run(ctx)
  if ctx.read("hero", ctx.player).gold < 5 then ctx.reject("no_gold", "You need 5 gold") end
end
