--: given miner/@ {"gold": 1}
--: call {"receipt": "r-1"} => false
--: call {"receipt": "r-1"} => already_redeemed
--: call {"receipt": 2} => true
--: get miner/@ => {"gold": 1001}
function run(ctx, args)
  local is_regular = ctx.used("miner", ctx.player, "r-1")
  local ops = {{op = "increment", path = "/gold", by = 500}}
  if not ctx.change("miner", ctx.player, ops, {once = args.receipt}) then ctx.reject("already_redeemed") end
  return is_regular
end
