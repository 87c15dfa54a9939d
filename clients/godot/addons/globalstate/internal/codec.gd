## JSON with exact integers (specification, section 9). The engine's parser turns every number into a float, and its
## writer produces "7.0" for a whole float, and invalid JSON for control characters.

const DEPTH_MAX: int = 100
const EXACT_MAX: float = 9007199254740992.0  # Up to 2^53, a float represents every integer.

# The first alternative skips strings.
static var _long_integer: RegEx = RegEx.create_from_string(
		r'"(?:[^"\\]++|\\.)*+"(*SKIP)(*FAIL)|(?<![\d.eE+-])-?\d{16,}+(?![.eE])')
static var _control: RegEx = RegEx.create_from_string(r"[\x01-\x1f]")
# A long integer passes the parser as a string with this prefix, which no other party can guess.
static var _mark: String = Crypto.new().generate_random_bytes(16).hex_encode()

## Returns null if the text is not JSON. Whole numbers become integers.
static func decode(json: String) -> Variant:
	var parser: JSON = JSON.new()
	return _restore(parser.data) if parser.parse(_long_integer.sub(json, '"%s$0"' % _mark, true)) == OK else null

static func _restore(value: Variant) -> Variant:
	if value is Array or value is Dictionary:
		for index: Variant in len(value) if value is Array else value:
			value[index] = _restore(value[index])
	elif value is float:
		var real: float = value
		return type_convert(real, TYPE_INT) if _is_whole(real) else value
	elif value is String and str(value).begins_with(_mark):
		return _parse_integer(str(value).trim_prefix(_mark))
	return value

static func _parse_integer(digits: String) -> Variant:
	var limit: String = "-9223372036854775808" if digits.begins_with("-") else "9223372036854775807"
	if digits.length() < limit.length() or (digits.length() == limit.length() and digits <= limit):
		return digits.to_int()
	return digits.to_float()

static func _is_whole(real: float) -> bool:
	return absf(real) <= EXACT_MAX and real == floorf(real)

## Writes whole floats as integers. Appends a message to `mistakes` if JSON cannot represent the value.
static func encode(value: Variant, mistakes: Array[String] = [], depth: int = 0) -> String:
	var parts: PackedStringArray = []
	var type: int = typeof(value)
	if depth > DEPTH_MAX:
		mistakes.append("a value contains itself or is nested too deeply")
	elif type in [TYPE_NIL, TYPE_BOOL, TYPE_INT]:
		return JSON.stringify(value)
	elif type == TYPE_FLOAT:
		var real: float = value
		if is_finite(real):
			return str(int(real)) if _is_whole(real) else JSON.stringify(real, "", false, true)
		mistakes.append("JSON cannot represent %s" % real)
	elif type in [TYPE_STRING, TYPE_STRING_NAME]:
		var string: String = str(value).replace("\\", "\\\\").replace('"', '\\"')
		var found: RegExMatch = _control.search(string)
		while found:
			string = string.replace(found.get_string(), "\\u%04x" % found.get_string().unicode_at(0))
			found = _control.search(string)
		return '"%s"' % string
	elif type == TYPE_DICTIONARY or type >= TYPE_ARRAY:  # The packed arrays follow TYPE_ARRAY.
		var count: int = mistakes.size()
		for item: Variant in value:
			var part: String = encode(item, mistakes, depth + 1)
			if type == TYPE_DICTIONARY:
				part = part if part.begins_with('"') else encode(part)  # A name must be a string.
				part += ":" + encode(value[item], mistakes, depth + 1)
			parts.append(part)
			if mistakes.size() > count:
				break
		return ("{%s}" if type == TYPE_DICTIONARY else "[%s]") % ",".join(parts)
	else:
		mistakes.append("JSON cannot represent a value of the type %s" % type_string(type))
	return "null"

## This function and the next two return an empty value if the argument has another type.
static func map(value: Variant) -> Dictionary:
	return value if value is Dictionary else {}

static func text(value: Variant) -> String:
	return value if value is String else ""

static func number(value: Variant) -> int:
	return value if value is int else 0
