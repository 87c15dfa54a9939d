--: play => {"player": "@", "actor": "player:who_calls", "region": "eu-west", "clock": "integer"}
--: call => {"player": "@", "actor": "tester", "region": "eu-west", "clock": "integer"}
function run(ctx)
  return {player = ctx.player, actor = ctx.actor, region = ctx.region, clock = math.type(ctx.now)}
end
