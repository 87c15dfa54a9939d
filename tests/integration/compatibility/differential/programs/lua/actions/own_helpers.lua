-- The program defines names that the sandbox may provide one day.
--: call => ["b", "picked"]
local function select(list, index) return list[index] end

function run(ctx)
  local log = {}
  local function print(line) log[#log + 1] = line end
  ctx.data = {"a", "b"}
  print("picked")
  return {select(ctx.data, 2), log[1]}
end
