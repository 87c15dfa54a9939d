--: given {"claimedAt": 1000}
--: put {"claimedAt": 4102444800000} => too early
--: put {"claimedAt": 86401000}
function check(before, after, event)
  local last, claimed = before and before.claimedAt or 0, after and after.claimedAt or 0
  if before and claimed ~= last and (claimed > event.time or claimed < last + 86400000) then return "too early" end
end
