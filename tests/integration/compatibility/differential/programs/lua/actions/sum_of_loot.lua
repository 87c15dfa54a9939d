-- The state supplies the key "7", and the constant supplies the key 7.
--: given ranger/@ {"chest": {"7": 2}}
--: call
--: get ranger/@ => {"chest": {"7": 2}, "bag": {"7": 3, "8": 1}}
function run(ctx)
  local total, ops = {}, {}
  for item, count in pairs(ctx.read("ranger", ctx.player).chest) do total[item] = (total[item] or 0) + count end
  for _, item in ipairs({7, 8}) do total[item] = (total[item] or 0) + 1 end
  for item, count in pairs(total) do ops[#ops + 1] = {op = "increment", path = {"bag", item}, by = count} end
  ctx.change("ranger", ctx.player, ops)
end
