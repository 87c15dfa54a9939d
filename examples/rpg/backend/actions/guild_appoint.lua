-- The leader makes another member an officer, an ordinary member, or the new leader.
local guilds = require("guilds")
local heroes = require("heroes")

---@param ctx Context
---@param args GuildAppointArgs
function run(ctx, args)
  local hero = heroes.lock(ctx)
  local guild = guilds.authorize(ctx, hero, guilds.LEADER)
  if args.player == ctx.player then ctx.reject("that_is_you") end
  if guilds.rank(guild, args.player) == guilds.STRANGER then ctx.reject("not_a_member") end
  local appointments = {
    member = {op = "remove", path = "/officers", value = args.player},
    officer = {op = "add", path = "/officers", value = args.player},
    leader = {op = "set", path = "/leader", value = args.player},
  }
  if not appointments[args.role] then ctx.reject("no_such_role") end
  guilds.change(ctx, hero.guild, guild, {appointments[args.role]})
end
