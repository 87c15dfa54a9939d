package globalstate

import (
	"context"
	"errors"
)

// ShardPosition is the progress of a task in shard Index of Count. A deployment without shards is shard 0 of 1.
type ShardPosition struct {
	Index int `json:"index"`
	Count int `json:"count"`
	// The task starts at Cursor, which may be "", and updates it as it proceeds.
	Cursor string `json:"cursor,omitempty"`
}

// ShardTask makes calls on one shard. It must return their errors, and must return when the context ends.
type ShardTask func(ctx context.Context, shard *Client, position *ShardPosition) error

// EachShard runs a task concurrently on all shards, for example to read a list or a feed. If a split interrupts a task,
// the task runs again on each successor, with the cursor that it has reached. saved can have the positions of an earlier
// run, also from before a split. The first other error cancels all tasks, and is returned when they have ended.
func (c *Client) EachShard(ctx context.Context, task ShardTask, saved ...ShardPosition) (first error) {
	if !c.routes() {
		position := c.position(saved)
		if err := task(ctx, c, &position); !errors.Is(err, ShardRequired) || !c.isRetired() {
			return err
		}
		saved = append(saved[:len(saved):len(saved)], position)
	}
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	shards, results := c.covered(), make(chan error)
	for _, shard := range shards {
		go func(shard *Client) { results <- shard.EachShard(ctx, task, saved...) }(shard)
	}
	for range shards {
		if err := <-results; err != nil && first == nil {
			first = err
			cancel()
		}
	}
	return first
}

// position takes the last saved cursor of the client's shard, or else of its nearest predecessor.
func (c *Client) position(saved []ShardPosition) ShardPosition {
	own, nearest := ShardPosition{Index: c.index, Count: c.count}, 1
	if own.Count == 0 {
		own.Count = 1
	}
	for _, each := range saved {
		if each.Count >= nearest && own.Count%each.Count == 0 && own.Index%each.Count == each.Index {
			own.Cursor, nearest = each.Cursor, each.Count
		}
	}
	return own
}
