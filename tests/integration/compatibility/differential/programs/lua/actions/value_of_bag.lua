--: given miner/@ {"bag": {"101": 2, "205": 1}}
--: call => 17
local PRICES = {[101] = 5, [205] = 7}

function run(ctx)
  local total = 0
  for item, count in pairs(ctx.read("miner", ctx.player).bag) do total = total + PRICES[item] * count end
  return total
end
