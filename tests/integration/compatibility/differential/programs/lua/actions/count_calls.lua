-- Variables do not outlive a call.
--: call => [1, 1]
--: call => [1, 1]
local calls, seen = 0, {}

function run()
  calls = calls + 1
  seen[#seen + 1] = true
  return {calls, #seen}
end
