package globalstate

import (
	"context"
	"errors"
	"fmt"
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
	// Limit is the most events in one lease. Handle must finish them within the subscription's ackSeconds. The default
	// is 100. The shards of one worker share this limit.
	Limit int
	// OnError receives the errors after which the worker continues, including those of Handle.
	OnError func(error)
}

// Work processes a subscription's events in order, on the calling goroutine. It returns when the context ends, the
// client is closed, or the node rejects a request with a final *Problem. The error is never nil.
//
// With Config.AutoShards, Work covers all shards into which the client's shard is split. The callbacks then run on
// other goroutines, one at a time.
func (c *Client) Work(ctx context.Context, w Worker) error {
	if c.routes() && !c.config.AutoShards {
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
	for failures := 0; ; {
		err := c.workOnce(ctx, w)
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
	}
}

func isTransient(err error) bool {
	switch err := err.(type) {
	case *NotSentError, *UncertainError:
		return true
	case *Problem:
		class, _ := classOf(err)
		return class != final
	}
	return false
}

func (w Worker) report(err error) {
	if w.OnError != nil {
		w.OnError(err)
	}
}

func (c *Client) workOnce(ctx context.Context, w shardWorker) error {
	post := func(ctx context.Context, action string, body map[string]any) (*Response, error) {
		r, err := newRequest("POST", pathOf("subscriptions", w.Subscription, action), body, nil)
		if err != nil {
			return nil, err
		}
		r.region = c.regions[w.Region]
		return c.send(ctx, r)
	}
	take := map[string]any{"waitMs": takeWait.Milliseconds(), "limit": w.Limit}
	taken, err := decoded[struct {
		Events []Event
		Lease  string
	}](post(ctx, "take", take))
	if err != nil || len(taken.Events) == 0 {
		return err
	}

	var failed []string
	w.inTurn(func() { failed = c.handle(ctx, w.Worker, taken.Events) })
	if ctx.Err() != nil { // Acknowledge the completed events, so that stopping a worker does not repeat them.
		var cancel context.CancelFunc
		ctx, cancel = context.WithTimeout(context.Background(), time.Second)
		defer cancel()
	}
	if _, err = post(ctx, "done", map[string]any{"lease": taken.Lease, "failed": failed}); errors.Is(err, Gone) {
		w.inTurn(func() { w.report(err) })
		return nil
	}
	return err
}

// handle returns the ids of the events that Handle did not complete. To preserve the order within an aggregate, it
// skips events that follow a failed event of the same aggregate.
func (c *Client) handle(ctx context.Context, w Worker, events []Event) []string {
	failed, blocked := []string{}, map[Key]bool{}
	for _, event := range events {
		aggregates, skips := event.aggregates(), c.stopped(ctx) != nil
		for _, key := range aggregates {
			skips = skips || blocked[key]
		}
		if !skips {
			err := w.Handle(ctx, event)
			if err == nil {
				continue
			}
			w.report(fmt.Errorf("event %s: %w", event.EventID, err))
		}
		failed = append(failed, event.EventID)
		for _, key := range aggregates {
			blocked[key] = true
		}
	}
	return failed
}
