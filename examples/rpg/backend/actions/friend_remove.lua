-- Removes a friend, or declines a request. Letters that have already arrived stay.
local heroes = require("heroes")

---@param ctx Context
---@param args FriendRemoveArgs
function run(ctx, args)
  local hero = heroes.lock(ctx)
  if not args.player:match("^pl_%x+$") then ctx.reject("no_such_player") end
  heroes.change(ctx, hero, {op = "remove", path = "/friends", value = args.player})
  ctx.change("mailbox", hero.id, {
    {op = "remove", path = "/friendRequests", value = args.player},
    {op = "unset", path = {"invitations", args.player}},
  })
end
