-- The client asks for fewer rounds after it has exceeded the limit of steps.
--: call {"rounds": 1000000} => rule_failed
--: call {"rounds": 3000} => 8998
function run(_, args)
  local damage = 0
  for round = 1, args.rounds do
    if round % 7 == 0 then goto next_round end
    damage = damage + round % 7
    ::next_round::
  end
  return damage
end
