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
	freeRetries = 2 * time.Second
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

var askRoom = &request{
	method: "POST", path: "/state/read", body: emptyRead.body, reads: true, asksName: true,
	headers: map[string]string{"Prefer": "room"},
}

// addDeadline appends the remaining time, less the way back, to the application's preferences.
func addDeadline(headers map[string]string, r *request, deadline time.Time) {
	ms := time.Until(deadline).Milliseconds()
	if ms > 5000 {
		ms -= 1000
	} else if ms -= ms / 5; ms < 1 {
		ms = 1
	}
	if headers["Prefer"] = fmt.Sprint("deadline=", ms); r.headers["Prefer"] != "" {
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
	if !now.Before(r.overloadedUntil) {
		r.overloadedSince, c.load.asksAt = now, later(c.load.asksAt, now.Add(jittered(leavePause)))
	}
	r.overloadedUntil = later(r.overloadedUntil, now.Add(a.retryAfter+linger))
}

func (l *load) isOverloaded(r *region) bool {
	l.mutex.Lock()
	defer l.mutex.Unlock()
	return time.Now().Before(r.overloadedUntil)
}

// takeRetry reports whether the budget allows a retry in the overloaded region.
func (l *load) takeRetry(r *region) bool {
	l.mutex.Lock()
	defer l.mutex.Unlock()
	if time.Since(r.overloadedSince) < freeRetries {
		return true
	}
	fullAt := later(l.fullAt, time.Now()).Add(regainAfter)
	if time.Until(fullAt) > retryBudget*regainAfter {
		return false
	}
	l.fullAt = fullAt
	return true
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
