-- An earlier call has stored {} for a list without elements.
--: given {"visited": {}, "name": "Ada"}
--: call => ["town", "cave"]
function run(ctx)
  local visited = table.copy(ctx.read("hero", ctx.player).visited)
  table.insert(visited, "town")
  visited[#visited + 1] = "cave"
  ctx.change("hero", ctx.player, {{op = "set", path = "/visited", value = visited}})
  return visited
end
