## What the calls and live queries of a client share. It also makes single attempts.
## All waiting is done by coroutines that check their condition once in each frame.

const Causal = preload("causal.gd")
const Codec = preload("codec.gd")
const Overload = preload("overload.gd")
const Region = preload("region.gd")
const Reply = preload("reply.gd")
const Request = preload("request.gd")
const Socket = preload("socket.gd")
const Token = preload("token.gd")
const ATTEMPT_MS: int = 5000
const HTTP_ATTEMPTS_MAX: int = 64
const REMEMBERED: int = 10_000

var frame: Signal:  # The tree also emits this signal while it is paused.
	get: return (Engine.get_main_loop() as SceneTree).process_frame
var regions: Array[Region] = []
var mistake: String  # Why the client cannot work, or "".
var token: Token = Token.new()
var causal: Causal = Causal.new()
var tls_options: TLSOptions = TLSOptions.client()
var web_socket_requests: bool = true
var is_closed: bool
var running_keys: Dictionary = {}
var uncertain_keys: Dictionary = {}  # The regions that may have applied each write, and its Idempotency-Region.
var volatile_types: Dictionary = {}
var replacements: int = -1
var replaced_until: int
var message_bytes: int = 16 << 20  # The size of a WebSocket's receive buffer.
var _preferred: int
var _turn: int
var _asks_for_room_at: int
var _budget_full_at: int

func _init(addresses: Array) -> void:
	mistake = "" if addresses else "the client has no regions. "
	for address: Variant in addresses:
		regions.append(Region.new(regions.size(), address))
		if regions[-1].host == "" or regions[-1].port > 65535:
			mistake = "%s is not an HTTP or HTTPS URL. " % [address]

static func jittered(ms: int) -> int:
	return int(ms * RandomNumberGenerator.new().randf_range(0.5, 1.0))  # A game may seed the global generator.

static func backoff_ms(attempt: int) -> int:
	return jittered(mini(2000, 50 << mini(attempt, 6)))

## Adds an entry, and keeps at least the newest REMEMBERED ones.
static func remember(memory: Dictionary, key: Variant, value: Variant) -> void:
	memory.erase(key)
	memory[key] = value
	if memory.size() > 2 * REMEMBERED:
		for oldest: Variant in memory.keys().slice(0, REMEMBERED):
			memory.erase(oldest)

static func empty_read(timeout_ms: int) -> Request:
	return Request.new("POST", "/state/read", timeout_ms, '{"aggregates":[]}')

func is_canceled(request: Request) -> bool:
	return is_closed or (request.owner_id != 0 and not is_instance_id_valid(request.owner_id))

func is_over(request: Request) -> bool:
	return is_canceled(request) or Time.get_ticks_msec() >= request.end

func sleep(request: Request, ms: int) -> void:
	var until: int = Time.get_ticks_msec() + ms
	while Time.get_ticks_msec() < until and not is_over(request):
		await frame

## Waits for at most a share of the request's time. Returns false if the region or the request has failed meanwhile.
func wait_while(condition: Callable, region: Region, request: Request, share: float) -> bool:
	var until: int = Time.get_ticks_msec() + int((request.end - Time.get_ticks_msec()) * share)
	var suspended_until: int = region.suspended_until
	while condition.call() and Time.get_ticks_msec() < until and not is_canceled(request):
		await frame
		if region.suspended_until > suspended_until:
			return false
	return not is_over(request)

## Updates `token.current`. Returns false if the application has not provided a token in time.
func get_token(request: Request) -> bool:
	var answers: int = token.answers
	while token.answers == answers and not is_over(request):
		token.refresh()
		if token.answers == answers:
			await frame
	return token.answers != answers and not token.has_failed

func choose(excluded: Array[Region] = []) -> Region:
	var best: Region = null
	for region: Region in [regions[_preferred]] + regions:
		var is_better: bool = best == null or (best.is_suspended() and region.suspended_until < best.suspended_until)
		best = region if is_better and region not in excluded else best
	return best

## Live queries share a WebSocket, so a new one joins the others.
func choose_for_queries(excluded: Array[Region]) -> Region:
	for region: Region in regions:
		if region.socket and (region.socket as Socket).inboxes:
			return region
	return choose(excluded)

## Takes a token for a retry after a load rejection (rule 16.3).
func may_retry(overload: Overload) -> bool:
	var full_at: int = maxi(_budget_full_at, Time.get_ticks_msec()) + Overload.REGAIN_MS
	if overload.tokens > 0 or not overload.is_active():
		overload.tokens -= 1
	elif full_at <= Time.get_ticks_msec() + Overload.BUDGET * Overload.REGAIN_MS:
		_budget_full_at = full_at
	else:
		overload.extend(0)
		return false
	return true

## May ask another region for room after an attempt (rules 16.4 and 16.5). The caller does not wait for that.
func review_load(region: Region, is_rejected: bool) -> void:
	var count: int = regions.size() if is_rejected else _preferred
	if count == 0 or Time.get_ticks_msec() < _asks_for_room_at or region != choose():
		return
	_turn += int(_turn % count == region.index)
	_asks_for_room_at = Time.get_ticks_msec() + jittered(10_000 if is_rejected else 30_000)
	var other: Region = regions[_turn % count]
	_turn += 1
	if other != region:
		var reply: Reply = await exchange(other, empty_read(2000), {"prefer": "room"})
		if reply.ok:
			_preferred = other.index
			_turn = 0
			_asks_for_room_at = Time.get_ticks_msec() + jittered(30_000)

## Asks the other regions which one decides the uncertain writes for a name (rules 3.10 and 3.11).
func ask_for_heir(own: Region, name: String) -> void:
	var decider: int = own.index
	own.is_asking_for_heir = true
	for region: Region in regions.filter(func(other: Region) -> bool: return other != own):
		var reply: Reply = await exchange(region, empty_read(2000), {"idempotency-region": name})
		if reply.is_final:
			decider = {"heir": region.index, "pending": -1}.get(reply.body.get("failover"), own.index)
			if decider >= 0:
				break
	if decider != own.index:
		own.suspend(30_000)
	own.heir_answer = {"name": name, "decider": decider, "at": Time.get_ticks_msec()}
	own.is_asking_for_heir = false

## Sends a request once, and records what the reply shows about the region.
func exchange(region: Region, request: Request, extra_headers: Dictionary = {}) -> Reply:
	var reply: Reply = Reply.new()
	if is_over(request):
		return reply
	var socket: Socket = Socket.of(self, region) if web_socket_requests and request.fits_socket else null
	socket = socket if socket and socket.serves_requests and socket.has_token(token.current) else null
	var is_long_poll: bool = request.is_read and "wait=" in request.path
	var queues: bool = socket == null and request.records_causal_token and not is_long_poll  # Questions never queue.
	var is_full: Callable = func() -> bool: return region.http_attempts >= HTTP_ATTEMPTS_MAX
	if queues and (not await wait_while(is_full, region, request, 0.8) or is_full.call()):
		return reply
	var headers: Dictionary = request.headers.merged(extra_headers, true)
	var ms: int = mini(ATTEMPT_MS + request.wait_ms, request.end - Time.get_ticks_msec())
	var deadline: String = "deadline=%d" % maxi(1, ms - mini(1000, int(ms * 0.2)))
	headers["prefer"] = "%s, %s" % [headers["prefer"], deadline] if headers.has("prefer") else deadline
	var sent_at: int = causal.clock
	if socket:
		await socket.exchange(self, request, headers, ms, reply)
	else:
		region.http_attempts += int(queues)
		await _fetch(region, request, headers, Time.get_ticks_msec() + ms, reply)
		region.http_attempts -= int(queues)
	if reply.is_final:
		region.resume()
	elif reply.suspends and not is_canceled(request):
		var is_excused: bool = reply.status == 0 and reply.is_uncertain and region.overload.is_active()
		if not is_excused or (socket and socket.has_ended):
			region.suspend(reply.pause_ms)
	if reply.is_load:
		if not region.overload.is_active():
			region.overload = Overload.new()
			_asks_for_room_at = maxi(_asks_for_room_at, Time.get_ticks_msec() + jittered(10_000))
		region.overload.extend(reply.pause_ms)
	region.name = reply.headers.get("idempotency-region", region.name)
	var carried: String = headers.get("causal-token", "")
	var rest: String = Codec.text(reply.body.get("causalToken"))
	if reply.code == "causal_token_lost" and carried and rest and rest != carried:
		causal.repair(carried, rest, reply)
		reply.is_final = false  # The call is retried at once with the repaired token.
	elif request.records_causal_token and reply.headers.has("causal-token"):
		causal.record(region.index, str(reply.headers["causal-token"]), sent_at, carried if reply.ok else "")
	return reply

## Each HTTP attempt has its own connection, because the engine cannot tell whether an idle one is still intact.
func _fetch(region: Region, request: Request, headers: Dictionary, end: int, reply: Reply) -> void:
	headers.merge({"content-type": "application/json"} if request.body else {})
	# The engine sends no length for an empty body, which some load balancers reject.
	headers.merge({"content-length": 0} if request.body == "" and request.method in ["POST", "PUT", "PATCH"] else {})
	headers.merge({"authorization": "Bearer " + token.current} if token.current else {})
	var lines: Array = headers.keys().map(func(name: String) -> String: return "%s: %s" % [name, headers[name]])
	var client: HTTPClient = HTTPClient.new()
	client.connect_to_host(region.host, region.port, tls_options if region.is_secure else null)
	var status: int = 0
	var length: int = 0
	var fields: Dictionary = {}
	var bytes: PackedByteArray = []
	while not is_canceled(request):
		client.poll()
		if not reply.is_uncertain and client.get_status() == HTTPClient.STATUS_CONNECTED and not is_over(request):
			reply.is_uncertain = true
			var method: HTTPClient.Method = Request.METHODS.find(request.method) as HTTPClient.Method
			client.request(method, region.prefix + request.path, lines, request.body)
		elif reply.is_uncertain and status == 0 and client.has_response():
			status = client.get_response_code()
			length = client.get_response_body_length()
			fields = client.get_response_headers_as_dictionary()
		while status != 0 and client.get_status() == HTTPClient.STATUS_BODY:
			var chunk: PackedByteArray = client.read_response_body_chunk()
			bytes.append_array(chunk)
			if chunk.is_empty():
				break
		if status != 0 and client.get_status() != HTTPClient.STATUS_BODY:
			if bytes.size() >= length:
				var document: Variant = Codec.decode(bytes.get_string_from_utf8())
				reply.receive(status, fields, document, request.is_action or not bytes.is_empty())
			break
		if Time.get_ticks_msec() >= end or client.get_status() not in [HTTPClient.STATUS_RESOLVING,
				HTTPClient.STATUS_CONNECTING, HTTPClient.STATUS_REQUESTING, HTTPClient.STATUS_BODY]:
			break
		await frame
