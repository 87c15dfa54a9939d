-- The node protects the bag from a call without its argument.
--: given miner/@ {"bag": {"axe": 1}}
--: call => rule_failed
--: get miner/@ => {"bag": {"axe": 1}}
function run(ctx, args)
  ctx.change("miner", ctx.player, {{op = "unset", path = {"bag", args.item}}})
end
