-- Returns the last ten lines of the guild's chat, except those of erased players.
local guilds = require("guilds")
local heroes = require("heroes")
local texts = require("texts")

---@param ctx Context
---@return GuildChatResult
function run(ctx)
  local chat, lines = guilds.authorize(ctx, heroes.get(ctx, ctx.player), guilds.MEMBER).chat or {}, json.list()
  for position = math.max(1, #chat - 9), #chat do
    local line = chat[position]
    for _, said in ipairs(texts.of(ctx, line.from).chat or {}) do
      if said.at == line.at then table.insert(lines, {from = line.from, text = said.text}) end
    end
  end
  return {lines = lines}
end
