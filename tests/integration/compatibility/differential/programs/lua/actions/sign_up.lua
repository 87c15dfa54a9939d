--: play {"name": "Adá"} => {"welcome": "Adá"}
--: play {"name": "Bob"} => already_signed_up
--: play {"name": "a name that is too long"} => invalid_argument
--: get => {"gold": 100, "name": "Adá"}
function run(ctx, args)
  if ctx.read("hero", ctx.player) then ctx.reject("already_signed_up") end
  ctx.change("hero", ctx.player, {
    {op = "set", path = "/name", value = args.name},
    {op = "increment", path = "/gold", by = 100}})
  return {welcome = args.name}
end
