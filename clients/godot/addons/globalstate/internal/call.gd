## Retries one call until it has an outcome (specification, sections 1 to 5, 13 and 16). A write that one region may
## have applied goes to no other, unless it is repeatable or the other region is the heir.

const Core = preload("core.gd")
const Region = preload("region.gd")
const Reply = preload("reply.gd")
const Request = preload("request.gd")
const Socket = preload("socket.gd")
const Outcome = GlobalStateResult.Outcome
## Like most problems with status 422, these show that the region did not find the key and ran the action.
const AFTER_RUN: Array[String] = ["insufficient_rights", "wrong_season", "erased"]
const PLACEMENT: Array[String] = ["wrong_shard", "cross_shard", "shard_required"]
const LOST: String = "causal_token_lost"

var _core: Core
var _request: Request
var _type: String
var _began: int = Time.get_ticks_msec()
var _unsure: Array = []  # The indexes of the regions that may have applied the write.
var _name: Variant  # The write's Idempotency-Region, or null if the next attempt takes that of its region.
var _is_fenced: bool  # The write has a key and is not repeatable.
var _asks_for_heir_at: int = _began + 1000
var _answered_at: int = _began
var _problem: Reply  # The last temporary problem.
var _attempts: int
var _is_backlog: bool

func _init(core: Core, request: Request) -> void:
	_core = core
	_request = request
	_type = request.path.get_slice("/", 2) if request.path.begins_with("/state/") else ""

func run() -> GlobalStateResult:
	var key: String = "" if _request.has_generated_key and _core.volatile_types.has(_type) else _request.key
	_request.key = key
	_is_fenced = key != "" and not _request.is_repeatable
	if not _is_fenced:
		return await _retry()
	while _core.running_keys.has(key):
		if _core.is_over(_request):
			return _fail(Outcome.UNCERTAIN, "another call with this key is in progress")
		await _core.frame
	if _core.uncertain_keys.has(key):
		_unsure = _core.uncertain_keys[key][0]
		_name = _core.uncertain_keys[key][1]
		_asks_for_heir_at = 0
	_core.running_keys[key] = true
	var result: GlobalStateResult = await _retry()
	_core.running_keys.erase(key)
	_core.uncertain_keys.erase(key)
	if _unsure and not result.ok:
		Core.remember(_core.uncertain_keys, key, [_unsure, _name])
	return result

func _fail(outcome: Outcome, detail: String, code: String = "") -> GlobalStateResult:
	outcome = Outcome.CANCELED if _core.is_canceled(_request) else Outcome.UNCERTAIN if _unsure else outcome
	return GlobalStateResult.new(outcome, 0, {"code": code, "detail": detail})

func _choose() -> Region:
	return _core.regions[_unsure[0]] if _unsure and not _request.is_repeatable else _core.choose()

func _retry() -> GlobalStateResult:
	var misses: int = 0
	var denied: Reply = null  # A 401, which is final unless the token has changed.
	var used_token: String = ""
	while not _core.is_over(_request):
		if not await _core.get_token(_request):
			return _fail(Outcome.NOT_SENT, "the token function has not returned a token", "token_unavailable")
		if denied and _core.token.current == used_token:
			return _reject(denied, false)
		var loss: GlobalStateResult = null if _unsure else _core.causal.take_loss()
		if loss:
			return loss
		if not _unsure and misses & (misses - 1) == 0:  # Rule 3.9 explains why the name is not always renewed.
			_name = null
		used_token = _core.token.current
		var own: Region = _choose()
		var target: Region = await _find_decider(own)
		var reply: Reply = await _attempt(target) if target else Reply.new()
		denied = reply if reply.status == 401 and not denied else null
		_core.review_load(target if target else own, reply.is_load)
		if reply.code == "volatile_type" and _request.has_generated_key and _request.key and _type \
				and is_same(reply.body.get("field"), "Idempotency-Key"):
			_core.volatile_types[_type] = true
			_request.key = ""
			_is_fenced = false
			_unsure = []
		elif reply.is_final and not denied:
			target.overload.serve(_request.is_read, _is_backlog)
			return reply if reply.ok else _reject(reply, target != own or _unsure == [own.index])
		elif not denied:
			misses += int(reply.code == "wrong_region")
			if reply.is_uncertain and not _request.is_read and target.index not in _unsure:
				_unsure.append(target.index)
			if reply.code not in ["", LOST] and not (_problem and _problem.code == "not_yet_stored"):
				_problem = reply
			if (_unsure and _request.key == "") or not await _pause(own, reply):
				break
	if _problem and (not _unsure or _problem.code == "not_yet_stored") and not _core.is_canceled(_request):
		return _problem
	return _fail(Outcome.NOT_SENT, "no region has given a final response")

## Ends the call with a final error. `decides` is true if no other region can have applied the write.
func _reject(reply: Reply, decides: bool) -> GlobalStateResult:
	var follows_run: bool = (reply.status == 422 and reply.code != "too_large") or reply.code in AFTER_RUN
	var follows_lookup: bool = follows_run if _request.is_action else reply.status not in [401, 403]
	if decides and follows_lookup and reply.status < 500 and reply.code and reply.code not in PLACEMENT:
		_unsure = []
	reply.outcome = Outcome.UNCERTAIN if _unsure else Outcome.REJECTED
	return reply

## Waits for the next attempt. Returns false if the call must end instead.
func _pause(region: Region, reply: Reply) -> bool:
	var moves_on: bool = _choose() != region and not _choose().is_suspended()
	var ms: int = 0 if moves_on or reply.code == LOST else maxi(reply.pause_ms, Core.backoff_ms(_attempts))
	var needs_token: bool = reply.is_load and not _unsure
	if needs_token and not _is_backlog:
		_is_backlog = true
		region.overload.join(_request.is_read, _began, _request.end)
	while Time.get_ticks_msec() + ms < _request.end and not _core.is_canceled(_request):
		_attempts += 1
		await _core.sleep(_request, ms)
		if not needs_token or _core.may_retry(_choose().overload):
			return true
		if _choose().overload.is_hopeless:
			break
		ms = Core.backoff_ms(_attempts)
	return false

## Returns the region that gets the next attempt, or null while a failover is pending (rules 3.10 and 3.13).
func _find_decider(own: Region) -> Region:
	if not (_is_fenced and _unsure and _name) or Time.get_ticks_msec() < _asks_for_heir_at:
		return own
	var since: int = maxi(_answered_at, Time.get_ticks_msec() - 1000)
	while own.heir_answer.get("name") != _name or own.heir_answer["at"] <= since:
		if _core.is_over(_request):
			return null
		if not own.is_asking_for_heir:
			_core.ask_for_heir(own, str(_name))
		await _core.frame
	_answered_at = Time.get_ticks_msec()
	return _core.regions[own.heir_answer["decider"]] if own.heir_answer["decider"] >= 0 else null

func _attempt(region: Region) -> Reply:
	await _core.sleep(_request, 0 if region.socket_failures > 0 else region.reopens_at - Time.get_ticks_msec())
	var socket: Socket = Socket.of(_core, region) if _core.web_socket_requests and _request.fits_socket else null
	var is_opening: Callable = func() -> bool: return region.socket == socket and not socket.serves_requests
	if socket and region.socket_failures == 0 and not await _core.wait_while(is_opening, region, _request, 0.25):
		return Reply.new()
	var tokens: Array[String] = _core.causal.foreign(region.index)
	for token: String in tokens.slice(1):  # A request carries only one causal token. Calls take turns with the others.
		while region.is_catching_up and not _core.is_over(_request):
			await _core.frame
		if token in _core.causal.foreign(region.index) and not region.is_catching_up:
			region.is_catching_up = true
			var reply: Reply = await _prepare(region, {"causal-token": token})
			region.is_catching_up = false
			if not reply.is_final:
				return reply
	var needs_name: bool = _is_fenced and _name == null and region.name == null
	if needs_name and not await _core.wait_while(func() -> bool: return region.is_naming, region, _request, 1.0):
		return Reply.new()
	if needs_name and region.name == null:
		region.is_naming = true
		var reply: Reply = await _prepare(region, {})
		region.is_naming = false
		if not reply.is_final:
			return reply
		region.name = "" if region.name == null and reply.status != 401 else region.name
	var headers: Dictionary = {"causal-token": tokens[0]} if tokens else {}
	if _request.key:
		headers["idempotency-key"] = _request.key
	if _request.key and _unsure:
		headers["prefer"] = "%s, retry" % _request.headers["prefer"] if _request.headers.has("prefer") else "retry"
	_name = region.name if _name == null else _name
	if _is_fenced and _name:
		headers["idempotency-region"] = _name
	return await _core.exchange(region, _request, headers)

## Sends an empty read before an attempt. Its failure leaves the call unapplied.
func _prepare(region: Region, headers: Dictionary) -> Reply:
	var read: Request = Core.empty_read(_request.end - Time.get_ticks_msec())
	read.owner_id = _request.owner_id
	read.records_causal_token = not headers.is_empty()
	var reply: Reply = await _core.exchange(region, read, headers)
	reply.is_uncertain = false
	return reply
