--: given {"name": "Ada"}
--: call => {"isOwn": true, "isStray": true}
local heroes = require("heroes")

function run(ctx)
  local pet = ctx.create("pet", {kind = "cat", level = 1, tricks = json.list(), owner = ctx.player})
  local stray = ctx.create("pet", {kind = "dog"}, "stray-")
  heroes.set(ctx, "/pet", pet)
  return {isOwn = pet:sub(1, #ctx.player + 2) == ctx.player .. "::", isStray = stray:match("^stray%-") ~= nil}
end
