-- Finds and changes heroes. An action changes only its caller's hero, so that a hero's home stays with its player.
local heroes = {}

-- Returns the read-only hero of any player, and its id, which is also the id of the mailbox. Returns nil if the
-- player has not signed up or was erased.
---@param ctx Context
function heroes.find(ctx, player)
  local account = player:match("^pl_%x+$") and ctx.read("account", player)
  local hero = account and ctx.read("hero", account.hero)
  return hero, account and hero and account.hero
end

-- Like find, but also returns the mailbox. An operator erases the two separately, so it returns nil unless both exist.
---@param ctx Context
function heroes.find_recipient(ctx, player)
  local hero, id = heroes.find(ctx, player)
  local mailbox = hero and ctx.read("mailbox", id)
  if mailbox then return hero, id, mailbox end
end

-- Like find, but rejects the call if there is no hero.
---@param ctx Context
function heroes.get(ctx, player)
  local hero, id = heroes.find(ctx, player)
  if not hero then ctx.reject(player == ctx.player and "not_signed_up" or "no_such_player") end
  return hero, id
end

---@param ctx Context
function heroes.change(ctx, hero, op)
  ctx.change("hero", hero.id, {op})
end

---@param ctx Context
function heroes.set(ctx, hero, field, value)
  hero[field] = value
  heroes.change(ctx, hero, {op = "set", path = {field}, value = value})
end

-- Returns a working copy of the caller's hero, and makes the hero part of the event. The call then runs at the hero's
-- home, and sees everything that the player's earlier calls wrote to any aggregate, in any region.
-- The copy is shallow, so that its cost does not grow with the bag. `stacks` has the counts that this call has changed.
---@param ctx Context
function heroes.lock(ctx)
  local state, id = heroes.get(ctx, ctx.player)
  local hero = {id = id, stacks = {}}
  for field, value in pairs(state) do hero[field] = value end
  heroes.set(ctx, hero, "active", true) -- The value never changes, so undoing one call leaves the others certain.
  return hero
end

-- The names of heroes and guilds are shown to other players. They need not be unique.
---@param ctx Context
function heroes.check_name(ctx, name)
  if not name:match("^%a[%w ]*%w$") then ctx.reject("invalid_name") end
end

return heroes
