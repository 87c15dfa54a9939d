package globalstate

import "strings"

// tracker records what a live query has delivered, because a node may repeat changes after a reconnect.
type tracker struct {
	pages       []State // of an incomplete snapshot
	pageCursor  string  // continues that snapshot, or ""
	isAccepted  bool    // The current Run has received a message.
	hasVolatile bool    // No cursor can resume volatile aggregates.
	positions   recent[Key, position]
	delivered   recent[deliveredEvent, bool]
}

type snapshotPage struct {
	ID              string
	Items           []State
	More, Resumable bool
	Cursor          string
}

// position is the last known version of an aggregate whose state is not retained.
type position struct {
	clock   VectorClock
	version int64
}

type deliveredEvent struct {
	aggregate Key // One event can change several aggregates.
	eventID   string
}

// covers also compares versions, because a region's count restarts at 1 in a new incarnation.
func (p position) covers(next position) bool {
	for region, count := range next.clock {
		if p.clock[region] < count {
			return false
		}
	}
	return len(next.clock) > 0 && next.version <= p.version
}

// join adds a change with this number of new events. Regions deliver concurrent events in different orders.
func (p position) join(next position, added int64) position {
	joined, hasNewIncarnation := position{VectorClock{}, next.version}, false
	for region, count := range next.clock {
		joined.clock[region] = count
		// The previous incarnation is renamed to "region~XXXX", so the known count no longer belongs to the plain name.
		hasNewIncarnation = hasNewIncarnation || strings.Contains(region, "~") && p.clock[region] == 0
	}
	for region, count := range p.clock {
		if !hasNewIncarnation && count > joined.clock[region] {
			joined.clock[region] = count
		}
	}
	if p.version+added > joined.version {
		joined.version = p.version + added
	}
	return joined
}

// apply reports whether the message belongs to the live query.
func (l *Live) apply(m message, handlers Handlers) bool {
	switch {
	case m.Snapshot != nil:
		l.applyPage(m.Snapshot, handlers)
	case m.Change != nil:
		if l.applyChange(&m.Change.Change) && handlers.Change != nil {
			handlers.Change(m.Change.Change)
		}
		l.setCursor(m.Change.Cursor)
	case m.Reset != nil:
		l.pages, l.pageCursor = nil, ""
		l.setCursor("")
		if handlers.Reset != nil {
			handlers.Reset(m.Reset.Reason)
		}
	default:
		return false
	}
	return true
}

func (l *Live) setCursor(cursor string) {
	l.mutex.Lock()
	defer l.mutex.Unlock()
	l.cursor = cursor
}

func (l *Live) retainsStates() bool { return l.query.Content == "" || l.query.Content == ContentState }

func (l *Live) applyPage(page *snapshotPage, handlers Handlers) {
	l.pages, l.pageCursor = append(l.pages, page.Items...), ""
	if page.More {
		if page.Resumable {
			l.pageCursor = page.Cursor
		}
		return
	}
	items, states := l.pages, map[Key]State{}
	l.pages, l.positions = nil, recent[Key, position]{}
	for _, item := range items {
		l.hasVolatile = l.hasVolatile || len(item.VectorClock) == 0
		if l.retainsStates() {
			states[item.Key] = item
		} else {
			l.positions.put(item.Key, position{item.VectorClock, item.Version})
		}
	}
	l.mutex.Lock()
	l.states = states
	l.mutex.Unlock()
	if handlers.Snapshot != nil {
		handlers.Snapshot(items, page.Cursor)
	}
	l.setCursor(page.Cursor)
}

// applyChange returns false for a duplicate. From other changes, it removes the events that were already delivered.
func (l *Live) applyChange(change *Change) bool {
	known, next := l.positions.values[change.Key], position{change.VectorClock, change.Version}
	if state, exists := l.states[change.Key]; exists {
		known = position{state.VectorClock, state.Version}
	}
	if known.covers(next) {
		return false
	}
	events := change.Events[:0]
	for _, event := range change.Events {
		if key := (deliveredEvent{change.Key, event.EventID}); l.delivered.values[key] {
			change.Merged--
		} else {
			l.delivered.put(key, true)
			events = append(events, event)
		}
	}
	change.Events = events
	l.hasVolatile = l.hasVolatile || !change.Deleted && len(next.clock) == 0

	l.mutex.Lock()
	defer l.mutex.Unlock()
	switch {
	case change.Deleted:
		delete(l.states, change.Key)
		l.positions.put(change.Key, next)
	case l.retainsStates():
		l.states[change.Key] = change.State
	default:
		l.positions.put(change.Key, known.join(next, change.Merged))
	}
	return true
}
