--: given {"mail": [{"gold": 3}, {"text": "hello"}, {"gold": 4}]}
--: call => 7
--: call => 0
--: get => {"gold": 7, "mail": [{"text": "hello"}]}
function run(ctx)
  local ops, total = {}, 0
  for _, entry in ipairs(ctx.entries("hero", ctx.player, {"mail"}, {last = 10}).entries) do
    if entry.value.gold then
      total = total + entry.value.gold
      ops[#ops + 1] = {op = "increment", path = "/gold", by = entry.value.gold}
      ops[#ops + 1] = {op = "delete", path = "/mail", id = entry.id}
    end
  end
  ctx.change("hero", ctx.player, ops)
  return total
end
