local heroes = {}

function heroes.read(ctx, id)
  return ctx.read("hero", id or ctx.player) or ctx.reject("no_hero")
end

function heroes.set(ctx, path, value)
  ctx.change("hero", ctx.player, {{op = "set", path = path, value = value}})
end

function heroes.add(ctx, path, amount)
  ctx.change("hero", ctx.player, {{op = "increment", path = path, by = amount}})
end

return heroes
