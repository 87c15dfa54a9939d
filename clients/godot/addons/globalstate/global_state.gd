class_name GlobalState
extends RefCounted
## A player's client of Global State. Use it on the main thread.
##
## The client is not a node, and also works while the scene tree is paused. Its calls and live queries keep it alive.
## The options of a call are [code]key[/code] (the idempotency key), [code]owner[/code] (an object whose end cancels the
## call), and the dictionaries [code]query[/code] and [code]headers[/code].

const Call = preload("internal/call.gd")
const Core = preload("internal/core.gd")
const Request = preload("internal/request.gd")

## The access token, or a Callable that returns one. The Callable runs before each attempt and may await. It should
## cache its token until a minute before the expiry, and return "" if it fails.
var token: Variant:
	get: return _core.token.source
	set(value): _core.token.source = value
var timeout: float = 30.0  ## The seconds after which a call ends.
## If this is false, calls use only HTTP.
var web_socket_requests: bool:
	get: return _core.web_socket_requests
	set(value): _core.web_socket_requests = value
## Set this to trust a private certificate authority.
var tls_options: TLSOptions:
	get: return _core.tls_options
	set(value): _core.tls_options = value
## The newest causal token. Assign another client's token to read that client's writes, or "" to clear all tokens.
var causal_token: String:
	get: return _core.causal.newest()
	set(value): _core.causal.add(value)

var _core: Core

## [param regions] lists URLs, nearest first. An item can also be [code]{"url": URL, "stream": WEB_SOCKET_URL}[/code].
func _init(regions: Array, access_token: Variant = "") -> void:
	_core = Core.new(regions)
	token = access_token

func _notification(what: int) -> void:
	if what == NOTIFICATION_PREDELETE:
		_core.is_closed = true

## Returns the player id for the [code]sub[/code] claim of a token.
static func player_id(subject: String) -> String:
	return "pl_" + subject.sha256_text().left(32)

## Calls an action. Its result is in [member GlobalStateResult.value].
func call_action(action: String, args: Dictionary = {}, options: Dictionary = {}) -> GlobalStateResult:
	return await request("POST", "/actions/" + action.uri_encode(), args, options)

## Reads an aggregate into [member GlobalStateResult.state].
func get_state(type: String, id: String, options: Dictionary = {}) -> GlobalStateResult:
	return await request("GET", "/state/%s/%s" % [type.uri_encode(), id.uri_encode()], null, options)

## Applies operations, such as [code]{"op": "set", "path": "/volume", "value": 7}[/code], to an aggregate.
func patch_state(type: String, id: String, ops: Array, options: Dictionary = {}) -> GlobalStateResult:
	return await request("PATCH", "/state/%s/%s" % [type.uri_encode(), id.uri_encode()], {"ops": ops}, options)

## Reads the caller's [code]subject[/code] and [code]playerId[/code] into [member GlobalStateResult.body].
func get_me(options: Dictionary = {}) -> GlobalStateResult:
	return await request("GET", "/me", null, options)

## Sends a request to any route for states or actions, such as a leaderboard's [code]entries[/code].
func request(method: String, path: String, body: Variant = null, options: Dictionary = {}) -> GlobalStateResult:
	var _keeps_alive: GlobalState = self
	var frame: int = Engine.get_process_frames()
	var prepared: Request = Request.new(method.to_upper(), path, int(timeout * 1000))
	var mistake: String = _core.mistake if _core.mistake else prepared.configure(body, options)
	var running: Call = Call.new(_core, prepared)
	var result: GlobalStateResult = GlobalStateResult.invalid(mistake) if mistake else await running.run()
	result.key = prepared.key
	if frame == Engine.get_process_frames():  # Otherwise, a loop that repeats a failed call would freeze the game.
		await _core.frame
	return result

## Starts a live query for one id or an array of ids. It runs until it is closed, or until the object in the option
## [code]owner[/code] is freed. The other options are members of the [code]subscribe[/code] message, such as
## [code]show[/code] and [code]since[/code].
func watch(type: String, ids: Variant, options: Dictionary = {}) -> GlobalStateQuery:
	return GlobalStateQuery.new(self, _core, type, ids, options)

## Cancels all calls and live queries, and closes the connections. The client cannot be used again.
func close() -> void:
	_core.is_closed = true
