--: given {"name": "Ada"}
--: call {"key": "a", "days": 1}
--: call {"key": "b", "days": 1}
--: call {"key": "a", "days": 2}
--: call {"key": "b"}
--: call {"key": "unknown"}
function run(ctx, args)
  if not args.days then return ctx.cancel("hero", ctx.player, args.key) end
  ctx.schedule("hero", ctx.player, args.key, "finish_work", {field = args.key}, ctx.now + args.days * 86400000)
end
