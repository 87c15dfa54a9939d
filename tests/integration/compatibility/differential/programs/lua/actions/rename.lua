--: call {"name": "  ada  the great "} => {"name": "Ada The Great", "letters": 13, "code": "013", "number": 12}
--: call {"name": "<b>"} => bad_name
function run(ctx, args)
  if args.name:find("[<>]") then ctx.reject("bad_name") end
  local words = {}
  for word in args.name:gmatch("%S+") do words[#words + 1] = word:gsub("^%l", string.upper) end
  local name = table.concat(words, " ")
  return {name = name, letters = utf8.len(name), code = ("%03d"):format(#name), number = tonumber("12")}
end
