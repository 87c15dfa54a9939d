-- Letters carry goods between heroes. A letter with a `price` is a trade offer.
--
-- A mailbox has no home, so every region can deliver to it. A letter is stored at /letters/SENDER/NUMBER. It is written
-- under the lock of the sender's hero, never edited, and removed under the lock of the recipient's hero.
-- Its `text` is only ever the game's own. A player's words are in the sender's outbox (texts.lua).
local heroes = require("heroes")
local inventory = require("inventory")
local sets = require("sets")

local mail = {}

---@param ctx Context
local function letters_from(ctx, mailbox_id, sender)
  local mailbox = assert(ctx.read("mailbox", mailbox_id))
  return mailbox.letters and mailbox.letters[sender] or {}
end

-- Returns a player's hero, the id of the mailbox, and the caller's letters that are waiting in it; or nil.
---@param ctx Context
function mail.address(ctx, player)
  local hero, id = heroes.find_recipient(ctx, player)
  return hero and {hero = hero, id = id, waiting = letters_from(ctx, id, ctx.player)}
end

-- Like address, but the player must have added the caller as a friend. Strangers therefore cannot fill a mailbox.
---@param ctx Context
function mail.friend_address(ctx, player)
  if player == ctx.player then ctx.reject("that_is_you") end
  local address = mail.address(ctx, player)
  if not address or not sets.has(address.hero.friends, ctx.player) then ctx.reject("not_a_friend") end
  return address
end

---@param ctx Context
local function deliver(ctx, hero, address, letter)
  local number = (hero.lastLetter or 0) + 1
  -- A player who was erased and has signed up again starts at 1, but earlier letters may still be waiting.
  while address.waiting[number] do number = number + 1 end
  heroes.set(ctx, hero, "lastLetter", number)
  ctx.change("mailbox", address.id, {{op = "set", path = {"letters", ctx.player, number}, value = letter}})
  return number
end

-- Moves the letter's goods from the hero into a friend's mailbox. Returns the letter's number.
---@param ctx Context
function mail.send(ctx, hero, to, letter)
  if (letter.stack == nil) ~= (letter.count == nil) then ctx.reject("stack_needs_count") end
  local address = mail.friend_address(ctx, to)
  -- The reply to an offer is always delivered, so unclaimed replies count against the seller.
  local replies = letter.price and #letters_from(ctx, hero.id, to) or 0
  if #address.waiting + replies >= ctx.data("settings").max_letters.value then ctx.reject("too_many_letters") end
  inventory.take(ctx, hero, letter)
  return deliver(ctx, hero, address, letter)
end

-- Sends the payment for an offer, or its goods, to the seller. If the seller was erased, the goods are discarded.
---@param ctx Context
function mail.reply(ctx, hero, address, text, goods)
  local letter = {text = text, gold = goods.gold, stack = goods.stack, count = goods.count, item = goods.item}
  return address and deliver(ctx, hero, address, letter)
end

---@param ctx Context
function mail.remove(ctx, hero, from, number)
  ctx.change("mailbox", hero.id, {{op = "unset", path = {"letters", from, number}}})
end

-- Rejects the call if the mailbox has no such letter.
---@param ctx Context
function mail.find(ctx, mailbox_id, from, number)
  return letters_from(ctx, mailbox_id, from)[number] or ctx.reject("no_such_letter")
end

-- Removes a letter from the locked hero's mailbox, and returns it.
---@param ctx Context
function mail.take(ctx, hero, from, number)
  local letter = mail.find(ctx, hero.id, from, number)
  mail.remove(ctx, hero, from, number)
  return letter
end

return mail
