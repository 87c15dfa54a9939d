--: call {"a": null, "b": []} => {"map": {}, "list": [], "null": null, "isNil": true, "echo": {"a": null, "b": []}}
function run(_, args)
  return {map = {}, list = json.list(), null = json.null, isNil = args.a == nil, echo = args}
end
