-- The calendar's timer records the winners, mails their prizes and starts the next season, all in one event.
local catalog = require("catalog")
local heroes = require("heroes")
local seasons = require("seasons")

function run(ctx, args)
  if seasons.current(ctx) ~= args.season then ctx.reject("not_the_current_season") end
  local id, winners = tostring(args.season), {}
  for rank, entry in ipairs(seasons.standings(ctx, args.season, {top = #catalog.prizes})) do
    winners[tostring(rank)] = entry.member
    local _, mailbox = heroes.find_recipient(ctx, entry.member)
    if mailbox then
      ctx.change("mailbox", mailbox, {{op = "set", path = {"prizes", id}, value = catalog.prizes[rank]}})
    end
  end
  ctx.change("season", id, {
    {op = "set", path = "/winners", value = winners},
    {op = "set", path = "/endedAt", value = ctx.now},
  })
  seasons.start(ctx, args.season + 1)
  return {winners = winners}
end
