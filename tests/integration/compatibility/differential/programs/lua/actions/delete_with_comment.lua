--: given {"gold": 1}
--: given pet/@ {"level": 1}
--: call
--: get pet/@ => not_found
function run(ctx)
  ctx.cancel("hero", ctx.player, "feed", "the pet has left")
  ctx.delete("pet", ctx.player, "released by its owner")
end
