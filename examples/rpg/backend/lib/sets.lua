local sets = {}

-- A state shows a set as a list, and omits a set that has never had an element.
function sets.has(set, wanted)
  for _, element in ipairs(set or {}) do
    if element == wanted then return true end
  end
  return false
end

return sets
