extends GlobalStateResult
## The result of one attempt, and its class (specification, section 3).

const SUSPENDING: Array[String] = ["overloaded", "starting", "clock_wrong", "store_unavailable", "out_of_memory",
		"request_timeout", "region_retired", "standby", "draining", "shutting_down"]
const TEMPORARY: Array[String] = ["rate_limited", "not_caught_up", "wrong_region"]
const UNCERTAIN: Array[String] = ["store_outcome_unknown", "not_yet_stored", "shutting_down"]

var pause_ms: int
var is_final: bool
var is_uncertain: bool
var is_load: bool
var suspends: bool = true

## Records a response. `document` is null if the body is empty or not JSON.
func receive(http_status: int, fields: Dictionary, document: Variant, needs_body: bool) -> void:
	if http_status < 200 or (http_status < 400 and needs_body and document is not Dictionary):
		return
	outcome = Outcome.OK if http_status < 400 else Outcome.REJECTED
	status = http_status
	body = Codec.map(document)
	for name: String in fields:
		headers[name.to_lower()] = str(fields[name])
	is_load = code == "overloaded" and is_same(body.get("load"), true)
	pause_ms = Codec.number(body.get("retryAfterMs")) if is_load else 0
	pause_ms = pause_ms if pause_ms > 0 else str(headers.get("retry-after", 0)).to_int() * 1000
	var is_from_proxy: bool = status >= 500 and code == ""
	var is_pending: bool = code != "" and Codec.text(body.get("failover")) == "pending"
	is_uncertain = is_from_proxy or code in UNCERTAIN
	suspends = is_from_proxy or (code in SUSPENDING and not is_load)
	is_final = not (is_uncertain or suspends or is_load or is_pending or code in TEMPORARY)
