--: call {"wave": 2} => {"enemies": ["rat", "orc"], "waves": 2}
function run(ctx, args)
  local waves = ctx.data("waves")
  return {enemies = waves[args.wave].enemies, waves = #waves}
end
