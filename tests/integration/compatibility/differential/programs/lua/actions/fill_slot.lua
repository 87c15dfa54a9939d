--: given miner/@ {"slots": {"1": "axe"}}
--: call {"slot": 2} => {"first": "axe", "used": 2}
--: get miner/@ => {"slots": {"1": "axe", "2": "lamp"}}
function run(ctx, args)
  local miner = ctx.read("miner", ctx.player)
  local slots = table.copy(miner.slots)
  slots[args.slot] = "lamp"
  ctx.change("miner", ctx.player, {{op = "set", path = "/slots", value = slots}})
  return {first = miner.slots[1], used = #slots}
end
