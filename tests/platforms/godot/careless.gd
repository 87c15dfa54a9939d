extends SceneTree
## Runs the case that the environment variable CASE names. URL is a node, and TOKEN and ADMIN are access tokens.

const Codec = preload("res://addons/globalstate/internal/codec.gd")
const Outcome = GlobalStateResult.Outcome
const INTEGERS: Array = [76561198012345679, 9007199254740993, -9007199254740993, 999999999999999,
		9223372036854775807, -9223372036854775807 - 1]


## A scene that waits for a call.
class Scene extends Node:
	func play(client: GlobalState, options: Dictionary, results: Array) -> void:
		results.append(await client.call_action("count", {}, options))

	func provide() -> String:
		await get_tree().create_timer(3600).timeout
		return ""


var _url: String = OS.get_environment("URL")
var _token: String = OS.get_environment("TOKEN")
var _id: String = OS.get_environment("CASE")
var _checks: int
var _client: GlobalState
var _admin: GlobalState


func _initialize() -> void:
	_client = GlobalState.new([_url], _token)
	_admin = GlobalState.new([_url], OS.get_environment("ADMIN"))
	await Callable(self, _id).call()
	print("%d checks were made." % _checks)
	quit()


## Compares the types too, so that 7.0 differs from 7.
func _expect(actual: Variant, expected: Variant) -> void:
	_checks += 1
	if var_to_str(actual) != var_to_str(expected):
		push_error("expected %s, but got %s" % [var_to_str(expected).left(300), var_to_str(actual).left(300)])
		quit()


func _until(condition: Callable) -> void:
	var end: int = Time.get_ticks_msec() + 30_000
	while not condition.call() and Time.get_ticks_msec() < end:
		await process_frame
	_expect(condition.call(), true)


func _put(name: String, value: Variant) -> void:
	_expect(str(await _admin.patch_state("open", _id, [{"op": "set", "path": "/" + name, "value": value}])), "OK")


func _sees(query: GlobalStateQuery, name: String, value: Variant) -> void:
	await _until(func() -> bool: return query.states.has(_id) and query.states[_id].get(name) == value)


func _rejects(result: GlobalStateResult, part: String) -> void:
	_expect([result.outcome, result.code], [Outcome.REJECTED, "invalid_argument"])
	_expect(part if part in str(result) else str(result), part)


func test_values_survive_a_round_trip() -> void:
	var texts: Array = ["12345678901234567890", 'a "76561198012345679" b', '\\", 76561198012345679, "', "\\", "$0 %s",
			"\u0001\u000b\u001f\t\n\\v", "Zoë 张 🎲", ""]
	var values: Dictionary = {"76561198012345679": true, "floats": [0.5, -1.25e-7, 1e30], "integers": INTEGERS,
			"texts": texts}
	await _put("values", values)
	var query: GlobalStateQuery = _client.watch("open", _id)
	await query.snapshot
	_expect(query.states[_id]["values"], values)
	_expect((await _admin.request("PUT", "/state/open/copy", query.states[_id])).ok, true)
	_expect((await _client.get_state("open", "copy")).state["values"], values)
	_expect((await _client.call_action("echo", values)).value, values)
	_expect(Codec.decode("[9223372036854775808, 0.5000000000000000000, 1000000000000000000e-18]"),
			[9223372036854775808.0, 0.5, 1])
	_expect(Codec.encode({7: PackedInt32Array([1]), &"a": null}), '{"7":[1],"a":null}')


func test_whole_floats_are_sent_as_integers() -> void:
	_expect((await _client.call_action("item", {"n": 7.0})).value, "item_7")
	_expect((await _client.call_action("item", {"n": 7.5})).value, "item_7.5")
	await _put("n", 7)
	var state: Dictionary = (await _client.get_state("open", _id)).state
	_expect(state, {"n": 7})
	_expect((await _client.call_action("item", state)).value, "item_7")


func test_large_state() -> void:
	var query: GlobalStateQuery = _client.watch("open", _id)
	var drops: Array = []
	query.online_changed.connect(drops.append)
	await query.snapshot
	var text: String = '"1234567890123456789\\'.repeat(30_000)
	for name: String in ["a", "b", "c"]:
		await _put(name, text)
		await _sees(query, name, text)
	_expect(drops, [true])
	var plain: GlobalState = GlobalState.new([_url], _token)
	plain.web_socket_requests = false
	for client: GlobalState in [_client, plain]:
		_expect((await client.get_state("open", _id)).state["c"] == text, true)
	for argument: String in [text, "张".repeat(11_000)]:
		_expect((await _client.call_action("echo", {"text": argument})).status, 413)
	_expect(drops, [true])


func test_receive_buffer_grows() -> void:
	var text: String = "x".repeat(200_000)
	await _put("text", text)
	_client._core.message_bytes = 1 << 16
	await _sees(_client.watch("open", _id), "text", text)


func test_mistakes_are_rejected() -> void:
	var cycle: Array = []
	cycle.append_array([cycle, cycle])
	var mistakes: Array = [[NAN, "nan"], [-INF, "inf"], [Vector2.ONE, "Vector2"], [root, "Object"], [cycle, "itself"]]
	for mistake: Array in mistakes:
		_rejects(await _client.call_action("count", {"n": [mistake[0]]}), str(mistake[1]))
	cycle.clear()
	_rejects(await _client.get_state("open", ""), "empty")
	_rejects(await _client.call_action("count", {}, {"Key": "a"}), "Key")
	_rejects(await _client.call_action("count", {}, {"key": "a\r\nHome: borrow"}), "ASCII")
	_rejects(await _client.call_action("count", {}, {"owner": 7}), "owner")
	_rejects(await GlobalState.new([]).get_me(), "no regions")
	_rejects(await GlobalState.new(["127.0.0.1:1"]).get_me(), "URL")
	for ids: Variant in [NAN, range(20_000), ""]:
		var result: GlobalStateResult = await _client.watch("open", ids).ended
		_expect(result.outcome, Outcome.REJECTED)
	_expect((await _client.call_action("count")).value, 1)


func test_paused_tree() -> void:
	paused = true
	Engine.time_scale = 0.0
	var query: GlobalStateQuery = _client.watch("open", _id)
	await _put("n", 1)
	await _sees(query, "n", 1)
	_expect((await _client.call_action("count")).value, 1)


## Returns a query that has seen the value 1, and logs the value that it has whenever it goes online or offline.
func _watch_online(log_entries: Array) -> GlobalStateQuery:
	await _put("n", 1)
	var query: GlobalStateQuery = _client.watch("open", _id)
	query.online_changed.connect(func(online: bool) -> void: log_entries.append([online, query.states.get(_id)]))
	await query.online_changed
	return query


func test_query_is_offline_until_it_has_caught_up() -> void:
	var seen: Array = []
	await _watch_online(seen)
	var token: Array[String] = [""]
	_client.token = func() -> String: return token[0]
	_client._core.regions[0].socket.set("has_ended", true)
	await _put("n", 2)
	token[0] = _token
	await _until(func() -> bool: return seen.size() >= 3)
	_expect(seen, [[true, {"n": 1}], [false, {"n": 1}], [true, {"n": 2}]])


func _pause() -> bool:
	var seen: Array = []
	var query: GlobalStateQuery = await _watch_online(seen)
	var socket: RefCounted = _client._core.regions[0].socket
	OS.delay_msec(5100)
	await _until(func() -> bool: return seen.size() >= 3)
	_expect(seen, [[true, {"n": 1}], [false, {"n": 1}], [true, {"n": 1}]])
	await _put("n", 2)
	await _sees(query, "n", 2)
	return socket == _client._core.regions[0].socket


func test_pause_is_offline_until_the_node_responds() -> void:
	_expect(await _pause(), true)


func test_pause_on_the_web_reconnects() -> void:
	_expect(await _pause(), false)


func test_failing_connection_is_reported() -> void:
	var server: TCPServer = TCPServer.new()
	server.listen(0, "127.0.0.1")
	var query: GlobalStateQuery = GlobalState.new(["http://127.0.0.1:%d" % server.get_local_port()]).watch("open", _id)
	var results: Array = []
	query.connection_failed.connect(results.append)
	query.ended.connect(results.append)
	var heads: Array = []
	var peers: Array = []
	for body: String in ["", "", '{"code":"shard_required"}']:  # The second request asks whether WebSockets are off.
		await _until(server.is_connection_available)
		var peer: StreamPeerTCP = server.take_connection()
		await _until(func() -> bool: return peer.get_available_bytes() > 0)
		heads.append(peer.get_utf8_string(peer.get_available_bytes()).to_lower())
		peer.put_data(("HTTP/1.1 400 No\r\nContent-Length: %d\r\n\r\n%s" % [body.length(), body]).to_utf8_buffer())
		peers.append(peer)
	await _until(func() -> bool: return results.size() == 2)
	_expect([results[0].status, results[1].code, query.is_online], [400, "shard_required", false])
	_expect("content-length: 0" in heads[0], true)


func test_freed_scene() -> void:
	var results: Array = []
	var scene: Scene = Scene.new()
	scene.play(_client, {}, results)
	var query: GlobalStateQuery = _client.watch("open", _id, {"owner": scene})
	query.ended.connect(results.append)
	scene.free()
	await _until(func() -> bool: return results.size() == 1)
	_expect(results[0].outcome, Outcome.CANCELED)
	var own: String = GlobalState.player_id(_id)
	while not (await _client.get_state("open", own)).ok:  # The call has no owner, so it continues.
		await create_timer(0.1).timeout
	_expect((await _client.call_action("count")).value, 2)


func test_dropped_client_finishes_its_calls_and_queries_and_then_closes() -> void:
	var results: Array = []
	var scene: Scene = Scene.new()
	root.add_child(scene)
	var query: GlobalStateQuery = _client.watch("open", _id)
	await query.snapshot
	query.ended.connect(results.append)
	var work: Callable = func() -> void: results.append(await _client.call_action("count"))
	work.call()
	var core: WeakRef = weakref(_client._core)
	_client = null
	await _until(func() -> bool: return results.size() == 1)
	await _put("n", 1)
	await _sees(query, "n", 1)
	query.close()
	query = null
	await _until(func() -> bool: return results.size() == 2 and core.get_ref() == null)
	_expect([results[0].value, results[1].outcome], [1, Outcome.CANCELED])
	var closed: GlobalState = GlobalState.new([_url], _token)
	scene.play(closed, {}, results)
	closed.close()
	await _until(func() -> bool: return results.size() == 3)
	_expect([results[2].outcome, (await closed.get_me()).outcome], [Outcome.CANCELED, Outcome.CANCELED])


func test_failing_token_function() -> void:
	var scene: Scene = Scene.new()
	root.add_child(scene)
	var freed: Scene = Scene.new()
	var providers: Array = [func() -> String: return "", func() -> void: pass, func() -> int: return 7, freed.provide,
			scene.provide]
	freed.free()
	_client.timeout = 0.5
	_client.token = providers[0]
	var query: GlobalStateQuery = _client.watch("open", _id)
	for provider: Callable in providers:
		_client.token = provider
		var result: GlobalStateResult = await _client.call_action("count")
		_expect([result.outcome, result.code], [Outcome.NOT_SENT, "token_unavailable"])
	_client.timeout = 30
	_client.token = func() -> String:
		await create_timer(0.1).timeout
		return _token + "\n"
	_expect((await _client.call_action("count")).value, 1)
	await _put("n", 1)
	await _sees(query, "n", 1)


func test_calls_before_the_login() -> void:
	_client.token = ""
	_expect((await _client.call_action("count")).status, 401)
	var result: GlobalStateResult = await _client.watch("open", _id).ended
	_expect(result.status, 401)
	_client.token = _token
	_expect((await _client.call_action("count")).value, 1)
	var query: GlobalStateQuery = _client.watch("open", _id)
	await query.snapshot
	_client.token = ""  # The player logs out.
	result = await query.ended
	_expect(result.status, 401)


func test_expired_token_is_renewed() -> void:
	var tokens: Array[String] = [OS.get_environment("EXPIRING")]
	_client.token = func() -> String: return tokens[-1]
	var query: GlobalStateQuery = _client.watch("open", _id)
	await query.snapshot
	await query.online_changed  # The node closes the connection when the token expires.
	tokens.append(_token)
	await _put("n", 1)
	await _sees(query, "n", 1)


func test_state_changed_reports_a_deletion() -> void:
	var seen: Array = []
	await _put("n", 1)
	var query: GlobalStateQuery = _client.watch("open", [_id, "nobody"])
	query.state_changed.connect(func(id: String, state: Dictionary) -> void: seen.append([id, state]))
	await query.snapshot
	_expect((await _admin.request("DELETE", "/state/open/" + _id)).ok, true)
	await _until(func() -> bool: return seen.size() == 2)
	_expect([seen, query.states.size()], [[[_id, {"n": 1}], [_id, {}]], 0])
