## One WebSocket, which carries requests and live queries (specification, sections 5, 6, 11 and 12). It opens with a
## ticket, because the engine does not expose the response to a handshake, and browsers allow no headers in it.

const Codec = preload("codec.gd")
const Core = preload("core.gd")
const Region = preload("region.gd")
const Reply = preload("reply.gd")
const Request = preload("request.gd")
const Socket = preload("socket.gd")
const PING_MS: int = 20_000
const SILENCE_MS: int = 37_000
const PAUSE_MS: int = 5000  # After a longer pause or wait for a ping's reply, the states may be outdated.

var inboxes: Dictionary[String, Array] = {}  # The undelivered messages of each live query.
var serves_requests: bool
var has_ended: bool
var suspends: bool = true  # False if the region is not to blame for the end.
var is_missing: bool  # The node serves no WebSockets to this client.
var refusal: GlobalStateResult  # Why another attempt to connect would fail too.
var failure: GlobalStateResult  # Why the connection could not be opened.
var _peer: WebSocketPeer = WebSocketPeer.new()
var _is_open: bool
var _token: String  # The token that was sent last.
var _is_token_pending: bool
var _responses: Dictionary[int, Dictionary] = {}  # A response is empty until it has arrived.
var _last_id: int = -1  # Request 0 shows whether the node serves requests.
var _received: int
var _silent_ms: int
var _read_at: int
var _pings_at: int
var _pings: Array[int] = []  # When each unanswered ping was sent.
var _confirmed_at: int  # Everything that the node had sent by this time has arrived.
var _resumed_at: int  # When the last pause ended.

## Returns the region's connection, which may still be opening, or null during a backoff.
static func of(core: Core, region: Region) -> Socket:
	if region.socket == null and Time.get_ticks_msec() >= maxi(region.reopens_at, core.replaced_until):
		region.socket = Socket.new()
		(region.socket as Socket)._run(core, region)
	return region.socket

func has_token(token: String) -> bool:
	return _is_open and not has_ended and not _is_token_pending and _token == token

## Pings the node soon. Returns a time for `is_current`.
func confirm() -> int:
	_pings_at = 0
	return Time.get_ticks_msec()

## True if the connection has been confirmed recently, and after both the given time and the last pause.
func is_current(after: int) -> bool:
	var now: int = Time.get_ticks_msec()
	var is_recent: bool = now - _read_at <= PAUSE_MS and now - _confirmed_at <= PING_MS + PAUSE_MS
	return is_recent and _confirmed_at >= maxi(after, _resumed_at)

func send(message: Dictionary) -> void:
	_send_text(Codec.encode(message))

func exchange(core: Core, request: Request, headers: Dictionary, ms: int, reply: Reply) -> void:
	_last_id += 1
	var id: int = _last_id
	var received: int = _received
	var end: int = Time.get_ticks_msec() + ms
	var head: String = Codec.encode({"id": id, "method": request.method, "path": request.path, "headers": headers})
	_responses[id] = {}
	reply.is_uncertain = true
	_send_text('{"request":%s%s}}' % [head.left(-1), ',"body":' + request.body if request.body else ""])
	while not (_responses[id] or has_ended or core.is_canceled(request) or Time.get_ticks_msec() >= end):
		await core.frame
	_read(core)  # The response may have arrived during a pause of the program.
	var response: Dictionary = _responses[id]
	_responses.erase(id)
	if response:
		reply.receive(Codec.number(response.get("status")), Codec.map(response.get("headers")), response.get("body"),
				request.is_action)
	elif ms > 500 and received == _received and not core.is_canceled(request):
		has_ended = true

func _send_text(text: String) -> void:
	if not has_ended and _peer.get_ready_state() == WebSocketPeer.STATE_OPEN and _peer.send_text(text) != OK:
		has_ended = true

func _run(core: Core, region: Region) -> void:
	var _keeps_alive: Socket = self
	await _open(core, region)
	_read_at = Time.get_ticks_msec()
	_confirmed_at = _read_at
	_pings_at = _read_at + PING_MS
	while _is_open and not (has_ended or core.is_closed or _silent_ms > SILENCE_MS):
		_read(core)
		if _read_at >= _pings_at:
			_pings_at = _read_at + PING_MS
			_pings.append(_read_at)
			send({"unsubscribe": "-"})
			core.token.refresh()
		if _token != core.token.current and not _is_token_pending:
			_send_token(core.token.current)
		if core.web_socket_requests and not _is_token_pending and _last_id < 0:
			_last_id = 0
			send({"request": {"id": 0, "method": "POST", "path": "/state/read", "body": {"aggregates": []}}})
		await core.frame
	_end(core, region)

func _open(core: Core, region: Region) -> void:
	var asking: Request = Request.new("POST", "/stream/ticket", Core.ATTEMPT_MS)
	var token: String = core.token.current
	var reply: Reply = await core.exchange(region, asking)
	failure = GlobalStateResult.new(GlobalStateResult.Outcome.NOT_SENT, 0, {"detail": "no WebSocket has opened"})
	failure = reply if reply.status >= 400 else failure
	if reply.status in [401, 403]:
		suspends = false
		if await core.get_token(asking) and (core.token.current == token or region.socket_failures > 2):
			refusal = reply
		return
	if reply.body.get("ticket") is String:
		_peer.inbound_buffer_size = core.message_bytes
		_peer.outbound_buffer_size = 4 << 20
		var url: String = region.stream + ("&" if "?" in region.stream else "?") + "ticket="
		_peer.connect_to_url(url + str(reply.body["ticket"]).uri_encode(), core.tls_options)
		while _peer.get_ready_state() == WebSocketPeer.STATE_CONNECTING and not core.is_over(asking):
			await core.frame
			_peer.poll()
		_is_open = _peer.get_ready_state() == WebSocketPeer.STATE_OPEN
	failure = null if _is_open else failure
	if _is_open and token:
		_send_token(token)
	elif reply.is_final and reply.code:  # For example, a router of shards has rejected the ticket.
		is_missing = true
		refusal = reply
	elif not _is_open and reply.is_final:
		reply = await core.exchange(region, Request.new("GET", "/stream", Core.ATTEMPT_MS))
		is_missing = reply.code == "unknown_route" and not reply.body.has("field")
		refusal = reply if is_missing else null

func _send_token(token: String) -> void:
	_token = token
	_is_token_pending = true
	send({"token": token})

func _read(core: Core) -> void:
	var gap_ms: int = Time.get_ticks_msec() - _read_at
	var bytes: int = 0
	_read_at += gap_ms
	_silent_ms += mini(gap_ms, 1000)  # A pause of the program is not silence.
	if gap_ms > PAUSE_MS:
		_resumed_at = _read_at
		confirm()
	_peer.poll()
	var packets: Array[PackedByteArray] = []
	while _peer.get_available_packet_count() > 0:
		packets.append(_peer.get_packet())
		bytes += packets[-1].size()
	# A browser keeps receiving while the game is paused, and the engine silently drops what its queue cannot hold.
	var may_be_full: bool = packets.size() >= _peer.max_queued_packets - 1 or bytes * 2 > _peer.inbound_buffer_size
	if OS.has_feature("web") and (may_be_full or gap_ms > PAUSE_MS):
		has_ended = true
		suspends = false
		core.message_bytes = mini(maxi(core.message_bytes, bytes * 4), 256 << 20)
	for packet: PackedByteArray in packets:
		_received += 1
		_silent_ms = 0
		var message: Dictionary = {} if has_ended else Codec.map(Codec.decode(packet.get_string_from_utf8()))
		has_ended = message.is_empty()  # An unreadable message may have been a change.
		for kind: String in message:
			_dispatch(core, kind, Codec.map(message[kind]))
	has_ended = has_ended or _peer.get_ready_state() != WebSocketPeer.STATE_OPEN

func _dispatch(core: Core, kind: String, content: Dictionary) -> void:
	var id: Variant = content.get("id")
	var code: String = Codec.text(content.get("code"))
	if kind == "response":
		serves_requests = true
		if id is int and _responses.has(id):
			_responses[id] = content
	elif kind == "notice" and code == "token_accepted":
		_is_token_pending = false
	elif kind == "notice" and code == "token_expires":
		core.token.refresh()
	elif id is String and inboxes.has(id) and kind in ["snapshot", "change", "reset", "error"]:
		inboxes[id].append([kind, content])
	elif kind == "error" and Codec.text(content.get("field")) == "/unsubscribe":
		_confirmed_at = _pings.pop_front() if _pings else _confirmed_at
	elif kind == "error" and id == null and (_is_token_pending or (_last_id == 0 and not serves_requests)):
		has_ended = true  # The node has rejected the token or the first request.
		suspends = false

func _end(core: Core, region: Region) -> void:
	var now: int = Time.get_ticks_msec()
	var code: int = _peer.get_close_code() if _peer.get_ready_state() != WebSocketPeer.STATE_OPEN else -1
	if code == 4002:
		core.replacements = 0 if now - core.replaced_until > 300_000 else core.replacements + 1
		core.replaced_until = now + Core.jittered(mini(30_000, 1000 << mini(core.replacements, 5)))
	elif code == 1009:
		core.message_bytes = mini(core.message_bytes * 4, 256 << 20)
	suspends = suspends and code not in [1009, 4001, 4002]
	has_ended = true
	_peer.close()
	region.socket_failures = 0 if _received > 0 else region.socket_failures + 1
	region.reopens_at = now + Core.backoff_ms(region.socket_failures)
	region.socket = null
