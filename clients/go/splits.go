package globalstate

import (
	"context"
	"errors"
	"net/http"
	"net/url"
	"path"
	"strconv"
	"strings"
	"sync"
	"sync/atomic"
	"time"
)

// layout holds the current shard clients. Without Config.Shards, it replaces them with their successors after a split
// (specification, section 14).
type layout struct {
	root           *Client
	current        atomic.Pointer[[]*Client] // without shards, only root
	needsDiscovery atomic.Bool

	// The mutex also orders changes of current and of causal tokens, so that the successors miss no token.
	mutex       sync.Mutex
	discoveries map[int]chan struct{} // by region; closed when the discovery ends
	held        []importedToken       // of shards that the client has not learned yet
}

var discovery = &request{method: "GET", path: "/health", reads: true}

// DiscoverShards returns ShardCount. Without Config.Shards, it first asks a region for the current number.
func (c *Client) DiscoverShards(ctx context.Context) (count int, err error) {
	if c.isAuto() {
		if _, err = c.layout.root.retry(ctx, discovery, time.Now().Add(c.config.Timeout), uncertainWrite{}); err == nil {
			c.layout.needsDiscovery.Store(false)
		}
	}
	return c.ShardCount(), err
}

func (c *Client) shards() []*Client { return *c.layout.current.Load() }

// isAuto reports whether the client learns the number of shards.
func (c *Client) isAuto() bool { return c.config.Shards == 0 }

// isRetired reports whether the client's shard was split.
func (c *Client) isRetired() bool { return c.isAuto() && c.routes() }

// covers reports whether the current shard with this index is the client's own shard, or a part of it.
func (c *Client) covers(index int) bool { return c.count == 0 || index%c.count == c.index }

func (c *Client) covered() (shards []*Client) {
	for _, shard := range c.shards() {
		if c.covers(shard.index) {
			shards = append(shards, shard)
		}
	}
	return shards
}

// successor returns the wanted shard if the client covers it, because no other has the client's idempotency keys.
func (c *Client) successor(wanted *Client) *Client {
	if c.covers(wanted.index) {
		return wanted
	}
	return c.Shard(c.index)
}

// grow creates the clients of count shards. The caller holds the mutex, unless the client is new.
func (l *layout) grow(count int) {
	predecessors, shards := l.root.shards(), make([]*Client, count)
	for i := range shards {
		p := predecessors[i%len(predecessors)]
		shard := &Client{
			config: p.config, dialer: p.dialer, layout: l, index: i, count: count, shard: strconv.Itoa(i),
			keys: &unsettledKeys{},
		}
		if p.isAuto() {
			shard.shard += "/" + strconv.Itoa(count) // A router with another number of shards rejects this form.
			shard.keys = p.keys
		}
		shard.lifetime, shard.cancel = context.WithCancel(p.lifetime)
		for _, r := range p.regions {
			shard.addRegion(&region{url: r.url, stream: r.stream})
			r.http.CloseIdleConnections()
		}
		shard.causal.inherit(&p.causal, shard.regions)
		shards[i] = shard
	}
	held := l.held
	l.held = nil
	for _, imported := range held {
		l.addToken(shards, imported)
	}
	l.current.Store(&shards)
}

// discover asks a region for the number of shards. Concurrent callers share the request.
func (l *layout) discover(ctx context.Context, region int, limit time.Duration) {
	l.mutex.Lock()
	done := l.discoveries[region]
	if done == nil {
		done = make(chan struct{})
		l.discoveries[region] = done
		go func() {
			l.root.exchange(l.root.lifetime, l.root.regions[region], discovery, "", 0, time.Now().Add(attemptTimeout))
			l.mutex.Lock()
			defer l.mutex.Unlock()
			l.needsDiscovery.Store(len(l.held) > 0)
			delete(l.discoveries, region)
			close(done)
		}()
	}
	l.mutex.Unlock()
	_ = await(ctx, done, time.Now().Add(limit)) // The call proceeds without the answer.
}

// placeHeldTokens repeats the discovery while calls would lack an imported causal token, because its shard is unknown.
func (l *layout) placeHeldTokens(ctx context.Context, deadline time.Time) (err error) {
	l.mutex.Lock()
	holds := len(l.held) > 0
	l.mutex.Unlock()
	if holds && l.needsDiscovery.Load() {
		if _, err = l.root.retry(ctx, discovery, deadline, uncertainWrite{}); err == nil {
			l.needsDiscovery.Store(false)
		}
	}
	return err
}

// observe follows the split that a response reveals, and records its causal token for the shard that issued it.
func (c *Client) observe(region *region, r *request, response *Response, serial uint64, carried string) {
	token, named := response.Header.Get("Causal-Token"), response.Header.Get(shardHeader)
	if !c.isAuto() {
		c.causal.record(region, token, serial, carried)
		return
	}
	c.layout.mutex.Lock()
	defer c.layout.mutex.Unlock()
	_, text, _ := strings.Cut(named, "/")
	count, _ := strconv.Atoi(text)
	if (response.Status < 500 || r == discovery) && count > c.Shard(0).count && count <= maxShards &&
		count%c.ShardCount() == 0 {
		c.layout.grow(count)
	}
	isOwn := named == "" || named == c.shard
	for _, shard := range c.shards() {
		if isOwn && shard == c {
			c.causal.record(region, token, serial, carried)
		} else if isOwn && c.covers(shard.index) || shard.shard == named {
			shard.causal.record(shard.regions[region.index], token, 0, "")
		}
	}
}

// isMisrouted reports whether a final error shows that the region has another number of shards.
func (c *Client) isMisrouted(err error, header http.Header) bool {
	if !c.isAuto() || err == nil {
		return false
	}
	if named := header.Get(shardHeader); named != "" {
		return named != c.shard
	}
	return errors.Is(err, WrongShard) || errors.Is(err, ShardRequired)
}

// rediscover handles a misrouted attempt.
func (c *Client) rediscover(ctx context.Context, region *region, began time.Time) attempt {
	if !c.isRetired() {
		region.suspend(began, 0)
		c.layout.discover(ctx, region.index, attemptTimeout)
	}
	return attempt{err: errors.New(region.url + " has another number of shards"), class: notApplied}
}

// readIfCreatedElsewhere completes the replay of a creation by a successor that does not have the aggregate.
func (c *Client) readIfCreatedElsewhere(ctx context.Context, response *Response, key string) (*Response, error) {
	location := response.Header.Get("Location")
	id, _ := url.PathUnescape(path.Base(location))
	if response.Status != http.StatusNoContent || !strings.HasPrefix(location, "/state/") ||
		ownerOf(id, c.shards()).shard == response.Header.Get(shardHeader) {
		return response, nil
	}
	response, err := c.layout.root.Do(ctx, "GET", location, nil)
	if err != nil {
		return nil, &UncertainError{key, err}
	}
	return response, nil
}
