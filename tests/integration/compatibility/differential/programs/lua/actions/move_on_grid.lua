--: given {"grid": [[0, 0], [0, 0]], "camp": {"x": 1}, "home": {"x": 1}}
--: call {"row": 2, "column": 1} => {"grid": [[0, 0], [1, 0]], "isHome": true}
local heroes = require("heroes")

function run(ctx, args)
  local hero = heroes.read(ctx)
  local grid = table.copy(hero.grid)
  grid[args.row][args.column] = 1
  heroes.set(ctx, "/grid", grid)
  return {grid = grid, isHome = hero.camp == hero.home}
end
