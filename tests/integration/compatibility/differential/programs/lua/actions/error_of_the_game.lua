--: play {"count": 0} => rule_failed
--: call {"count": 1} => rule_failed
--: play {"count": 2} => 5
function run(_, args)
  assert(args.count > 0, "no items")
  if args.count == 1 then error("one item cannot be split") end
  return 10 // args.count
end
