package globalstate

import (
	"bytes"
	"context"
	"encoding/json"
	"errors"
	"io"
	"net/http"
	"net/http/httptrace"
	"strconv"
	"strings"
	"sync/atomic"
	"time"
)

const (
	attemptTimeout   = 5 * time.Second // in addition to the request's wait
	maxResponseBytes = 256 << 20       // of an HTTP body or a WebSocket message
	maxHTTPAttempts  = 64              // to one region, without long polls
	regionHeader     = "Idempotency-Region"
	askHeirAfter     = time.Second      // most uncertain writes are settled earlier, without asking another region
	questionTimeout  = 2 * time.Second  // of a question for an heir or for room
	answerLifetime   = time.Second      // for how long an answer about the heir serves other calls
	failedOverPause  = 30 * time.Second // the suspension of a region that the other regions cannot reach either
)

// Response is a response with a status below 400.
type Response struct {
	Status int
	Header http.Header
	Body   JSON
}

// class tells whether an attempt may be retried, and where.
type class int

const (
	final class = iota
	notApplied
	uncertain
)

// attempt is the result of sending a request to one region once.
type attempt struct {
	response   *Response
	err        error
	class      class
	retryAfter time.Duration
	token      string // the access token that was sent
	isRepaired bool   // the causal token covered lost writes, and was replaced
	isLoad     bool   // the response is a load rejection
}

func classOf(problem *Problem) (_ class, suspends bool) {
	switch problem.Code {
	case "overloaded", "starting", "clock_wrong", "store_unavailable", "out_of_memory", "request_timeout",
		"region_retired", "standby", "draining":
		return notApplied, true
	case "rate_limited", "not_caught_up", "wrong_region":
		return notApplied, false
	case "store_outcome_unknown", NotYetStored:
		return uncertain, false
	case "shutting_down":
		return uncertain, true
	case "":
		if problem.Status >= 500 {
			return uncertain, true
		}
	}
	if failoverOf(problem.Document) == "pending" {
		return notApplied, false
	}
	return final, false
}

func failoverOf(body JSON) string {
	var document struct{ Failover string }
	_ = json.Unmarshal(body, &document) // A body without the member gives "".
	return document.Failover
}

// emptyRead carries a causal token, or tests whether a WebSocket serves requests.
var emptyRead = &request{
	method: "POST", path: "/state/read", body: []byte(`{"aggregates":[]}`), reads: true, overSocket: true,
}

// askName is like emptyRead, but uses HTTP, and only the Idempotency-Region of its response counts.
var askName = &request{method: "POST", path: "/state/read", body: emptyRead.body, reads: true, asksName: true}

// heirAnswer is a result of askForHeir.
type heirAnswer struct {
	name    string
	decider *region
	at      time.Time
}

// findDecider returns the region that decides an uncertain write of pinned for this name, or nil if none does yet.
// Calls share the question, but use only an answer that has arrived after since.
func (c *Client) findDecider(ctx context.Context, pinned *region, name string, since, deadline time.Time) *region {
	turn, cancel := context.WithDeadline(ctx, deadline)
	defer cancel()
	select {
	case pinned.asking <- struct{}{}:
		defer func() { <-pinned.asking }()
	case <-turn.Done():
		return nil
	}
	if a := pinned.answer; a.name == name && a.at.After(since) && time.Since(a.at) < answerLifetime {
		return a.decider
	}
	decider := c.askForHeir(ctx, pinned, name, deadline)
	if ctx.Err() == nil && time.Now().Before(deadline) { // This call did not cut the question short.
		pinned.answer = heirAnswer{name, decider, time.Now()}
	}
	return decider
}

func (c *Client) askForHeir(ctx context.Context, pinned *region, name string, deadline time.Time) *region {
	ask, decider := *askName, pinned
	ask.regionName = name
	for _, other := range c.regions {
		if other == pinned {
			continue
		}
		asking, cancel := context.WithTimeout(ctx, questionTimeout)
		a := c.exchange(asking, other, &ask, "", 0, deadline)
		cancel()
		if a.class != final {
			continue
		} else if a.err != nil || failoverOf(a.response.Body) == "" {
			return pinned
		} else if decider = nil; failoverOf(a.response.Body) == "heir" {
			decider = other
			break
		}
	}
	if decider != pinned {
		pinned.suspend(time.Now(), failedOverPause)
	}
	return decider
}

// askForName gets the region's name, and tests the region once during a slow opening. Concurrent calls take turns.
func (c *Client) askForName(ctx context.Context, region *region, slow chan struct{}, deadline time.Time) attempt {
	if err := region.enter(ctx, region.naming, deadline); err != nil {
		return attempt{err: err, class: notApplied}
	}
	defer func() { <-region.naming }()
	if _, isKnown := region.currentName(); !isKnown || slow != nil && slow != region.tested {
		if a := c.exchange(ctx, region, askName, "", 0, deadline); a.class != final {
			a.class = notApplied
			return a
		} else if a.response == nil { // The token function failed.
			return a
		}
		region.setName("")
		region.tested = slow
	}
	return attempt{}
}

// await returns nil if the channel is closed before the deadline.
func await(ctx context.Context, done chan struct{}, deadline time.Time) error {
	ctx, cancel := context.WithDeadline(ctx, deadline)
	defer cancel()
	select {
	case <-done:
		return nil
	case <-ctx.Done():
		return ctx.Err()
	}
}

// attempt sends the request once. A request carries one causal token, so any others are sent first. With takesName,
// only the region which is now at this address may apply it.
func (c *Client) attempt(ctx context.Context, region *region, r *request, deadline time.Time, takesName bool) attempt {
	if r == discovery {
		return c.exchange(ctx, region, r, "", 0, deadline)
	}
	_, opening := c.requestSocket(region, r)
	patience, testsAt := time.Now().Add(time.Until(deadline)/4), time.Now().Add(openingWait)
	if opening != nil && testsAt.Before(patience) && await(ctx, opening, testsAt) != nil {
		if a := c.askForName(ctx, region, opening, deadline); a.err != nil {
			return a
		}
	}
	if opening != nil {
		_ = await(ctx, opening, patience) // Without a WebSocket, the attempt uses HTTP.
	}
	if _, isKnown := region.currentName(); takesName && !isKnown {
		if a := c.askForName(ctx, region, nil, deadline); a.err != nil {
			return a
		}
	}
	if takesName {
		r.regionName, _ = region.currentName()
	}
	tokens, serial := c.causal.foreign(region)
	if len(tokens) > 1 {
		if a := c.catchUp(ctx, region, deadline); a.class != final {
			a.class = notApplied
			return a
		}
		tokens, serial = c.causal.foreign(region)
	}
	carried := ""
	if len(tokens) > 0 {
		carried = tokens[len(tokens)-1]
	}
	return c.exchange(ctx, region, r, carried, serial, deadline)
}

// catchUp sends all causal tokens of other regions. Concurrent calls take turns, so each token is sent only once.
func (c *Client) catchUp(ctx context.Context, region *region, deadline time.Time) attempt {
	if err := region.enter(ctx, region.catchingUp, deadline); err != nil {
		return attempt{err: err, class: notApplied}
	}
	defer func() { <-region.catchingUp }()
	tokens, serial := c.causal.foreign(region)
	for _, token := range tokens {
		if a := c.exchange(ctx, region, emptyRead, token, serial, deadline); a.class != final {
			return a
		}
	}
	return attempt{}
}

// exchange sends one request over either transport, and updates the region's suspension and the causal tokens.
func (c *Client) exchange(
	ctx context.Context, region *region, r *request, carried string, serial uint64, deadline time.Time,
) attempt {
	s, _ := c.requestSocket(region, r)
	// The questions for a name, an heir, room or shards do not queue, because each is shared.
	if s == nil && !r.asksName && r != discovery && (r.wait == 0 || !r.polls && !(r.reads && r.query.Has("wait"))) {
		if err := region.enter(ctx, region.slots, deadline.Add(-time.Until(deadline)/5)); err != nil {
			return attempt{err: err, class: notApplied}
		}
		defer func() { <-region.slots }()
	}
	began := time.Now()
	if end := began.Add(attemptTimeout + r.wait); end.Before(deadline) {
		deadline = end
	}
	ctx, cancel := context.WithDeadline(ctx, deadline)
	defer cancel()
	headers := make(map[string]string, len(r.headers)+3)
	if r.regionName != "" {
		headers[regionHeader] = r.regionName
	}
	for name, value := range r.headers {
		headers[name] = value
	}
	if carried != "" {
		headers["Causal-Token"] = carried
	}

	var a attempt
	if a.token, a.err = c.accessToken(ctx); a.err != nil {
		return a
	}
	sent := false
	deadline, _ = ctx.Deadline() // The caller's context may end earlier.
	addDeadline(headers, r, deadline)
	if s != nil {
		if a.response, sent, a.err = s.request(ctx, r, headers, a.token); !sent && ctx.Err() == nil {
			plain := *r
			plain.skipsSocket = true
			return c.exchange(ctx, region, &plain, carried, serial, deadline)
		}
	} else {
		a.response, sent, a.err = c.requestOverHTTP(ctx, region, r, headers, a.token)
		if a.err != nil && sent && ctx.Err() != context.Canceled {
			region.http.CloseIdleConnections() // They are probably dead too, and each would cost an attempt.
		}
	}
	if a.err == nil && r.isAction && a.response.Status < 400 && !bytes.HasPrefix(a.response.Body, []byte("{")) {
		a.err = errors.New("the response of " + region.url + " is not the result of an action")
	}
	if a.err != nil {
		if a.class = notApplied; sent {
			a.class = uncertain
		}
		// A socket that ends suspends its region itself.
		timedOut := ctx.Err() == context.DeadlineExceeded && time.Since(began) > r.wait
		isExcused := sent && c.load.isOverloaded(region)
		if !isExcused && (timedOut || (ctx.Err() == nil && s == nil)) {
			region.suspend(began, 0)
		}
		return a
	}

	if name := a.response.Header.Get(regionHeader); name != "" {
		region.setName(name)
	}
	if r.asksName {
		a.response.Header.Del("Causal-Token")
	}
	if problem, isRepaired := c.causal.repair(carried, a.response); isRepaired {
		return attempt{err: problem, class: notApplied, isRepaired: true}
	}
	if a.response.Status >= 400 {
		carried = ""
	}
	c.observe(region, r, a.response, serial, carried)
	suspends := false
	if a.response.Status >= 400 {
		problem := problemOf(a.response.Status, a.response.Body)
		a.err, a.retryAfter = problem, retryAfterOf(a.response.Header)
		a.class, suspends = classOf(problem)
		c.noteLoad(region, problem, &a)
	} else if r.reads && r != discovery {
		a.err = c.checkShard(a.response.Header)
	}
	if a.class == final && r != discovery && c.isMisrouted(a.err, a.response.Header) {
		return c.rediscover(ctx, region, began)
	}
	if suspends && !a.isLoad {
		region.suspend(began, a.retryAfter)
	} else if a.class == final {
		region.resume()
	}
	return a
}

func retryAfterOf(header http.Header) time.Duration {
	seconds, err := strconv.ParseUint(header.Get("Retry-After"), 10, 31)
	if err != nil {
		return 0
	}
	return time.Duration(seconds) * time.Second
}

// requestOverHTTP also reports whether sending may have begun.
func (c *Client) requestOverHTTP(
	ctx context.Context, region *region, r *request, headers map[string]string, token string,
) (_ *Response, sent bool, _ error) {
	ctx, cancel := c.untilClosed(ctx)
	defer cancel()
	var connected atomic.Bool
	trace := &httptrace.ClientTrace{GotConn: func(httptrace.GotConnInfo) { connected.Store(true) }}
	request, err := http.NewRequestWithContext(
		httptrace.WithClientTrace(ctx, trace), r.method, region.url+r.path, bytes.NewReader(r.body))
	if err != nil {
		return nil, false, err
	}
	request.Header = authorization(token)
	if r.body != nil {
		request.Header.Set("Content-Type", "application/json")
	}
	for name, value := range headers {
		request.Header.Set(name, value)
	}
	if c.shard != "" {
		request.Header.Set(shardHeader, c.shard)
	}
	// net/http silently resends a request whose header map has this exact name, which would hide an uncertain attempt.
	if key, exists := request.Header[keyHeader]; exists {
		delete(request.Header, keyHeader)
		request.Header[strings.ToLower(keyHeader)] = key
	}
	response, err := region.http.Do(request)
	if err != nil {
		return nil, connected.Load(), err
	}
	defer response.Body.Close()
	body, err := io.ReadAll(http.MaxBytesReader(nil, response.Body, maxResponseBytes))
	if err != nil {
		return nil, true, err
	}
	mediaType, _, _ := strings.Cut(response.Header.Get("Content-Type"), ";")
	needsJSON := r.overSocket || mediaType == "application/json"
	if needsJSON && response.StatusCode < 400 && len(body) > 0 && !json.Valid(body) {
		return nil, true, errors.New("the response of " + region.url + " is not JSON")
	}
	return &Response{response.StatusCode, response.Header, body}, true, nil
}

func authorization(token string) http.Header {
	if token == "" {
		return http.Header{}
	}
	return http.Header{"Authorization": {"Bearer " + token}}
}
