extends SceneTree
## Runs the commands of the conformance suite on the Godot add-on.

var _client: GlobalState
var _token: String
var _owners: Dictionary[int, Object] = {}
var _reader: Thread = Thread.new()


func _initialize() -> void:
	_reader.start(_read_commands)


func _finalize() -> void:
	_reader.wait_to_finish()
	for owner: Object in _owners.values():
		owner.free()


func _read_commands() -> void:
	var line: String = OS.read_string_from_stdin(1 << 16)
	while line:
		_run.call_deferred(JSON.parse_string(line))
		line = OS.read_string_from_stdin(1 << 16)
	quit.call_deferred()


func _write(id: int, line: Dictionary) -> void:
	print(JSON.stringify(line.merged({"id": id})))


## A float appears with a fraction, which the suite rejects.
func _value_of(state: Variant) -> Variant:
	var members: Dictionary = state if state is Dictionary else {}
	if members.has("n"):
		return str(members["n"])
	return null


func _run(command: Dictionary) -> void:
	var id: int = command["id"]
	_owners[id] = Object.new()
	var members: Dictionary = {}
	var result: GlobalStateResult = await _perform(command, {"owner": _owners[id], "key": command.get("key")}, members)
	if result:
		var outcome: String = GlobalStateResult.Outcome.find_key(result.outcome)
		members.merge({"outcome": outcome.to_lower(), "status": result.status, "code": result.code,
				"reason": result.reason, "key": result.key, "value": _value_of(result.state)})
	_write(id, members.merged({"outcome": "ok"}))
	_cancel(id)


func _cancel(id: int) -> void:
	if _owners.has(id):
		_owners[id].free()
		_owners.erase(id)


## Returns null for a command that cannot fail.
func _perform(command: Dictionary, options: Dictionary, members: Dictionary) -> GlobalStateResult:
	var type: String = command.get("type", "")
	var aggregate: String = command.get("aggregate", "")
	var number: int = str(command.get("by", command.get("value", "1"))).to_int()
	var result: GlobalStateResult = null
	match command["do"]:
		"open":
			_open(command)
		"increment":
			var op: Dictionary = {"op": "increment", "path": "/n", "by": number}
			op.merge({"once": command["once"]} if command.has("once") else {})
			for choice: String in ["borrow", "claim"]:
				if command.get(choice):
					options["headers"] = {"Home": choice}
			result = await _client.patch_state(type, aggregate, [op], options)
		"set":
			result = await _client.patch_state(type, aggregate, [{"op": "set", "path": "/n", "value": number}])
		"append":
			options["headers"] = {"Prefer": "return=representation"} if command.get("returnState") else {}
			result = await _client.patch_state(type, aggregate, [{"op": "append", "path": "/log", "value": 1}], options)
			members.merge({"omitted": result.state_omitted, "readable": result.state != null})
		"get":
			result = await _client.get_state(type, aggregate, options)
			members.merge({"outcome": "ok"} if result.code == "not_found" else {})
		"copy":
			result = await _client.get_state(type, aggregate)
			result = await _client.request("PUT", "/state/%s/%s" % [type, command["to"]], result.state)
		"action":
			options["query"] = {}
			for name: String in ["player", "dryRun"].filter(func(each: String) -> bool: return each in command):
				options["query"][name] = command[name]
			var args: Dictionary = {"type": type, "id": aggregate, "by": number} if type else {}
			result = await _client.call_action(str(command["name"]), args, options)
			members.merge({"value": _value_of(result.value), "eventId": result.body.get("eventId", ""),
					"resultGone": result.body.get("resultGone", false), "hasEvent": result.body.has("event")})
		"request":
			var parts: PackedStringArray = str(command["path"]).split("?wait=")
			options["query"] = {"wait": parts[1]} if parts.size() > 1 else {}
			result = await _client.request(str(command["method"]), parts[0], null, options)
		"playerId":
			members["playerId"] = GlobalState.player_id(str(command["subject"]))
		"me":
			result = await _client.get_me()
			members["me"] = result.body
		"token":
			_token = command["token"]
		"causal":
			if command.has("token"):
				_client.causal_token = command["token"]
			members["token"] = _client.causal_token
		"listen":
			result = await _listen(command, options)
		"cancel":
			var call_id: int = command["call"]
			_cancel(call_id)
		"load":
			result = await _load(command)
		_:
			members["outcome"] = "unsupported"
	return result


func _open(command: Dictionary) -> void:
	var regions: Array = command["regions"]
	_token = command["token"]
	_client = GlobalState.new(regions, func() -> String: return _token)
	_client.timeout = command.get("timeoutMs", 30_000) / 1000.0
	_client.web_socket_requests = command["webSocket"]
	var certificate: X509Certificate = X509Certificate.new()
	if OS.has_environment("SSL_CERT_FILE") and certificate.load(OS.get_environment("SSL_CERT_FILE")) == OK:
		_client.tls_options = TLSOptions.client(certificate)


func _listen(command: Dictionary, options: Dictionary) -> GlobalStateResult:
	var id: int = command["id"]
	var query: GlobalStateQuery = _client.watch(str(command["type"]), command.get("aggregates", "*"),
			{"owner": options["owner"], "content": command["content"], "since": command.get("since")})
	query.snapshot.connect(func(items: Array) -> void:
		var values: Dictionary = {}
		for item: Dictionary in items:
			values[item["aggregateId"]] = _value_of(item.get("state"))
		_write(id, {"event": "snapshot", "values": values, "cursor": query.cursor}))
	query.changed.connect(func(change: Dictionary) -> void:
		var events: Array = change["events"]
		_write(id, {"event": "change", "aggregate": change["aggregateId"], "value": _value_of(change.get("state")),
				"eventIds": events.map(func(event: Dictionary) -> String: return event["eventId"]),
				"merged": change["merged"], "cursor": query.cursor}))
	query.reset.connect(_write.bind(id, {"event": "reset"}))
	return await query.ended


func _load(command: Dictionary) -> GlobalStateResult:
	var count: int = command["count"]
	var aggregates: int = command["aggregates"]
	var numbers: Array = range(count)
	var results: Array[GlobalStateResult] = []
	var work: Callable = func() -> void:
		while numbers:
			var aggregate: String = "a%d" % (numbers.pop_front() % aggregates)
			var ops: Array = [{"op": "increment", "path": "/n", "by": 1}]
			results.append(await _client.patch_state(str(command["type"]), aggregate, ops))
	for _worker: int in range(command["concurrency"]):
		work.call()
	while results.size() < count:
		await process_frame
	return results[results.find_custom(func(result: GlobalStateResult) -> bool: return not result.ok)]
