-- `assert` and `gsub` return more than one value.
--: given {"gold": 1}
--: call {"id": "@"} => 1
--: call {"id": "no body"} => no_body
function run(ctx, args)
  local hero = ctx.read("hero", assert(args.id:match("^%S+"), "no id")) or ctx.reject(args.id:gsub(" ", "_"))
  return hero.gold
end
