--: given {"name": "Ada"}
--: call {"stat": "kills", "kind": "orc"}
--: call {"stat": "steps"}
--: get => {"name": "Ada", "stats": {"kills": {"orc": 1}, "steps": 1}}
function run(ctx, args)
  ctx.change("hero", ctx.player, {{op = "increment", path = {"stats", args.stat, args.kind}, by = 1}})
end
