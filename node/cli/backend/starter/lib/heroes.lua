-- A hero has its player's id, so `globalstate erase --player` removes it. Keep names and texts here, and store only
-- player ids in shared aggregates. An erased id cannot be used again; if players may return, let an account point to a
-- hero from ctx.create.
local heroes = {}

---Returns the caller's hero, which is empty before the first write.
---@param ctx Context
---@return HeroState
function heroes.own(ctx)
  return ctx.read("hero", ctx.player) or {}
end

return heroes
