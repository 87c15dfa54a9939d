--: given {"mail": ["a", "b"]}
--: call => 2
function run(ctx)
  local path = {"mail", "last"}
  path[#path] = nil
  return #ctx.entries("hero", ctx.player, path).entries
end
