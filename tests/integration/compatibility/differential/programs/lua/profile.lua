--: given {"name": "Ada", "level": 3}
--: put {"name": "7 of 9", "level": 5, "worn": {"head": 9, "feet": 6}} => feet needs level 6
--: put {"name": "Ada", "level": 4, "worn": {"head": 4}}
--: put {"level": 4} => rule_failed
function check(before, after)
  local errors = {}
  if not after.name:match("^%a[%w_]*$") or #after.name > 16 then table.insert(errors, "invalid name") end
  if before and after.level > before.level + 1 then table.insert(errors, "one level at a time") end
  for slot, level in pairs(after.worn or {}) do
    if level > after.level then table.insert(errors, slot .. " needs level " .. level) end
  end
  return errors
end
