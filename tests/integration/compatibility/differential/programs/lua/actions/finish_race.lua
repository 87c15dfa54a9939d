--: given {"name": "Ada"}
--: call {"points": 50}
--: call {"points": 70}
--: get => {"name": "Ada", "best": 70, "gold": 10, "tags": ["racer"], "mail": [70]}
function run(ctx, args)
  ctx.change("hero", ctx.player, {
    {op = "max", path = "/best", by = args.points},
    {op = "increment", path = "/gold", by = 10, once = "first race"},
    {op = "add", path = "/tags", value = "racer"},
    {op = "append", path = "/mail", value = args.points, keep = 1}})
end
