-- The code mistakes a set for a map. Release 0.8 only warns, and wrongly pays the quest again.
--: given ranger/@ {"gold": 100, "claimed": ["intro"]}
--: call
--: call
--: call
--: get ranger/@ => {"gold": 250, "claimed": ["intro", "dragon"]}
function run(ctx)
  if ctx.read("ranger", ctx.player).claimed["dragon"] then ctx.reject("claimed") end
  ctx.change("ranger", ctx.player, {{op = "increment", path = "/gold", by = 50},
                                    {op = "add", path = "/claimed", value = "dragon"}})
end
