local lists = {}

function lists.find(list, wanted)
  for index, value in ipairs(list or {}) do
    if value == wanted then return index end
  end
end

function lists.keys(map)
  local keys = json.list()
  for key in pairs(map or {}) do keys[#keys + 1] = key end
  return keys
end

return lists
