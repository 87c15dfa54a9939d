--: call {"party": [{"n": "a", "hp": 2}, {"n": "b", "hp": 9}, {"n": "c", "hp": 2}]} => "b,a,c"
function run(_, args)
  local party, names = table.copy(args.party), {}
  table.sort(party, function(first, second) return first.hp > second.hp end)
  for index, member in ipairs(party) do names[index] = member.n end
  return table.concat(names, ",")
end
