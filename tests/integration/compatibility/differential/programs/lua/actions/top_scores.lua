--: given {"name": "arena"}
--: patch [{"op": "score", "path": "/board", "member": "ada", "to": 7}]
--: patch [{"op": "score", "path": "/board", "member": "bob", "to": 9}]
--: call => ["1. bob 9", "2. ada 7"]
function run(ctx)
  local lines = {}
  for _, entry in ipairs(ctx.entries("hero", ctx.player, "/board", {top = 3}).entries) do
    table.insert(lines, ("%d. %s %d"):format(entry.rank, entry.member, entry.score))
  end
  return lines
end
