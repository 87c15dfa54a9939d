local heroes = {}

---Returns the caller's hero, which is empty before the first write.
---@param ctx Context
---@return HeroState
function heroes.own(ctx)
  return ctx.read("hero", ctx.player) or {}
end

return heroes
