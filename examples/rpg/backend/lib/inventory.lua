-- Moves goods into and out of a locked hero. Goods have any of `gold`, `stack` with `count`, and a unique `item`.
local heroes = require("heroes")

local inventory = {}

---@param ctx Context
function inventory.check_room(ctx, hero)
  if #(hero.gear or {}) >= ctx.data("settings").max_gear.value then ctx.reject("gear_full") end
end

-- Returns the position of an item in the hero's gear.
---@param ctx Context
function inventory.check_owns(ctx, hero, item)
  for position, owned in ipairs(hero.gear or {}) do
    if owned == item then return position end
  end
  ctx.reject("not_your_item")
end

---@param ctx Context
local function add_gold(ctx, hero, amount)
  hero.gold = hero.gold + amount
  if hero.gold < 0 then ctx.reject("not_enough_gold") end
  heroes.change(ctx, hero, {op = "increment", path = "/gold", by = amount})
end

---@param ctx Context
local function add_to_stack(ctx, hero, stack, count)
  local left = (hero.stacks[stack] or (hero.bag or {})[stack] or 0) + count
  if left < 0 then ctx.reject("not_enough_in_bag") end
  hero.stacks[stack] = left
  -- An empty stack stays as 0. An `unset` would also remove what a rollback returns to the stack.
  heroes.change(ctx, hero, {op = "increment", path = {"bag", stack}, by = count})
end

---@param ctx Context
function inventory.give(ctx, hero, goods)
  if goods.gold then add_gold(ctx, hero, goods.gold) end
  if goods.stack then add_to_stack(ctx, hero, goods.stack, goods.count) end
  if goods.item then
    inventory.check_room(ctx, hero)
    hero.gear = table.copy(hero.gear or {})
    table.insert(hero.gear, goods.item)
    heroes.change(ctx, hero, {op = "add", path = "/gear", value = goods.item})
  end
end

-- Rejects the call unless the hero has the goods.
---@param ctx Context
function inventory.take(ctx, hero, goods)
  assert((goods.gold or 1) > 0 and (goods.count or 1) > 0, "declare a minimum for each amount in the action's args")
  if goods.gold then add_gold(ctx, hero, -goods.gold) end
  if goods.stack then add_to_stack(ctx, hero, goods.stack, -goods.count) end
  if goods.item then
    hero.gear = table.copy(hero.gear or {})
    table.remove(hero.gear, inventory.check_owns(ctx, hero, goods.item))
    heroes.change(ctx, hero, {op = "remove", path = "/gear", value = goods.item})
  end
end

-- Gives the hero a new unique item with random power, and returns its id. Call check_room before the first draw.
---@param ctx Context
function inventory.forge(ctx, hero, kind)
  local item = ctx.create("item", {kind = kind, power = ctx.data("items")[kind].power + ctx.random(5)})
  inventory.give(ctx, hero, {item = item})
  return item
end

return inventory
