package globalstate

import (
	"context"
	"crypto/rand"
	"fmt"
	"net/http"
	"net/url"
	"strings"
	"sync"
	"time"
)

// Region is the address of a region.
type Region struct {
	// URL is the HTTP address, such as "https://eu.example".
	URL string
	// Stream is the WebSocket address. The default is URL followed by /stream.
	Stream string
}

type region struct {
	index      int // in Config.Regions
	url        string
	stream     string
	http       *http.Client
	catchingUp chan struct{} // a lock, held by the call that sends additional causal tokens
	asking     chan struct{} // a lock, held by the call that asks for the region's heir
	answer     heirAnswer    // protected by asking
	naming     chan struct{} // a lock, held by the call that asks for the region's name
	tested     chan struct{} // the opening during which a call last did so; protected by naming
	slots      chan struct{} // has an element for each HTTP attempt in progress

	overload overload // protected by the mutex of Client.load

	mutex          sync.Mutex
	name           string // the Idempotency-Region of the latest response that had one
	isKnown        bool   // name is set, or the node sends none
	failures       int
	failedAt       time.Time
	suspendedUntil time.Time
	socket         *socket       // serves requests; may have ended
	opening        chan struct{} // closed when the current attempt to open socket ends
	openFailures   int
	reopenAt       time.Time
	liveSockets    []*liveSocket
}

func newRegion(address Region) (*region, error) {
	parsed, err := url.Parse(address.URL)
	if err != nil || parsed.Host == "" || (parsed.Scheme != "http" && parsed.Scheme != "https") {
		return nil, fmt.Errorf(`globalstate: Region.URL must look like "https://eu.example", not %q`, address.URL)
	}
	r := &region{url: strings.TrimRight(address.URL, "/")}
	r.stream = "ws" + r.url[len("http"):] + "/stream"
	if address.Stream != "" {
		stream, err := url.Parse(address.Stream)
		if err != nil || stream.Host == "" || (stream.Scheme != "ws" && stream.Scheme != "wss") {
			return nil, fmt.Errorf(`globalstate: Region.Stream must look like "wss://eu.example/stream", not %q`,
				address.Stream)
		}
		r.stream = address.Stream
	}
	return r, nil
}

// suspend records that an attempt failed. Attempts that began before the last failure do not double the suspension,
// because one outage fails all concurrent calls.
func (r *region) suspend(began time.Time, retryAfter time.Duration) {
	r.mutex.Lock()
	defer r.mutex.Unlock()
	if r.failures == 0 || !began.Before(r.failedAt) {
		r.failedAt = time.Now()
		r.suspendedUntil = r.failedAt.Add(doubled(250*time.Millisecond, r.failures, 30*time.Second))
		r.failures++
	}
	if retryAfter > 0 {
		r.suspendedUntil = time.Now().Add(retryAfter)
	}
}

// setName records the Idempotency-Region of a response. An empty one changes no name.
func (r *region) setName(name string) {
	r.mutex.Lock()
	defer r.mutex.Unlock()
	if r.isKnown = true; name != "" {
		r.name = name
	}
}

func (r *region) currentName() (_ string, isKnown bool) {
	r.mutex.Lock()
	defer r.mutex.Unlock()
	return r.name, r.isKnown
}

func (r *region) resume() {
	r.mutex.Lock()
	defer r.mutex.Unlock()
	r.failures, r.suspendedUntil = 0, time.Time{}
}

// enter adds an element to a lock or semaphore, unless the deadline passes or the region fails before there is room.
func (r *region) enter(ctx context.Context, places chan struct{}, deadline time.Time) error {
	began := time.Now()
	ctx, cancel := context.WithDeadline(ctx, deadline)
	defer cancel()
	select {
	case places <- struct{}{}:
	case <-ctx.Done():
		return ctx.Err()
	}
	r.mutex.Lock()
	defer r.mutex.Unlock()
	if r.failures > 0 && r.failedAt.After(began) {
		<-places
		return fmt.Errorf("%s is unavailable", r.url)
	}
	return nil
}

// suspension returns the remaining time, or 0.
func (r *region) suspension() time.Duration {
	r.mutex.Lock()
	defer r.mutex.Unlock()
	if r.failures == 0 || time.Now().After(r.suspendedUntil) {
		return 0
	}
	return time.Until(r.suspendedUntil)
}

// choose returns the region for a call: the preferred one, unless it is suspended.
func (c *Client) choose() *region {
	c.load.mutex.Lock()
	preferred := c.regions[c.load.preferred]
	c.load.mutex.Unlock()
	if preferred.suspension() == 0 {
		return preferred
	}
	return chooseAmong(c.regions)
}

// chooseAmong returns the first region that is not suspended, or else the region whose suspension ends first.
func chooseAmong(regions []*region) *region {
	best, shortest := regions[0], regions[0].suspension()
	for _, r := range regions[1:] {
		if remaining := r.suspension(); remaining < shortest {
			best, shortest = r, remaining
		}
	}
	return best
}

// retryDelay returns the delay between a failed attempt, counted from 0, and the next attempt.
func retryDelay(attempt int, failed, next *region, retryAfter time.Duration) time.Duration {
	if next != failed && next.suspension() == 0 {
		return 0
	}
	if delay := backoff(attempt); delay > retryAfter {
		return delay
	}
	return retryAfter
}

func backoff(attempt int) time.Duration {
	return jittered(doubled(50*time.Millisecond, attempt, 2*time.Second))
}

func jittered(longest time.Duration) time.Duration {
	var jitter [1]byte // Go 1.19 gives math/rand the same seed in every process.
	_, _ = rand.Read(jitter[:])
	return longest * (256 + time.Duration(jitter[0])) / 512
}

func doubled(first time.Duration, times int, limit time.Duration) time.Duration {
	if times > 16 || first<<times > limit {
		return limit
	}
	return first << times
}
