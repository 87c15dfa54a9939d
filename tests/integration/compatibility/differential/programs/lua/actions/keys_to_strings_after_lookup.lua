--: call {"item": "7"} => {"7": 2, "9": 1}
function run(ctx, args)
  local counts = {[7] = 2, [9] = 1}
  if not (counts[args.item] or counts[tonumber(args.item)]) then ctx.reject("no_such_item") end
  for item, count in pairs(counts) do
    counts[tostring(item)] = count
    counts[item] = nil
  end
  return counts
end
