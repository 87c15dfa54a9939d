package globalstate

import "strings"

// newIDMark is not valid UTF-8, and is not part of any valid id.
const newIDMark = "\xffnew:"

// NewID returns a placeholder for the ID of a NewEvent or NewChange. Write and WriteBatch then create an aggregate
// under an id that the node chooses, and return that id. It begins with prefix, which may be empty.
func NewID(prefix string) string { return newIDMark + prefix }

// sentChange and sentEvent are the JSON forms, in which the member "prefix" replaces a placeholder.
type sentChange struct {
	ID     string  `json:"aggregateId,omitempty"`
	Prefix *string `json:"prefix,omitempty"`
	NewChange
}

type sentEvent struct {
	Prefix  *string      `json:"prefix,omitempty"`
	Changes []sentChange `json:"changes,omitempty"`
	NewEvent
}

func splitNewID(id string) (string, *string) {
	if !strings.HasPrefix(id, newIDMark) {
		return id, nil
	}
	prefix := id[len(newIDMark):]
	return "", &prefix
}

func toSent(events ...NewEvent) []sentEvent {
	sent := make([]sentEvent, len(events))
	for i, event := range events {
		sent[i].NewEvent = event
		sent[i].ID, sent[i].Prefix = splitNewID(event.ID)
		for _, change := range event.Changes {
			id, prefix := splitNewID(change.ID)
			sent[i].Changes = append(sent[i].Changes, sentChange{id, prefix, change})
		}
	}
	return sent
}
