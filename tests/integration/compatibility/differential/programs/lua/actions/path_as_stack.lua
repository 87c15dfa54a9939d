--: given {"name": "Ada"}
--: call {"kills": {"orc": 2, "rat": 1}, "steps": 9}
--: get => {"name": "Ada", "stats": {"kills": {"orc": 2, "rat": 1}, "steps": 9}}
local heroes = require("heroes")

local function add_all(ctx, path, amounts)
  for name, amount in pairs(amounts) do
    path[#path + 1] = name
    if type(amount) == "table" then add_all(ctx, path, amount) else heroes.add(ctx, path, amount) end
    path[#path] = nil
  end
end

function run(ctx, args)
  add_all(ctx, {"stats"}, args)
end
