--: given {"deck": [1], "name": "Ada"}
--: call
--: get => {"name": "Ada", "deck": []}
function run(ctx)
  ctx.change("hero", ctx.player, {{op = "set", path = "/deck", value = json.list()}})
end
