-- Allows a player to send mail, offers and invitations to the caller, and asks that player to do the same.
local energy = require("energy")
local heroes = require("heroes")
local sets = require("sets")

---@param ctx Context
---@param args FriendAddArgs
---@return FriendAddResult
function run(ctx, args)
  if args.player == ctx.player then ctx.reject("that_is_you") end
  local hero = heroes.lock(ctx)
  local other, id, mailbox = heroes.find_recipient(ctx, args.player)
  if not other then ctx.reject("no_such_player") end
  if sets.has(hero.friends, args.player) then ctx.reject("already_a_friend") end
  if #(hero.friends or {}) >= ctx.data("settings").max_friends.value then ctx.reject("too_many_friends") end
  heroes.change(ctx, hero, {op = "add", path = "/friends", value = args.player})
  ctx.change("mailbox", hero.id, {{op = "remove", path = "/friendRequests", value = args.player}})
  if sets.has(other.friends, ctx.player) then return {mutual = true} end

  -- Energy limits the rate of requests. A request is only a notice, so a full list prevents no friendship.
  energy.spend(ctx, hero)
  if #(mailbox.friendRequests or {}) < ctx.data("settings").max_friend_requests.value then
    ctx.change("mailbox", id, {{op = "add", path = "/friendRequests", value = ctx.player}})
  end
  return {mutual = false}
end
