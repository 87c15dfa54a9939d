## What a call sends, and how it may be retried (specification, sections 2 and 13).

const Codec = preload("codec.gd")
const METHODS: Array[String] = ["GET", "HEAD", "POST", "PUT", "DELETE", "OPTIONS", "TRACE", "CONNECT", "PATCH"]
const HARMLESS: Array[String] = ["add", "remove", "unset", "max", "min", "observe", "reset", "enable", "disable",
		"require", "expire"]

static var _route: RegEx = RegEx.create_from_string(r"^(/[!-.0-~]+)+\z")
static var _socket_route: RegEx = RegEx.create_from_string(r"^/(actions/[^/]+|state/[^/]+(/[^/]+(/entries)?)?)$")
static var _header: RegEx = RegEx.create_from_string(r"^[\w-]+: [ -~]*\z")

var method: String
var path: String
var body: String
var headers: Dictionary = {}  # The names are in lowercase.
var end: int  # The deadline, in the milliseconds of Time.get_ticks_msec.
var wait_ms: int
var owner_id: int
var key: String
var has_generated_key: bool
var is_read: bool = true
var is_action: bool
var is_repeatable: bool
var fits_socket: bool  # A WebSocket serves the route. A message that is too large would close it.
var records_causal_token: bool

func _init(http_method: String, target: String, timeout_ms: int, json: String = "") -> void:
	method = http_method
	path = target
	body = json
	end = Time.get_ticks_msec() + timeout_ms

## Prepares a call of the application. Returns the caller's mistake, or "".
func configure(document: Variant, options: Dictionary) -> String:
	var mistakes: Array[String] = [set_owner(options)]
	var query: Dictionary = Codec.map(options.get("query"))
	for name: Variant in options:
		if not (str(name) in ["key", "owner"] or (str(name) in ["query", "headers"] and options[name] is Dictionary)):
			mistakes.append("the option %s is unknown or has the wrong type" % name)
	if method not in METHODS or not _route.search(path) or "?" in path:
		mistakes.append("%s %s is not a route: a name is empty or not encoded" % [method, path])
	body = "" if typeof(document) == TYPE_NIL else Codec.encode(document, mistakes)
	var given: Dictionary = Codec.map(options.get("headers"))
	for name: Variant in given:
		headers[str(name).to_lower()] = _plain(given[name])
	is_action = method == "POST" and path.begins_with("/actions/")
	is_read = method in ["GET", "HEAD"] or path == "/state/read" or (is_action and str(query.get("dryRun")) == "true")
	is_repeatable = is_read or (method == "PATCH" and _repeats(Codec.map(document)))
	fits_socket = body.to_utf8_buffer().size() <= 12_000 and _socket_route.search(path) != null
	records_causal_token = true
	key = _plain(options["key"]) if options.get("key") != null else headers.get("idempotency-key", "")
	has_generated_key = key == "" and not is_read
	key = Crypto.new().generate_random_bytes(16).hex_encode() if has_generated_key else key
	headers.erase("idempotency-key")
	for name: String in headers.merged({"key": key}):
		if not _header.search("%s: %s" % [name, headers.get(name, key)]):
			mistakes.append("the header %s must be printable ASCII" % name)
	var parameters: PackedStringArray = []
	for name: Variant in query:
		parameters.append(str(name).uri_encode() + "=" + _plain(query[name]).uri_encode())
	path += "?" + "&".join(parameters) if parameters else ""
	wait_ms = maxi(0, str(headers.get("wait", query.get("wait", 0))).to_int())
	end += wait_ms
	return "".join(mistakes.slice(0, 2))  # The first item is "" if the owner is valid.

## Returns the caller's mistake, or "".
func set_owner(options: Dictionary) -> String:
	var owner: Object = options["owner"] if is_instance_valid(options.get("owner")) else null
	owner_id = owner.get_instance_id() if owner else 0
	return "" if owner or not options.has("owner") else "the owner is not an existing object. "

static func _plain(value: Variant) -> String:
	return Codec.encode(value) if value is float else str(value)

static func _repeats(patch: Dictionary) -> bool:
	var ops: Array = patch["ops"] if patch.get("ops") is Array else [null]
	return patch.get("once") != null or ops.all(func(item: Variant) -> bool:
		var op: Dictionary = Codec.map(item)
		var name: String = str(op.get("op"))
		return (name in HARMLESS or (name == "increment" and op.get("once") != null)
				or (name == "set" and typeof(op.get("value")) in [TYPE_NIL, TYPE_BOOL, TYPE_STRING])))
