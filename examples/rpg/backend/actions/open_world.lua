-- An operator starts the first season. Further calls change nothing.
local seasons = require("seasons")

---@param ctx Context
function run(ctx)
  if not ctx.read("calendar", "world") then seasons.start(ctx, 1) end
end
