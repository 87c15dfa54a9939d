package globalstate

import (
	"encoding/json"
	"fmt"
	"sync"
	"time"
)

// The rules for overloaded regions, as in section 16 of the specification.
const (
	linger      = 3 * time.Second // longer than any backoff, so that the retries of one call belong to one overload
	judgeAfter  = 5 * time.Second // by then, the attempts that began an overload have ended, and show the region's speed
	burstPeriod = time.Second
	retryBudget = 10
	regainAfter = 500 * time.Millisecond
	leavePause  = 10 * time.Second
	stayPause   = 30 * time.Second
)

// load is what a client does about overloaded regions. Its mutex also protects each region's overload.
type load struct {
	mutex     sync.Mutex
	preferred int // an index in Config.Regions
	turn      int // selects the next region to ask for room
	asksAt    time.Time
	fullAt    time.Time // when the budget of retries is full again
}

// overload is a region's latest overload.
type overload struct {
	since, until            time.Time
	patience                time.Duration // the longest time that a call had left when it joined the backlog
	burst                   int           // the calls of its first second that have joined the backlog
	backlog, served, tokens int
	hasReads, isHopeless    bool
}

var askRoom = &request{
	method: "POST", path: "/state/read", body: emptyRead.body, reads: true, asksName: true,
	headers: map[string]string{"Prefer": "room"},
}

// addDeadline appends the mark of a retry and the remaining time, less the way back, to the application's preferences.
func addDeadline(headers map[string]string, r *request, deadline time.Time) {
	ms := time.Until(deadline).Milliseconds()
	if ms > 5000 {
		ms -= 1000
	} else if ms -= ms / 5; ms < 1 {
		ms = 1
	}
	if headers["Prefer"] = fmt.Sprint("deadline=", ms); r.isRetry {
		headers["Prefer"] = "retry, " + headers["Prefer"]
	}
	if r.headers["Prefer"] != "" {
		headers["Prefer"] = r.headers["Prefer"] + ", " + headers["Prefer"]
	}
}

// noteLoad marks the attempt if its problem is a load rejection, and then begins or extends the region's overload.
func (c *Client) noteLoad(r *region, problem *Problem, a *attempt) {
	var document struct {
		Load         bool
		RetryAfterMs uint32
	}
	_ = json.Unmarshal(problem.Document, &document) // A missing or invalid member stays zero.
	if a.isLoad = problem.Code == "overloaded" && document.Load; !a.isLoad {
		return
	}
	if document.RetryAfterMs > 0 {
		a.retryAfter = time.Duration(document.RetryAfterMs) * time.Millisecond
	}
	c.load.mutex.Lock()
	defer c.load.mutex.Unlock()
	now := time.Now()
	if !now.Before(r.overload.until) {
		r.overload, c.load.asksAt = overload{since: now}, later(c.load.asksAt, now.Add(jittered(leavePause)))
	}
	r.overload.until = later(r.overload.until, now.Add(a.retryAfter+linger))
}

func (l *load) isOverloaded(r *region) bool {
	l.mutex.Lock()
	defer l.mutex.Unlock()
	return time.Now().Before(r.overload.until)
}

// join adds a call to the region's backlog, which may make the overload hopeless.
func (l *load) join(r *region, reads bool, began, deadline time.Time) {
	l.mutex.Lock()
	defer l.mutex.Unlock()
	o := &r.overload
	o.backlog, o.hasReads = o.backlog+1, o.hasReads || reads
	if began.Sub(o.since) < burstPeriod {
		o.burst++
	}
	if left := time.Until(deadline); left > o.patience {
		o.patience = left
	}
	if age := time.Since(o.since); age >= judgeAfter && o.backlog > 2*o.burst &&
		3*float64(o.backlog)*age.Seconds() > 2*float64(o.served+retryBudget)*o.patience.Seconds() {
		o.isHopeless = true
	}
}

// serve records a final response.
func (l *load) serve(r *region, reads, isBacklog bool) {
	l.mutex.Lock()
	defer l.mutex.Unlock()
	o := &r.overload
	if o.isHopeless || (reads && !o.hasReads) {
		return
	}
	if o.served++; isBacklog && o.backlog > 0 {
		o.backlog--
	}
	if o.tokens += 2; o.tokens > o.backlog {
		o.tokens = o.backlog
	}
}

// takeToken decides about a retry after a load rejection. A call that is held waits, or ends if that is hopeless.
func (l *load) takeToken(r *region) (isHeld, isHopeless bool) {
	l.mutex.Lock()
	defer l.mutex.Unlock()
	o, now := &r.overload, time.Now()
	switch fullAt := later(l.fullAt, now).Add(regainAfter); {
	case !now.Before(o.until):
	case o.tokens > 0:
		o.tokens--
	case fullAt.Sub(now) <= retryBudget*regainAfter:
		l.fullAt = fullAt
	default:
		o.until = later(o.until, now.Add(linger))
		return true, o.isHopeless
	}
	return false, false
}

// reviewLoad may ask another region for room, in the background, after an attempt in r.
func (c *Client) reviewLoad(r *region, isRejected bool) {
	if r != c.choose() {
		return
	}
	l := &c.load
	l.mutex.Lock()
	defer l.mutex.Unlock()
	count, pause := l.preferred, stayPause
	if isRejected {
		count, pause = len(c.regions), leavePause
	}
	if count == 0 || time.Now().Before(l.asksAt) {
		return
	}
	if l.turn%count == r.index {
		l.turn++
	}
	if other := c.regions[l.turn%count]; other != r {
		go c.askForRoom(other)
	}
	l.turn, l.asksAt = l.turn+1, time.Now().Add(jittered(pause))
}

func (c *Client) askForRoom(r *region) {
	if a := c.exchange(c.lifetime, r, askRoom, "", 0, time.Now().Add(questionTimeout)); a.err == nil {
		c.load.mutex.Lock()
		defer c.load.mutex.Unlock()
		c.load.preferred, c.load.turn, c.load.asksAt = r.index, 0, time.Now().Add(jittered(stayPause))
	}
}

func later(a, b time.Time) time.Time {
	if a.After(b) {
		return a
	}
	return b
}
