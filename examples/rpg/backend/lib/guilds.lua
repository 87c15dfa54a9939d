-- A guild has no home, so its members can use it in every region during any outage. Concurrent changes merge, and a
-- removal from `members` or `officers` wins over a concurrent addition.
local sets = require("sets")

local guilds = {STRANGER = 0, MEMBER = 1, OFFICER = 2, LEADER = 3}

-- If the stored leader has left, an officer or else a member succeeds. The successor is derived from the merged
-- state, because one region can name a leader who is leaving in another.
function guilds.leader(guild)
  for _, candidates in ipairs({{guild.leader}, guild.officers or {}, guild.members or {}}) do
    for _, player in ipairs(candidates) do
      if sets.has(guild.members, player) then return player end
    end
  end
end

function guilds.rank(guild, player)
  if not sets.has(guild.members, player) then return guilds.STRANGER end
  if guilds.leader(guild) == player then return guilds.LEADER end
  return sets.has(guild.officers, player) and guilds.OFFICER or guilds.MEMBER
end

-- Returns the hero's guild, or nil. A kick does not change the hero, so `hero.guild` alone proves nothing.
---@param ctx Context
function guilds.of(ctx, hero)
  local guild = hero.guild and ctx.read("guild", hero.guild)
  return guild and sets.has(guild.members, hero.player) and guild or nil
end

-- Returns the hero's guild, or rejects the call unless the hero has at least this rank in it.
---@param ctx Context
function guilds.authorize(ctx, hero, rank)
  local guild = guilds.of(ctx, hero)
  if not guild then ctx.reject("not_in_a_guild") end
  if guilds.rank(guild, hero.player) < rank then ctx.reject("rank_too_low") end
  return guild
end

-- Also stores a successor, so that a new member or officer cannot displace it.
---@param ctx Context
function guilds.change(ctx, id, guild, ops)
  local leader = guilds.leader(guild)
  if leader ~= guild.leader then table.insert(ops, 1, {op = "set", path = "/leader", value = leader}) end
  ctx.change("guild", id, ops)
end

---@param ctx Context
function guilds.remove(ctx, id, guild, player)
  guilds.change(ctx, id, guild, {
    {op = "remove", path = "/members", value = player},
    {op = "remove", path = "/officers", value = player},
  })
end

return guilds
