-- The next deployment adds the timer's action.
--: given {"name": "Ada"}
--: call
function run(ctx)
  ctx.schedule("hero", ctx.player, "season", "end_season", {season = 1}, ctx.now + 30 * 86400000)
end
