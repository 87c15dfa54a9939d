--: call {"attack": 7, "armor": 2} => {"half": 3.5, "whole": 3, "rest": 1, "far": 5.0, "round": 11, "flags": 6}
function run(_, args)
  return {half = args.attack / args.armor, whole = args.attack // args.armor, rest = args.attack % args.armor,
          far = math.sqrt(3 ^ 2 + 4 ^ 2), round = math.floor(args.attack * 1.5 + 0.5), flags = 1 << 2 | 2}
end
