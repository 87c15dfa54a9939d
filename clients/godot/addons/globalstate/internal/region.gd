## One address of the client's list, and what the client has learned about it.

const Overload = preload("overload.gd")

static var _url: RegEx = RegEx.create_from_string(r"^http(s?)://(\[[\w:.]+\]|[\w.-]+)(?::(\d{1,5}))?(/[!-~]*)?\z")

var index: int
var host: String  # It is empty if the URL is invalid.
var port: int
var prefix: String
var is_secure: bool
var stream: String
var name: Variant  # The latest Idempotency-Region. It is "" if the node sends none, and null until that is known.
var suspended_until: int
var overload: Overload = Overload.new()
var is_catching_up: bool
var is_naming: bool
var http_attempts: int
var is_asking_for_heir: bool
var heir_answer: Dictionary = {}  # The name, the index of its deciding region or -1, and the time of the answer.
var socket: RefCounted  # See socket.gd, which also manages the next two members.
var socket_failures: int
var reopens_at: int
var _failures: int

func _init(position: int, address: Variant) -> void:
	var given: Dictionary = address if address is Dictionary else {"url": address}
	var url: String = str(given.get("url")).strip_edges().rstrip("/")
	var parts: RegExMatch = _url.search(url)
	index = position
	stream = str(given.get("stream", "ws" + url.trim_prefix("http") + "/stream"))
	if parts:
		is_secure = parts.get_string(1) != ""
		host = parts.get_string(2).lstrip("[").rstrip("]")
		port = parts.get_string(3).to_int() if parts.get_string(3) else 443 if is_secure else 80
		prefix = parts.get_string(4)

func is_suspended() -> bool:
	return Time.get_ticks_msec() < suspended_until

## Without a duration, the suspension doubles with each failure. Attempts that fail together count once.
func suspend(ms: int = 0) -> void:
	if ms > 0 or not is_suspended():
		ms = ms if ms > 0 else mini(30_000, 250 << _failures)
		suspended_until = maxi(suspended_until, Time.get_ticks_msec() + ms)
		_failures = mini(_failures + 1, 7)

func resume() -> void:
	_failures = 0
	suspended_until = 0
