// Package op builds the operations of a write. Each path is a JSON Pointer, such as "/inventory/sword".
package op

import (
	"strings"
	"time"
)

// Op is one operation, with the members that the HTTP API defines. In operations that a node returned, numbers are
// json.Number values.
type Op map[string]any

// Number is a value that Max, Min, AtLeast and AtMost accept. Integers keep their exact value.
type Number interface {
	~int | ~int32 | ~int64 | ~uint32 | ~float64
}

var pointerEscapes = strings.NewReplacer("~", "~0", "/", "~1")

// Path joins field names into a JSON Pointer. Use it for names that come from players, which may contain "/" or "~".
func Path(names ...string) string {
	path := ""
	for _, name := range names {
		path += "/" + pointerEscapes.Replace(name)
	}
	return path
}

// Set replaces a field with a value that encoding/json can encode.
func Set(path string, value any) Op { return Op{"op": "set", "path": path, "value": value} }

// Unset removes a field.
func Unset(path string) Op { return Op{"op": "unset", "path": path} }

// Increment adds to a counter. A negative amount subtracts.
func Increment(path string, by int64) Op { return Op{"op": "increment", "path": path, "by": by} }

// IncrementOnce adds a grant to a counter. A grant counts once for each name, even if several regions apply it.
func IncrementOnce(path string, by int64, name string) Op {
	return Op{"op": "increment", "path": path, "by": by, "once": name}
}

// CreateBounded creates a counter that no region can take below the bound.
func CreateBounded(path string, bound, initial int64) Op {
	return Op{"op": "create", "path": path, "type": "bounded_counter", "bound": bound, "initial": initial}
}

// Transfer moves rights, this region's share of a bounded counter, to another region.
func Transfer(path, region string, by int64) Op {
	return Op{"op": "transfer", "path": path, "to": region, "by": by}
}

// Add adds an element to a set.
func Add(path string, value any) Op { return Op{"op": "add", "path": path, "value": value} }

// Remove removes an element from a set.
func Remove(path string, value any) Op { return Op{"op": "remove", "path": path, "value": value} }

// Max keeps the greater of the field and the value.
func Max[N Number](path string, value N) Op { return Op{"op": "max", "path": path, "by": value} }

// Min keeps the smaller of the field and the value.
func Min[N Number](path string, value N) Op { return Op{"op": "min", "path": path, "by": value} }

// Enable turns a flag on.
func Enable(path string) Op { return Op{"op": "enable", "path": path} }

// Disable turns a flag off.
func Disable(path string) Op { return Op{"op": "disable", "path": path} }

// Observe adds a value to an estimate of the number of distinct values.
func Observe(path string, value any) Op { return Op{"op": "observe", "path": path, "value": value} }

// SetScore replaces the score of a leaderboard's member.
func SetScore(path, member string, to int64) Op { return score(path, member, "to", to) }

// AddScore adds to the score of a leaderboard's member.
func AddScore(path, member string, by int64) Op { return score(path, member, "by", by) }

// MaxScore keeps the greater of the member's score and the value.
func MaxScore(path, member string, value int64) Op { return score(path, member, "max", value) }

// MinScore keeps the smaller of the member's score and the value.
func MinScore(path, member string, value int64) Op { return score(path, member, "min", value) }

func score(path, member, kind string, value int64) Op {
	return Op{"op": "score", "path": path, "member": member, kind: value}
}

// InSeason returns a score operation that fails with wrong_season unless the leaderboard is in that season.
func InSeason(season int64, score Op) Op {
	result := Op{}
	for name, value := range score {
		result[name] = value
	}
	result["season"] = season
	return result
}

// Strike permanently removes a member from an ended season of a leaderboard.
func Strike(path, member string, season int64) Op {
	return Op{"op": "strike", "path": path, "member": member, "season": season}
}

// Reset starts a new season of a leaderboard.
func Reset(path string, season int64) Op { return Op{"op": "reset", "path": path, "season": season} }

// Insert inserts values into a list, before the element at the index.
func Insert(path string, index int, values ...any) Op {
	return Op{"op": "insert", "path": path, "index": index, "values": values}
}

// Delete removes count elements from a list or log, starting at the index.
func Delete(path string, index, count int) Op {
	return Op{"op": "delete", "path": path, "index": index, "count": count}
}

// UpdateEntry replaces the value of a log entry. The write fails if the entry does not exist.
func UpdateEntry(path, id string, value any) Op {
	return Op{"op": "update", "path": path, "id": id, "value": value}
}

// DeleteEntry removes an entry of a log or list. The write fails if the entry does not exist.
func DeleteEntry(path, id string) Op { return Op{"op": "delete", "path": path, "id": id} }

// Append adds values to a log.
func Append(path string, values ...any) Op { return Op{"op": "append", "path": path, "values": values} }

// AppendAndKeep adds values to a log and drops all but its last keep entries.
func AppendAndKeep(path string, keep int, values ...any) Op {
	return Op{"op": "append", "path": path, "values": values, "keep": keep}
}

// ExpireIn deletes the aggregate after the duration, rounded up to whole seconds.
func ExpireIn(duration time.Duration) Op {
	return Op{"op": "expire", "inSeconds": int64((duration + time.Second - 1) / time.Second)}
}

// ExpireAt deletes the aggregate at the given time.
func ExpireAt(at time.Time) Op {
	return Op{"op": "expire", "at": at.UTC().Format("2006-01-02T15:04:05.000Z")}
}

// Persist cancels the aggregate's expiry.
func Persist() Op { return Op{"op": "expire", "at": nil} }

// Condition is an argument of Require.
type Condition struct {
	member string
	value  any
}

// Require rejects the whole write unless the field meets all conditions. The path "" names the aggregate itself.
func Require(path string, conditions ...Condition) Op {
	op := Op{"op": "require", "path": path}
	for _, condition := range conditions {
		op[condition.member] = condition.value
	}
	return op
}

// AtLeast requires a number that is not below the limit.
func AtLeast[N Number](limit N) Condition { return Condition{"min", limit} }

// AtMost requires a number that is not above the limit.
func AtMost[N Number](limit N) Condition { return Condition{"max", limit} }

// Equals requires exactly this value.
func Equals(value any) Condition { return Condition{"equals", value} }

// Exists requires that the field exists, or that it does not.
func Exists(exists bool) Condition { return Condition{"exists", exists} }

// Contains requires a set that has this element.
func Contains(value any) Condition { return Condition{"contains", value} }

// Reason sets the Reason of the problem that the node returns if a condition fails.
func Reason(reason string) Condition { return Condition{"reason", reason} }
