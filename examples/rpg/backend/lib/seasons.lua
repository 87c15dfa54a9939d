-- The calendar has a home, because it holds the timer. Players only read it, and write to `season/NUMBER`.
local durations = require("durations")

local seasons = {}

---@param ctx Context
function seasons.current(ctx)
  local calendar = ctx.read("calendar", "world")
  if not calendar then ctx.reject("world_not_open") end
  return calendar.season
end

---@param ctx Context
function seasons.start(ctx, number)
  local ends_at = ctx.now + durations.season
  ctx.change("calendar", "world", {{op = "set", path = "", value = {season = number, endsAt = ends_at}}})
  ctx.schedule("calendar", "world", "end", "season_end", {season = number}, ends_at)
end

---@param ctx Context
function seasons.standings(ctx, number, query)
  local season = ctx.read("season", tostring(number))
  return season and season.board and ctx.entries("season", tostring(number), "/board", query).entries or {}
end

return seasons
