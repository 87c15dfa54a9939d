--: call {"levels": [3, 1]} => {"cost": 8.0, "highest": 3, "second": 1, "moved": [3, 3, 1], "letter": 233}
function run(_, args)
  local levels = table.copy(args.levels)
  print("levels", #levels)
  return {cost = 2 ^ levels[1], highest = math.max(table.unpack(levels)), second = select(2, table.unpack(levels)),
          moved = table.move(levels, 1, 2, 2), letter = utf8.codepoint("é")}
end
