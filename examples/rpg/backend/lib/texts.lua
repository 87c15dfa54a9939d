-- Whatever a player writes for others is stored in that player's outbox, so that it is erased with the player. Shared
-- aggregates hold only references. Only read-only actions return texts, because an event would store its call's result.
local heroes = require("heroes")

local texts = {}

-- Returns a player's outbox and its id, which is the hero's. An erased player has an empty outbox without an id.
---@param ctx Context
---@return OutboxState, string?
function texts.of(ctx, player)
  local _, id = heroes.find(ctx, player)
  local outbox = id and ctx.read("outbox", id)
  return outbox or {player = player}, outbox and id
end

---@param ctx Context
function texts.letter(ctx, from, number)
  local outbox, id = texts.of(ctx, from)
  return ((outbox.letters or {})[ctx.player] or {})[number], id
end

return texts
