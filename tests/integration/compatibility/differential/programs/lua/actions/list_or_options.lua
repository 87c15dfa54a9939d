-- The argument is a list of colors, or a map from colors to options.
--: call {"tags": ["red", "blue"]} => "plain"
--: call {"tags": {"red": "dark"}} => "dark"
function run(_, args)
  local tags = args.tags
  return tags.red or "plain"
end
