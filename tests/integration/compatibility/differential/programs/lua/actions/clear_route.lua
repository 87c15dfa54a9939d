--: given miner/@ {"route": ["a"], "gold": 1}
--: call
function run(ctx)
  ctx.change("miner", ctx.player, {{op = "set", path = "/route", value = {}}})
end
