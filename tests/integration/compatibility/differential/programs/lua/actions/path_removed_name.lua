--: given {"name": "Ada", "quests": {"ring": {"step": 1}, "sword": {"step": 2}}}
--: call
--: get => {"name": "Ada", "quests": {"sword": {"step": 2}}}
function run(ctx)
  local path = {"quests", "ring", "step"}
  table.remove(path)
  ctx.change("hero", ctx.player, {{op = "unset", path = path}})
end
