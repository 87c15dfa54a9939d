--: call {"item": "sword"} => {"price": 10, "attack": 3, "common": ["sword", "bow"]}
--: call {"item": "bow"} => {"price": 12, "attack": 0, "common": ["sword", "bow"]}
--: call {"item": "spoon"} => no_such_item
function run(ctx, args)
  local item, common = ctx.data("items")[args.item] or ctx.reject("no_such_item"), {}
  for index, row in ipairs(ctx.data("items", "rarity", "common")) do common[index] = row.id end
  return {price = item.price, attack = (item.stats or {}).attack or 0, common = common}
end
