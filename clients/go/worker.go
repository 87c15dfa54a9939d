package globalstate

import (
	"context"
	"errors"
	"fmt"
	"math"
	"net/http"
	"sync"
	"time"
)

const (
	takeWait     = 25 * time.Second
	defaultLimit = 100
)

// Worker configures Client.Work. Subscription and Handle are required.
type Worker struct {
	// Subscription names a durable work queue that exists in the region.
	Subscription string
	// Handle processes one event. If it returns an error, the node redelivers the event later. Delivery is at least
	// once, so deduplicate by EventID where repetition is harmful.
	Handle func(context.Context, Event) error
	// Region is an index in Config.Regions. A worker never fails over, because each region has its own position.
	Region int
	// Limit is the most events in one lease. The worker takes fewer if Handle is slow. The default is 100.
	// The shards of one worker share this limit.
	Limit int
	// OnError receives the errors after which the worker continues, including those of Handle.
	OnError func(error)
}

// Work processes a subscription's events in order, on the calling goroutine. It returns when the context ends, the
// client is closed, or the node rejects a request with a final *Problem. The error is never nil.
//
// Without Config.Shards, Work covers all shards into which the client's shard is split. The callbacks then run on
// other goroutines, one at a time.
func (c *Client) Work(ctx context.Context, w Worker) error {
	if c.routes() && !c.isAuto() {
		return shardRequired("a worker")
	}
	if w.Handle == nil || w.Region < 0 || w.Region >= len(c.regions) {
		return errors.New("globalstate: a Worker needs a Handle function and a Region that indexes Config.Regions")
	}
	if w.Limit == 0 {
		w.Limit = defaultLimit
	}
	var turn sync.Mutex
	return c.EachShard(ctx, func(ctx context.Context, shard *Client, position *ShardPosition) error {
		part := shardWorker{w, &turn}
		if part.Limit /= position.Count / c.position(nil).Count; part.Limit == 0 {
			part.Limit = 1
		}
		return shard.work(ctx, part)
	})
}

// shardWorker is the part of a worker that serves one shard.
type shardWorker struct {
	Worker
	turn *sync.Mutex // shared by all parts, and held during callbacks
}

func (w shardWorker) inTurn(callbacks func()) {
	w.turn.Lock()
	defer w.turn.Unlock()
	callbacks()
}

func (c *Client) work(ctx context.Context, w shardWorker) error {
	for failures, size := 0, 1; ; {
		err := c.workOnce(ctx, w, &size)
		if stopped := c.stopped(ctx); stopped != nil {
			return stopped
		}
		if err == nil {
			failures = 0
			continue
		}
		if c.isRetired() {
			return shardRequired("a worker")
		}
		if !isTransient(err) {
			return err
		}
		w.inTurn(func() { w.report(err) })
		c.sleep(ctx, backoff(failures))
		failures++
		size = 1
	}
}

func isTransient(err error) bool {
	switch err := err.(type) {
	case *NotSentError, *UncertainError:
		return true
	case *Problem:
		class, _ := classOf(err)
		return class != final || err.Code == Gone
	}
	return false
}

func (w Worker) report(err error) {
	if w.OnError != nil {
		w.OnError(err)
	}
}

// lease is a response to take, and the progress of its events.
type lease struct {
	Events               []Event // those that the worker has not reached
	Lease                string
	AckSeconds, WaitedMs int // zero from a node of 0.8

	mutex                    sync.Mutex // guards Events and the next four fields against the midpoint's timer
	failed, skipped, running []string
	isEnded                  bool
	midpoint                 time.Time
	started                  int
}

// report returns the body of a done request, and forgets the events that it removes from the lease.
func (l *lease) report() map[string]any {
	l.mutex.Lock()
	defer l.mutex.Unlock()
	for _, event := range l.Events {
		l.skipped = append(l.skipped, event.EventID)
	}
	body := map[string]any{"lease": l.Lease, "failed": append([]string{}, l.failed...)}
	if len(l.skipped) > 0 && l.AckSeconds == 0 {
		body["failed"] = append(l.failed, l.skipped...)
	} else if len(l.skipped) > 0 {
		body["released"] = l.skipped
	}
	if l.isEnded = l.running == nil; !l.isEnded {
		body["running"] = l.running
	}
	l.Events, l.failed, l.skipped = nil, nil, nil
	return body
}

func (l *lease) tooSlow(what string) error {
	return &Problem{Status: http.StatusGone, Code: Gone, Detail: fmt.Sprintf(
		"%s took too long for a lease of %d s: if this recurs, raise ackSeconds", what, l.AckSeconds)}
}

// workOnce processes a lease of at most `size` events, and sets the size of the next one.
func (c *Client) workOnce(ctx context.Context, w shardWorker, size *int) error {
	post := func(ctx context.Context, action string, body map[string]any) (*Response, error) {
		r, err := newRequest("POST", pathOf("subscriptions", w.Subscription, action), body, nil)
		if err != nil {
			return nil, err
		}
		r.region = c.regions[w.Region]
		return c.send(ctx, r)
	}
	sent := time.Now()
	l, err := decoded[lease](post(ctx, "take", map[string]any{"waitMs": takeWait.Milliseconds(), "limit": *size}))
	if err != nil || len(l.Events) == 0 {
		return err
	}
	done := func() error {
		ctx, cancel := ctx, func() {}
		if ctx.Err() != nil { // Acknowledge the completed events, so that stopping a worker does not repeat them.
			ctx, cancel = context.WithTimeout(context.Background(), time.Second)
		}
		defer cancel()
		_, err := post(ctx, "done", l.report())
		return err
	}

	arrived, target := time.Now(), time.Duration(l.AckSeconds)*time.Second/8
	if l.midpoint = sent.Add(time.Duration(l.WaitedMs)*time.Millisecond + 4*target); l.AckSeconds == 0 {
		l.midpoint, target = sent.Add(math.MaxInt64/2), time.Second
	}
	early := make(chan error, 1)
	timer := time.AfterFunc(time.Until(l.midpoint), func() { early <- done() })
	defer timer.Stop()
	w.inTurn(func() {
		if arrived.After(l.midpoint) {
			w.report(l.tooSlow("the response to take"))
		}
		c.handle(ctx, w.Worker, l)
	})
	fitting := float64(l.started) * float64(target) / float64(time.Since(arrived)+time.Millisecond)
	*size = int(math.Min(math.Max(fitting, 1), float64(w.Limit)))
	if !timer.Stop() {
		if err := <-early; err != nil || l.isEnded {
			return err
		}
	}
	return done()
}

// handle calls Handle until the lease's midpoint. To preserve the order within an aggregate, it skips events that
// follow a failed event of the same aggregate.
func (c *Client) handle(ctx context.Context, w Worker, l *lease) {
	blocked := map[Key]bool{}
	l.mutex.Lock()
	for len(l.Events) > 0 && c.stopped(ctx) == nil && time.Now().Before(l.midpoint) {
		event, list := l.Events[0], &l.failed
		l.Events = l.Events[1:]
		aggregates := event.aggregates()
		for _, key := range aggregates {
			if blocked[key] {
				list = &l.skipped
			}
		}
		if list == &l.failed {
			l.running, l.started = []string{event.EventID}, l.started+1
			l.mutex.Unlock()
			began := time.Now()
			err := w.Handle(ctx, event)
			if l.AckSeconds > 0 && time.Since(began).Seconds() > float64(l.AckSeconds) {
				w.report(l.tooSlow("the handler of event " + event.EventID))
			}
			if err != nil {
				w.report(fmt.Errorf("event %s: %w", event.EventID, err))
			}
			l.mutex.Lock()
			if l.running = nil; err == nil {
				continue
			}
		}
		*list = append(*list, event.EventID)
		for _, key := range aggregates {
			blocked[key] = true
		}
	}
	l.mutex.Unlock()
}
