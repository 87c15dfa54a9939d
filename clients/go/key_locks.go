package globalstate

import (
	"context"
	"fmt"
	"sync"
	"time"
)

// unsettledKeys holds the idempotency keys of the writes that are in progress or uncertain.
type unsettledKeys struct {
	locks     sync.Map // a channel that closes when the call with that key ends
	mutex     sync.Mutex
	uncertain recent[string, uncertainWrite]
}

type uncertainWrite struct {
	region  *region // may have applied the write
	name    string  // the write's Idempotency-Region
	several bool    // its heir may also have applied it
}

func (k *unsettledKeys) uncertainIn(key string) uncertainWrite {
	k.mutex.Lock()
	defer k.mutex.Unlock()
	return k.uncertain.values[key]
}

// lockKey makes writes with the same idempotency key take turns, because they could otherwise choose different regions.
func (c *Client) lockKey(ctx context.Context, key string, deadline time.Time) (unlock func(), _ error) {
	ctx, cancel := context.WithDeadline(ctx, deadline)
	defer cancel()
	for own := make(chan struct{}); ; {
		holder, isHeld := c.keys.locks.LoadOrStore(key, own)
		if !isHeld {
			return func() {
				c.keys.locks.Delete(key)
				close(own)
			}, nil
		}
		select {
		case <-holder.(chan struct{}):
		case <-ctx.Done():
			return nil, &UncertainError{key, fmt.Errorf("another call with this key is in progress: %w", ctx.Err())}
		}
	}
}

// isUnsettled reports whether a write with this key is in progress or uncertain.
func (c *Client) isUnsettled(key string) bool {
	_, isHeld := c.keys.locks.Load(key)
	return isHeld || c.keys.uncertainIn(key).region != nil
}
