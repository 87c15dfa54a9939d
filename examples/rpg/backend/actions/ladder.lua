-- Returns the top ten of a season, or the ranks of the caller and the caller's friends.
local heroes = require("heroes")
local seasons = require("seasons")

---@param ctx Context
---@param args LadderArgs
---@return LadderResult
function run(ctx, args)
  local season, query, rows = args.season or seasons.current(ctx), {top = 10}, {}
  if args.friends then
    query = {members = table.copy(heroes.get(ctx, ctx.player).friends or {})}
    table.insert(query.members, ctx.player)
  end
  for _, entry in ipairs(seasons.standings(ctx, season, query)) do
    local hero = heroes.find(ctx, entry.member)
    table.insert(rows, {rank = entry.rank, player = entry.member, name = hero and hero.name, score = entry.score})
  end
  table.sort(rows, function(a, b) return a.rank < b.rank end)
  return {season = season, rows = rows}
end
