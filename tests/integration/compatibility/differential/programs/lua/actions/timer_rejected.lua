-- A rejection removes the timer.
--: given {"gold": 1}
--: call
--: wait
--: get => {"gold": 1}
function run(ctx)
  if ctx.actor == "gs.timer" then ctx.reject("too_late") end
  ctx.schedule("hero", ctx.player, "offer", "timer_rejected", {}, 0)
end
