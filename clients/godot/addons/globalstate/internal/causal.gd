## The causal tokens that no later token is known to cover (specification, section 4).

var clock: int  # Orders requests and responses.
var _marks: Array[Dictionary] = []  # Each has a token, the index of its region or -1, and the time of its arrival.
var _loss: GlobalStateResult
var _reported_at: int

func newest() -> String:
	return _marks[-1]["token"] if _marks else ""

func add(token: String) -> void:
	if token:
		record(-1, token, 0, "")
	else:
		_marks.clear()
		_loss = null

func record(region: int, token: String, sent_at: int, carried: String) -> void:
	clock += 1
	_marks = _marks.filter(func(mark: Dictionary) -> bool:
		return mark["token"] not in [token, carried] and (mark["region"] != region or mark["at"] > sent_at))
	_marks.append({"token": token, "region": region, "at": clock})

## Returns the tokens that the region must reach before it serves a call.
func foreign(region: int) -> Array[String]:
	var tokens: Array[String] = []
	for mark: Dictionary in _marks:
		if mark["region"] != region and mark["token"] not in tokens:
			tokens.append(mark["token"])
	return tokens

func repair(token: String, rest: String, problem: GlobalStateResult) -> void:
	for mark: Dictionary in _marks:
		if mark["token"] == token:
			mark.merge({"token": rest, "region": -1}, true)
			_loss = problem if mark["at"] > _reported_at else _loss

## Returns the rejection with which one call reports lost writes, or null.
func take_loss() -> GlobalStateResult:
	var loss: GlobalStateResult = _loss
	_reported_at = clock if loss else _reported_at
	_loss = null
	return loss
