-- Colors are a list, or a map from a color to its shade.
--: given {"colors": ["red"]}
--: put {"colors": {"red": "blood"}} => too grim
--: put {"colors": {"1": "red", "2": "b", "3": "c"}}
--: put {"colors": ["red", "b", "c"]} => too many colors
function check(_, after)
  local colors = after and after.colors or {}
  if colors.red == "blood" then return "too grim" end
  if colors[1] ~= nil and #colors > 2 then return "too many colors" end
end
