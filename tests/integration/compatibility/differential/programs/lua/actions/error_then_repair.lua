-- A failed call writes nothing, and succeeds after support has repaired the state.
--: given {"gold": 1}
--: call => rule_failed
--: patch [{"op": "set", "path": "/guild", "value": {"bonus": 2}}]
--: call
--: get => {"gold": 13, "guild": {"bonus": 2}}
local heroes = require("heroes")

function run(ctx)
  local hero = heroes.read(ctx)
  heroes.add(ctx, "/gold", 10)
  heroes.add(ctx, "/gold", hero.guild.bonus)
end
