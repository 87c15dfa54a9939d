-- A player whose energy is full still gets the gold.
--: given ranger/@ {"gold": 100, "energy": 10}
--: call
--: call => claimed
--: get ranger/@ => {"gold": 150, "energy": 10}
function run(ctx)
  local ranger = ctx.read("ranger", ctx.player)
  local reward = {{op = "increment", path = "/gold", by = 50}, {op = "increment", path = "/energy", by = 5}}
  if not ctx.change("ranger", ctx.player, reward, {once = "day-1"}) then ctx.reject("claimed") end
  if ranger.energy + 5 > 10 then ctx.change("ranger", ctx.player, {{op = "set", path = "/energy", value = 10}}) end
end
