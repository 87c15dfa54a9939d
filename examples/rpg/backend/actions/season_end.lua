-- The calendar's timer records the winners, mails their prizes and starts the next season, all in one event.
local heroes = require("heroes")
local seasons = require("seasons")

---@param ctx Context
---@param args SeasonEndArgs
---@return SeasonEndResult
function run(ctx, args)
  if seasons.current(ctx) ~= args.season then ctx.reject("not_the_current_season") end
  local id, prizes, winners = tostring(args.season), ctx.data("prizes"), json.map()
  for rank, entry in ipairs(seasons.standings(ctx, args.season, {top = #prizes})) do
    winners[rank] = entry.member
    local _, mailbox = heroes.find_recipient(ctx, entry.member)
    if mailbox then
      ctx.change("mailbox", mailbox, {{op = "set", path = {"prizes", args.season}, value = prizes[rank].gold}})
    end
  end
  ctx.change("season", id, {
    {op = "set", path = "/winners", value = winners},
    {op = "set", path = "/endedAt", value = ctx.now},
  })
  seasons.start(ctx, args.season + 1)
  return {winners = winners}
end
