package globalstate

import (
	"bytes"
	"encoding/json"
	"time"

	"globalstate/op"
)

// JSON is an encoded JSON value. It can be written back unchanged, for example as the state of Put.
type JSON []byte

// omitted stands for an omitted state. It is not valid JSON, so that nothing can decode or write it.
const omitted = "(omitted)"

// Decode works like json.Unmarshal, except that a number in an interface value becomes a json.Number, so 64-bit
// integers stay exact. Decoding an empty JSON leaves the target unchanged.
func (j JSON) Decode(target any) error {
	if len(j) == 0 {
		return nil
	}
	if string(j) == omitted {
		return ErrStateOmitted
	}
	decoder := json.NewDecoder(bytes.NewReader(j))
	decoder.UseNumber()
	return decoder.Decode(target)
}

// String returns the JSON text.
func (j JSON) String() string { return string(j) }

// MarshalJSON returns the JSON text, or null if it is empty.
func (j JSON) MarshalJSON() ([]byte, error) {
	if len(j) == 0 {
		return []byte("null"), nil
	}
	return j, nil
}

// UnmarshalJSON stores a copy of the JSON text.
func (j *JSON) UnmarshalJSON(data []byte) error {
	*j = append(JSON(nil), data...)
	return nil
}

// Key identifies an aggregate.
type Key struct {
	Type string `json:"aggregateType"`
	ID   string `json:"aggregateId"`
}

// VectorClock maps a region to the number of its last event that a state includes.
type VectorClock map[string]int64

// State is an aggregate at one version.
type State struct {
	Key
	Version     int64       `json:"version"`
	VectorClock VectorClock `json:"vectorClock"`
	// Value holds the fields. It is empty if a write left no aggregate, or if a live query did not ask for states.
	Value     JSON      `json:"state"`
	Conflicts JSON      `json:"conflicts"`
	Rights    JSON      `json:"rights"`
	Region    string    `json:"region"`
	UpdatedAt time.Time `json:"updatedAt"`
	// ExpiresAt is zero if the aggregate does not expire.
	ExpiresAt time.Time `json:"expiresAt"`
	// AlreadyApplied means that the name in Patch.Once had been used, so nothing was written.
	AlreadyApplied bool `json:"alreadyApplied"`
	// StateOmitted means that the write only scored or appended, and that the state exceeds 64 KiB. Value then fails to
	// decode, with ErrStateOmitted. The option ReturnState prevents that.
	StateOmitted bool `json:"stateOmitted,omitempty"`
	// ETag is the argument for IfMatch and BaseVersion. Only calls for a single aggregate set it.
	ETag string `json:"-"`
}

// StatePage is a page of the aggregates of a type.
type StatePage struct {
	Items []State `json:"items"`
	// Next is the cursor parameter for the next page, or "" on the last page.
	Next string `json:"next"`
}

// EntryPage is a page of a leaderboard, set, map, list or log.
type EntryPage struct {
	Entries []Entry `json:"entries"`
	Total   int64   `json:"total"`
	Season  int64   `json:"season"`
	// Final means that no event can still arrive that changes this read of the past.
	Final bool `json:"final"`
	// Cursor is the cursor parameter for the next page, or "" on the last page.
	Cursor string `json:"cursor"`
	// Next is the from parameter for the next page, or 0 on the last page.
	Next int64 `json:"next"`
	// Older is the cursor parameter that reads backward from a page of the last entries.
	Older string `json:"older"`
	// Since is the since parameter that returns what is new in a log after this read.
	Since string `json:"since"`
	// More means that a read with the since parameter has left out new entries.
	More bool `json:"more"`
}

// Entry is one entry of an EntryPage. The field's type determines which members are set.
type Entry struct {
	Rank   int64  `json:"rank"`
	Member string `json:"member"`
	Score  int64  `json:"score"`
	Key    string `json:"key"`
	Index  int64  `json:"index"`
	Value  JSON   `json:"value"`
	// ID names an entry of a log or list.
	ID string `json:"id"`
	// Time is when a node appended a log entry.
	Time time.Time `json:"time"`
}

// Patch is a change of one aggregate. Only Ops is required.
type Patch struct {
	Ops []op.Op `json:"ops"`
	// Once names the whole change, which the aggregate then accepts only once.
	Once            string `json:"once,omitempty"`
	EventType       string `json:"eventType,omitempty"`
	Data            any    `json:"data,omitempty"`
	Metadata        any    `json:"metadata,omitempty"`
	ExpectedVersion *int64 `json:"expectedVersion,omitempty"`
}

// NewEvent is an event to write. It has either Type, ID and Ops for one aggregate, or Changes for several aggregates,
// which every region applies atomically.
type NewEvent struct {
	EventType       string      `json:"eventType"`
	Type            string      `json:"aggregateType,omitempty"`
	ID              string      `json:"aggregateId,omitempty"`
	Ops             []op.Op     `json:"ops,omitempty"`
	Once            string      `json:"once,omitempty"`
	ExpectedVersion *int64      `json:"expectedVersion,omitempty"`
	Changes         []NewChange `json:"changes,omitempty"`
	Data            any         `json:"data,omitempty"`
	Metadata        any         `json:"metadata,omitempty"`
}

// NewChange is the part of a NewEvent that changes one of several aggregates.
type NewChange struct {
	Type            string  `json:"aggregateType"`
	ID              string  `json:"aggregateId"`
	Ops             []op.Op `json:"ops,omitempty"`
	ExpectedVersion *int64  `json:"expectedVersion,omitempty"`
}

// EventChange is the effect of an event on one aggregate.
type EventChange struct {
	Key
	Version     int64       `json:"version"`
	VectorClock VectorClock `json:"vectorClock"`
	Ops         []op.Op     `json:"ops"`
}

// Event is a written event. An event on several aggregates has Changes instead of the embedded EventChange.
type Event struct {
	EventChange
	Changes   []EventChange `json:"changes"`
	EventID   string        `json:"eventId"`
	EventType string        `json:"eventType"`
	Region    string        `json:"region"`
	Actor     string        `json:"actor"`
	Timestamp time.Time     `json:"timestamp"`
	Data      JSON          `json:"data"`
	Metadata  JSON          `json:"metadata"`
	// AlreadyApplied means that the name in NewEvent.Once had been used, so no event was written.
	AlreadyApplied bool `json:"alreadyApplied"`
	// AlsoChanged lists the other aggregates of an event that is returned for only one of its aggregates.
	AlsoChanged []Key `json:"alsoChanged"`
}

// aggregates returns all aggregates that the event changed.
func (e Event) aggregates() []Key {
	keys := append([]Key{}, e.AlsoChanged...)
	if len(e.Changes) == 0 {
		return append(keys, e.Key)
	}
	for _, change := range e.Changes {
		keys = append(keys, change.Key)
	}
	return keys
}

// BatchResult is the result of one event of a batch. Problem is nil unless the event was rejected.
type BatchResult struct {
	Event
	Problem *Problem `json:"error"`
}
