## One period in which a region rejects calls for its load (specification, rules 16.2 and 16.3).

const LINGER_MS: int = 3000
const BUDGET: int = 10
const REGAIN_MS: int = 500

var tokens: int
var is_hopeless: bool
var _since: int = Time.get_ticks_msec()
var _until: int
var _patience_ms: int
var _burst: int
var _backlog: int
var _served: int
var _has_reads: bool

func is_active() -> bool:
	return Time.get_ticks_msec() < _until

func extend(pause_ms: int) -> void:
	_until = maxi(_until, Time.get_ticks_msec() + pause_ms + LINGER_MS)

func join(is_read: bool, began: int, end: int) -> void:
	var age: int = Time.get_ticks_msec() - _since
	_backlog += 1
	_burst += int(began < _since + 1000)
	_patience_ms = maxi(_patience_ms, end - Time.get_ticks_msec())
	_has_reads = _has_reads or is_read
	if age >= 5000 and _backlog > 2 * _burst and 3 * _backlog * age > 2 * (_served + BUDGET) * _patience_ms:
		is_hopeless = true

func serve(is_read: bool, is_backlog: bool) -> void:
	if not is_hopeless and (_has_reads or not is_read):
		_served += 1
		_backlog -= int(is_backlog and _backlog > 0)
		tokens = mini(tokens + 2, _backlog)
