package globalstate

import (
	"context"
	"fmt"
	"time"
)

// lockKey makes writes with the same idempotency key take turns, because they could otherwise choose different regions.
func (c *Client) lockKey(ctx context.Context, key string, deadline time.Time) (unlock func(), _ error) {
	ctx, cancel := context.WithDeadline(ctx, deadline)
	defer cancel()
	for own := make(chan struct{}); ; {
		holder, isHeld := c.keyLocks.LoadOrStore(key, own)
		if !isHeld {
			return func() {
				c.keyLocks.Delete(key)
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
	_, isHeld := c.keyLocks.Load(key)
	c.mutex.Lock()
	defer c.mutex.Unlock()
	return isHeld || c.uncertain.values[key] != nil
}
