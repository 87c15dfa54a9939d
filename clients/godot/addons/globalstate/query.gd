class_name GlobalStateQuery
extends RefCounted
## A live query, which [method GlobalState.watch] starts. It reconnects and drops duplicates (specification, section 7).

## Reports each state at the start, after each change, and after a reset. A deleted aggregate has an empty state.
signal state_changed(id: String, state: Dictionary)
## Reports all initial states, as the node has sent them. They replace the earlier ones.
signal snapshot(items: Array)
## Reports each [code]change[/code] message once, with its events.
signal changed(change: Dictionary)
## The node cannot deliver the missed changes, so a snapshot follows. A player's query always resumes in this way.
signal reset
signal online_changed(online: bool)  ## [member is_online] has changed.
## An attempt to connect has failed, and the query keeps trying. Without a handler, the third one causes a warning.
signal connection_failed(result: GlobalStateResult)
signal ended(result: GlobalStateResult)  ## The query was rejected or closed.

const Codec = preload("internal/codec.gd")
const Core = preload("internal/core.gd")
const Outcome = GlobalStateResult.Outcome
const SUBSCRIBE_BYTES_MAX: int = 16_000  # The node accepts no larger message from a player.

## The current states by id, if the option [code]content[/code] is [code]state[/code], which is the default.
var states: Dictionary[String, Dictionary] = {}
var cursor: String  ## The position of the last message, for the option [code]since[/code].
## True while [member states] is current. It is false from a lost connection or a pause until the query has caught up.
var is_online: bool:
	set(online):
		if is_online != online:
			is_online = online
			online_changed.emit(online)

var _core: Core
var _subscribe: Dictionary
var _life: Core.Request = Core.Request.new("", "", 1 << 60)  # It has the owner, and ends with the query.
var _result: GlobalStateResult
var _items: Array = []  # The pages of an incomplete snapshot.
var _is_volatile: bool
var _subscribes_at: int  # It is -1 after the `subscribe` was sent.
var _current_after: int  # The states are current if the connection is confirmed after this time. -1 awaits a snapshot.
var _limited_retries: int = 3  # It is negative once the node has accepted the query.
var _known: Dictionary = {}  # The version and vector clock of each aggregate.
var _events: Dictionary = {}

func _init(client: RefCounted, core: Core, type: String, ids: Variant, options: Dictionary) -> void:
	_core = core
	var list: Array = ids if typeof(ids) >= TYPE_ARRAY else [ids]
	var aggregates: Array = list.map(func(id: Variant) -> Dictionary: return {"type": type, "id": id})
	_subscribe = options.merged({"id": str(get_instance_id()), "aggregates": aggregates}, true)
	cursor = Codec.text(options.get("since"))
	_subscribe.erase("since")
	_subscribe.erase("owner")
	var mistakes: Array[String] = [core.mistake, _life.set_owner(options)]
	if Codec.encode(_subscribe, mistakes).to_utf8_buffer().size() > SUBSCRIBE_BYTES_MAX:
		mistakes.append("the live query is too large")
	_subscribe = _subscribe.duplicate(true) if "".join(mistakes) == "" else {}
	_result = null if _subscribe else GlobalStateResult.invalid("".join(mistakes))
	_run(client)

## Ends the query.
func close() -> void:
	_life.end = 0

func _is_running() -> bool:
	return _result == null and not _core.is_over(_life)

func _run(client: RefCounted) -> void:
	var _keeps_alive: Array = [self, client]
	var failures: int = 0
	await _core.frame  # The caller connects its handlers first.
	var lacking: Array[Core.Region] = []
	while _is_running():
		if not await _core.get_token(_life):
			await _core.sleep(_life, 1000)
			continue
		var region: Core.Region = _core.choose_for_queries(lacking)
		var socket: Core.Socket = Core.Socket.of(_core, region)
		while _is_running() and socket and not socket.has_ended and not socket.has_token(_core.token.current):
			await _core.frame
		if socket == null:
			await _core.sleep(_life, maxi(region.reopens_at, _core.replaced_until) - Time.get_ticks_msec())
			continue
		await _follow(socket)
		while socket.has_ended and region.socket == socket:  # The connection has not yet recorded why it has ended.
			await _core.frame
		if socket.is_missing:
			lacking.append(region)
		if socket.refusal and (not socket.is_missing or lacking.size() == _core.regions.size()):
			_result = socket.refusal
		elif socket.has_ended and socket.suspends and not socket.is_missing:
			region.suspend()
		failures = failures + 1 if socket.failure and _is_running() else 0
		if failures > 0:
			connection_failed.emit(socket.failure)
		if failures == 3 and connection_failed.get_connections().is_empty():
			push_warning("Global State: a live query cannot connect to %s: %s" % [region.stream, socket.failure])
	if _result and ended.get_connections().is_empty():
		push_warning("Global State: a live query has ended: %s" % _result)
	ended.emit(_result if _result else GlobalStateResult.new(Outcome.CANCELED))

## Subscribes, and delivers messages until the connection or the query ends.
func _follow(socket: Core.Socket) -> void:
	var id: String = _subscribe.get("id", "")
	var inbox: Array[Array] = []
	_subscribes_at = 0
	_current_after = -1
	socket.inboxes[id] = inbox
	while _is_running() and not (socket.has_ended and inbox.is_empty()):
		if inbox:
			var message: Array = inbox.pop_front()
			_deliver.callv(message)
		elif _subscribes_at >= 0 and Time.get_ticks_msec() >= _subscribes_at:
			_subscribes_at = -1
			_items = []  # A player's query has at most 100 aggregates, so an interrupted snapshot starts again.
			var resumes: bool = cursor != "" and not _is_volatile
			socket.send({"subscribe": _subscribe.merged({"since": cursor} if resumes else {})})
			_current_after = socket.confirm() if resumes else -1  # The node does not acknowledge a resumption.
		else:
			is_online = _current_after >= 0 and socket.is_current(_current_after)
			await _core.frame
	if _subscribes_at < 0 and _result == null:
		socket.send({"unsubscribe": id})
	socket.inboxes.erase(id)
	is_online = false

func _deliver(kind: String, content: Dictionary) -> void:
	_limited_retries = _limited_retries if kind == "error" else -1
	_current_after = _current_after if kind == "change" else -1
	is_online = is_online and kind == "change"
	if kind == "snapshot":
		_add_page(content)
	elif kind == "change":
		_apply(content)
	elif kind == "reset":
		_items = []
		cursor = ""
		reset.emit()
	elif content.get("code") == "rate_limited" and _limited_retries != 0:
		_limited_retries -= 1
		_subscribes_at = Time.get_ticks_msec() + Core.jittered(2000)
	else:
		_result = GlobalStateResult.new(Outcome.REJECTED, Codec.number(content.get("status")), content)

func _add_page(page: Dictionary) -> void:
	_items += page.get("items", [])
	if page.get("more"):
		return
	var items: Array = _items
	var earlier: Dictionary = states.duplicate()
	_items = []
	_current_after = 0
	_known.clear()
	states.clear()
	cursor = Codec.text(page.get("cursor"))
	for item: Dictionary in items:
		_store(item)
	snapshot.emit(items)
	for id: String in earlier.merged(states):
		if _is_running():
			state_changed.emit(id, states.get(id, {}))

func _apply(change: Dictionary) -> void:
	var id: String = change["aggregateId"]
	var clock: Dictionary = Codec.map(change.get("vectorClock"))
	var known: Dictionary = _known[id]["clock"] if _known.has(id) else {}
	cursor = Codec.text(change.get("cursor"))
	var covers: Callable = func(origin: String) -> bool: return known.get(origin, 0) >= clock[origin]
	if known and clock and change.get("version", 0) <= _known[id]["version"] and clock.keys().all(covers):
		return
	var events: Array = change.get("events", [])
	var fresh: Array = events.filter(func(event: Dictionary) -> bool: return [id, event["eventId"]] not in _events)
	for event: Dictionary in fresh:
		Core.remember(_events, [id, event["eventId"]], true)
	change.merge({"events": fresh, "merged": change.get("merged", 0) - events.size() + fresh.size()}, true)
	_store(change)
	changed.emit(change)
	if _is_running() and (change.has("state") or change.get("deleted")):
		state_changed.emit(id, states.get(id, {}))

func _store(item: Dictionary) -> void:
	var id: String = item["aggregateId"]
	var clock: Dictionary = Codec.map(item.get("vectorClock"))
	_is_volatile = _is_volatile or clock.is_empty()
	Core.remember(_known, id, {"clock": clock, "version": item.get("version", 0)})
	if item.get("deleted"):
		states.erase(id)
	elif item.get("state") is Dictionary:
		states[id] = item["state"]
