package globalstate

import (
	"context"
	"encoding/json"
	"errors"
	"net/http"
	"sync"
	"time"

	"globalstate/op"
)

const (
	maxQueryBytes  = 64 << 10 // The node would close the connection, which other queries share.
	limitedDelay   = 2 * time.Second
	limitedRetries = 3 // for a query that the node has not accepted yet
)

var errQueryTooLarge = errors.New("globalstate: the Query exceeds 64 KiB; select aggregates by type or prefix")

// Selector selects one aggregate, all aggregates of a type (ID "*"), or those whose ids begin with Prefix.
type Selector struct {
	Type   string `json:"type"`
	ID     string `json:"id,omitempty"`
	Prefix string `json:"prefix,omitempty"`
}

// Content selects what the changes of a live query contain.
type Content string

// The contents of a live query.
const (
	ContentState    Content = "state"    // the state after the change; the default
	ContentChanges  Content = "changes"  // the operations
	ContentNone     Content = "none"     // only a notification
	ContentVersions Content = "versions" // only a notification, which often covers several changes
)

// Query selects the changes of a live query. Only Aggregates is required.
type Query struct {
	Aggregates []Selector `json:"aggregates"`
	Content    Content    `json:"content,omitempty"`
	// Fields selects only the changes that touch these paths.
	Fields []string `json:"fields,omitempty"`
	// Show limits each state to these paths.
	Show []string `json:"show,omitempty"`
	// Since is a cursor to resume after, or "now". In both cases, the initial states are not loaded.
	Since string `json:"since,omitempty"`
}

// Change reports one or more events on an aggregate.
type Change struct {
	State
	Ops     []op.Op `json:"ops"`
	Deleted bool    `json:"deleted"`
	// Events lists the newest 20 of the Merged events that this change covers.
	Events []ChangeEvent `json:"events"`
	Merged int64         `json:"merged"`
	Cursor string        `json:"cursor"`
}

// ChangeEvent identifies an event of a Change.
type ChangeEvent struct {
	EventID   string `json:"eventId"`
	EventType string `json:"eventType"`
	Actor     string `json:"actor"`
	Region    string `json:"region"`
}

// Handlers are the optional callbacks of a live query. They run on the goroutine that called Run, and may call the
// client. If callbacks fall about 1 MiB behind, the node merges further changes. Other queries are not delayed.
type Handlers struct {
	// Snapshot receives all states: at the start, after a reset, and after reconnecting if there are volatile
	// aggregates.
	Snapshot func(states []State, cursor string)
	// Change receives each change once.
	Change func(Change)
	// Reset reports that the node cannot deliver the missed changes. A snapshot follows.
	Reset func(reason string)
	// Disconnected reports that the connection ended or could not be opened. The live query reconnects and resumes.
	Disconnected func(error)
}

// Live is a live query and the current states of its aggregates. Its methods are safe for concurrent use. Callers must
// not modify the slices and maps in the states that it returns.
type Live struct {
	client  *Client
	query   Query
	running sync.Mutex
	tracker // used only by Run

	mutex  sync.RWMutex // Run holds it to write these members, but not to read them.
	states map[Key]State
	cursor string
}

// Live returns a live query, which receives nothing until Run is called.
func (c *Client) Live(query Query) *Live {
	return &Live{client: c, query: query, cursor: query.Since, states: map[Key]State{}}
}

// State returns the current state of an aggregate. States are retained only with ContentState.
func (l *Live) State(aggregateType, id string) (state State, exists bool) {
	l.mutex.RLock()
	defer l.mutex.RUnlock()
	state, exists = l.states[Key{aggregateType, id}]
	return state, exists
}

// States returns the current states, in no particular order.
func (l *Live) States() []State {
	l.mutex.RLock()
	defer l.mutex.RUnlock()
	states := make([]State, 0, len(l.states))
	for _, state := range l.states {
		states = append(states, state)
	}
	return states
}

// Cursor returns the position after the last message whose callback has returned. Use it as Query.Since to resume in
// another process.
func (l *Live) Cursor() string {
	l.mutex.RLock()
	defer l.mutex.RUnlock()
	return l.cursor
}

// Run receives changes over a shared WebSocket, and resumes in any region after a disconnect. It returns when the
// context ends, the client is closed, or the node rejects the query with a *Problem. The error is never nil. Calling
// Run again resumes the live query.
func (l *Live) Run(ctx context.Context, handlers Handlers) error {
	if !l.running.TryLock() {
		return errors.New("globalstate: the live query is already running")
	}
	defer l.running.Unlock()
	c, err := l.client.shardForQuery(l.query)
	if err != nil {
		return err
	}
	l.client = c
	l.isAccepted = false
	candidates := c.regions // excludes the regions that have just reported that they serve no WebSocket
	for count, isFirst := 0, true; c.stopped(ctx) == nil; count, isFirst = count+1, false {
		if c.isRetired() {
			if c, err = c.shardForQuery(l.query); err != nil {
				return err
			}
			l.client, candidates, isFirst = c, c.regions, true
		}
		c.sleep(ctx, c.replaced.delay())
		region := chooseAmong(candidates)
		a, received := l.connect(ctx, region, handlers, isFirst)
		if c.stopped(ctx) != nil {
			break
		}
		if a.err == errFellBehind || c.isRetired() && !received {
			count = -1
			continue
		}
		if !lacksStream(a.err) {
			candidates = c.regions
		} else if candidates = without(candidates, region); len(candidates) == 0 {
			return &Problem{Status: http.StatusNotFound, Code: "unknown_route", Detail: region.stream +
				" serves no WebSocket; see STREAM_ADDR"}
		}
		if a.class == final {
			return a.err
		}
		if received {
			count = 0
		}
		if handlers.Disconnected != nil {
			handlers.Disconnected(a.err)
		}
		next := chooseAmong(c.regions)
		if lacksStream(a.err) {
			next = region // Without a delay, this region and an unreachable one would be tried in a busy loop.
		}
		c.sleep(ctx, retryDelay(count, region, next, a.retryAfter))
	}
	return c.stopped(ctx)
}

// lacksStream reports whether a node rejected the handshake because it serves no WebSocket at that address.
func lacksStream(err error) bool {
	return errors.Is(err, Code("unknown_route"))
}

// connect runs the live query on one connection. It also reports whether the query received a message.
func (l *Live) connect(
	ctx context.Context, region *region, handlers Handlers, isFirst bool,
) (a attempt, received bool) {
	c, began := l.client, time.Now()
	ctx, cancel := c.untilClosed(ctx)
	defer cancel()
	token, err := c.accessToken(ctx)
	if err != nil || ctx.Err() != nil {
		return attempt{err: err, class: notApplied}, false
	}
	f := c.openFeed(region, token, len(l.query.Aggregates))
	defer f.close()
	select {
	case <-f.shared.dialed:
	case <-ctx.Done():
		return attempt{err: ctx.Err()}, false
	}
	if a = f.shared.result; a.err != nil {
		problem, _ := a.err.(*Problem)
		switch {
		case c.isMisrouted(a.err, nil):
			a = c.rediscover(ctx, region, began)
		case problem != nil && problem.Status == http.StatusUnauthorized && c.hasNewToken(ctx, a.token):
		case problem != nil && (problem.Status == http.StatusUnauthorized || problem.Status == http.StatusForbidden ||
			problem.Code == WrongShard || problem.Code == ShardRequired):
			a.class = final
		case ctx.Err() == nil && !lacksStream(a.err):
			region.suspend(began, a.retryAfter)
		}
		return a, false
	}
	if isFirst { // The connection may be older than the token that permits this query.
		if a.err = f.shared.socket.authorize(ctx, token); a.err != nil {
			return a, false
		}
	}
	return l.follow(ctx, f, handlers)
}

// follow subscribes, and delivers messages until the feed ends.
func (l *Live) follow(ctx context.Context, f *feed, handlers Handlers) (_ attempt, received bool) {
	err := l.subscribe(ctx, f)
	for limited := 0; err == nil; {
		var m message
		switch m, err = f.next(ctx); {
		case err != nil:
		case m.Error != nil && m.Error.Field == "/page" && l.pageCursor != "":
			l.pageCursor = ""
			err = l.subscribe(ctx, f)
		case m.Error != nil && m.Error.Code == "rate_limited" && (l.isAccepted || limited < limitedRetries):
			limited++
			l.client.sleep(ctx, jittered(limitedDelay))
			err = l.subscribe(ctx, f)
		case m.Error != nil:
			return attempt{err: m.Error}, received
		case l.apply(m, handlers) && !received:
			received, l.isAccepted = true, true
			f.shared.region.resume()
		}
	}
	if err == errQueryTooLarge {
		return attempt{err: err}, received
	}
	return attempt{err: err, class: notApplied}, received
}

// subscribe starts or resumes the live query.
func (l *Live) subscribe(ctx context.Context, f *feed) error {
	subscribe := struct {
		Query
		ID   string `json:"id"`
		Page string `json:"page,omitempty"`
	}{l.query, f.id, l.pageCursor}
	subscribe.Since = l.cursor
	if l.pageCursor != "" || l.hasVolatile {
		subscribe.Since = ""
	}
	if l.pageCursor == "" {
		l.pages = nil
	}
	data, _ := json.Marshal(map[string]any{"subscribe": subscribe})
	if len(data) > maxQueryBytes {
		return errQueryTooLarge
	}
	return f.shared.socket.send(ctx, data)
}
