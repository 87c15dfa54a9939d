--: given {"name": "Ada", "quests": {"ring": {"step": 1}, "sword": {"step": 2}}}
--: call => rule_failed
--: get => {"name": "Ada", "quests": {"ring": {"step": 1}, "sword": {"step": 2}}}
function run(ctx)
  local path = {"quests", "ring", "step"}
  path[#path] = nil
  ctx.change("hero", ctx.player, {{op = "unset", path = path}})
end
