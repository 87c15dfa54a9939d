## The access token, and the application's function that provides it (specification, section 5).

const PATIENCE_MS: int = 10_000  # A function that has not returned by then is called again.

var source: Variant = "":
	set(value):
		source = value
		_busy_until = 0
		if source is not Callable:
			refresh()
var current: String
var has_failed: bool
var answers: int  # Counts how often the source has answered.
var _busy_until: int

## Asks the source, unless a question is in progress.
func refresh() -> void:
	if Time.get_ticks_msec() < _busy_until:
		return
	var asked: Variant = source
	var answer: Variant = source
	if asked is Callable:
		var provider: Callable = asked
		_busy_until = Time.get_ticks_msec() + PATIENCE_MS
		answer = await provider.call() if provider.is_valid() else null
		if not is_same(asked, source):
			return
	var text: String = str(answer).strip_edges()
	has_failed = answer is not String or "\n" in text or "\r" in text or (asked is Callable and text == "")
	current = text if not has_failed else current if asked is Callable else ""
	answers += 1
	_busy_until = 0
