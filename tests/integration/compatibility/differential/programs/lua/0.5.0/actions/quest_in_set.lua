-- The code mistakes a set for a map. The resulting error keeps the quest from being paid twice.
--: given ranger/@ {"gold": 100, "claimed": ["intro"]}
--: call
--: call => rule_failed
--: call => rule_failed
--: get ranger/@ => {"gold": 150, "claimed": ["intro", "dragon"]}
function run(ctx)
  if ctx.read("ranger", ctx.player).claimed["dragon"] then ctx.reject("claimed") end
  ctx.change("ranger", ctx.player, {{op = "increment", path = "/gold", by = 50},
                                    {op = "add", path = "/claimed", value = "dragon"}})
end
