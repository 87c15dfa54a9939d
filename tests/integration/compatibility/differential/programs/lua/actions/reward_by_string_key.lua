--: call {"tier": "3"} => "crown"
--: call {"tier": "4"} => no_such_tier
local REWARDS = {"rope", "bow", "crown"}

function run(ctx, args)
  return REWARDS[args.tier] or ctx.reject("no_such_tier")
end
