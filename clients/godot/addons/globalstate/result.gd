class_name GlobalStateResult
extends RefCounted
## How a call or a live query has ended.

enum Outcome {
	OK,
	REJECTED,  ## The write was not applied, unless [member code] is [code]not_yet_stored[/code].
	NOT_SENT,  ## No region can have applied the call.
	UNCERTAIN,  ## The write may have been applied. Resend it with [member key].
	CANCELED,  ## The client was closed, or the owner was freed. A write may still be applied.
}

const Codec = preload("internal/codec.gd")

var outcome: Outcome
var status: int  ## The HTTP status, or 0 without a response.
var headers: Dictionary  ## The response's headers, with names in lowercase.
var body: Dictionary  ## The response's body, which is a problem document after a rejection.
var key: String  ## The idempotency key of a write.
var ok: bool:
	get: return outcome == Outcome.OK
## The state of the aggregate that was read or written, as a dictionary. It is null if [member state_omitted] is true.
var state: Variant:
	get:
		if state_omitted:
			return null
		return Codec.map(body.get("state"))
## The write only appended or scored, and the state exceeds 64 KiB. The header
## [code]Prefer: return=representation[/code] prevents that.
var state_omitted: bool:
	get: return body.has("stateOmitted")
## What an action has returned.
var value: Variant:
	get: return body.get("result")
## The problem code, such as [code]guard_failed[/code].
var code: String:
	get: return Codec.text(body.get("code"))
## What an action has passed to [code]ctx.reject[/code].
var reason: String:
	get: return Codec.text(body.get("reason"))

func _init(how: Outcome = Outcome.NOT_SENT, http_status: int = 0, document: Dictionary = {}) -> void:
	outcome = how
	status = http_status
	body = document

func _to_string() -> String:
	var cause: String = reason if reason else Codec.text(body.get("detail"))
	cause = cause if cause or code or status < 400 else "status %d" % status
	return ("%s %s %s" % [Outcome.find_key(outcome), code, cause]).strip_edges().replace("  ", " ")

## Returns the rejection of a call that the client cannot send.
static func invalid(detail: String) -> GlobalStateResult:
	return GlobalStateResult.new(Outcome.REJECTED, 400, {"code": "invalid_argument", "detail": detail})
