--: given {"name": "Ada"}
--: call {"levels": [2, 1, 2]} => [1, 2]
function run(ctx, args)
  local counts = {}
  for _, level in ipairs(args.levels) do counts[level] = (counts[level] or 0) + 1 end
  ctx.change("hero", ctx.player, {{op = "set", path = "/counts", value = counts}})
  return counts
end
