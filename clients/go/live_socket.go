package globalstate

import (
	"context"
	"errors"
	"strconv"
	"sync"
)

const (
	// The node's limits for one connection.
	maxSocketQueries   = 64
	maxSocketSelectors = 1000
	// A backlog is full when it has reached both of these sizes.
	backlogChanges = 16
	backlogBytes   = 1 << 20
)

var errFellBehind = errors.New("the live query's backlog is full")

// liveSocket is a WebSocket that live queries share. It closes when its last feed does.
type liveSocket struct {
	region *region
	cancel context.CancelFunc
	dialed chan struct{} // closed when result and socket are set
	result attempt
	socket *socket

	// The region's mutex protects these members and those of the feeds.
	feeds     map[string]*feed
	selectors int
	lastID    int
	changed   sync.Cond // signaled when a backlog shrinks, or feeds changes
}

// feed queues the messages for one subscribe message.
type feed struct {
	shared    *liveSocket
	id        string
	selectors int
	arrived   chan struct{}
	backlog   []message
	bytes     int
	err       error // follows the backlog
}

// openFeed uses a WebSocket that has capacity for the query, or else starts to open one with the token.
func (c *Client) openFeed(r *region, token string, selectors int) *feed {
	r.mutex.Lock()
	defer r.mutex.Unlock()
	var shared *liveSocket
	for _, s := range r.liveSockets {
		if len(s.feeds) < maxSocketQueries && s.selectors+selectors <= maxSocketSelectors {
			shared = s
			break
		}
	}
	if shared == nil {
		ctx, cancel := context.WithCancel(c.lifetime)
		shared = &liveSocket{region: r, cancel: cancel, dialed: make(chan struct{}), feeds: map[string]*feed{}}
		shared.changed.L = &r.mutex
		r.liveSockets = append(r.liveSockets, shared)
		go shared.run(ctx, c, token)
	}
	shared.lastID++
	f := &feed{shared: shared, id: strconv.Itoa(shared.lastID), selectors: selectors, arrived: make(chan struct{}, 1)}
	shared.feeds[f.id] = f
	shared.selectors += selectors
	shared.changed.Signal()
	return f
}

func (s *liveSocket) run(ctx context.Context, c *Client, token string) {
	s.result = attempt{class: notApplied, token: token}
	s.socket, s.result.retryAfter, s.result.err = c.dial(ctx, s.region, token)
	if s.result.err != nil {
		s.end(s.result.err)
		close(s.dialed)
		return
	}
	close(s.dialed)
	go func() {
		<-ctx.Done()
		s.socket.close(ctx.Err(), false)
	}()
	for {
		m, err := s.socket.receive()
		if err != nil {
			s.socket.close(err, isRegionFailure(err))
			s.end(s.socket.err)
			return
		}
		s.deliver(m.query(), m)
	}
}

// deliver waits for a slow query only if no other query shares the socket. Otherwise it ends that query's feed, and the
// query resumes at its cursor after it has processed the backlog. In both cases, the node merges the missed changes.
func (s *liveSocket) deliver(id string, m message) {
	s.region.mutex.Lock()
	defer s.region.mutex.Unlock()
	f := s.feeds[id]
	isFull := func() bool { return m.Change != nil && len(f.backlog) >= backlogChanges && f.bytes >= backlogBytes }
	for f != nil && f.err == nil && isFull() && len(s.feeds) == 1 {
		s.changed.Wait()
	}
	switch {
	case f == nil || f.err != nil:
	case isFull():
		f.unsubscribe(errFellBehind)
	default:
		f.backlog, f.bytes = append(f.backlog, m), f.bytes+m.size
		f.wake()
	}
}

func (s *liveSocket) end(cause error) {
	s.region.mutex.Lock()
	defer s.region.mutex.Unlock()
	s.retire()
	for _, f := range s.feeds {
		f.err = cause
		f.wake()
	}
}

// retire closes the socket. The caller holds the mutex.
func (s *liveSocket) retire() {
	s.region.liveSockets = without(s.region.liveSockets, s)
	s.cancel()
}

func without[T comparable](items []T, unwanted T) (others []T) {
	for _, item := range items {
		if item != unwanted {
			others = append(others, item)
		}
	}
	return others
}

func (f *feed) wake() {
	select {
	case f.arrived <- struct{}{}:
	default:
	}
}

// unsubscribe stops further messages. The caller holds the mutex.
func (f *feed) unsubscribe(cause error) {
	if f.err != nil {
		return
	}
	f.err = cause
	select {
	case <-f.shared.dialed:
		select {
		case f.shared.socket.queue <- []byte(`{"unsubscribe":"` + f.id + `"}`):
		default: // The node is not reading, so the other queries need a new connection anyway.
			f.shared.retire()
		}
	default:
	}
}

func (f *feed) close() {
	s := f.shared
	s.region.mutex.Lock()
	defer s.region.mutex.Unlock()
	f.unsubscribe(context.Canceled)
	delete(s.feeds, f.id)
	s.selectors -= f.selectors
	s.changed.Signal()
	if len(s.feeds) == 0 {
		s.retire()
	}
}

// next waits for a message.
func (f *feed) next(ctx context.Context) (message, error) {
	for ctx.Err() == nil {
		if m, exists, err := f.take(); exists || err != nil {
			return m, err
		}
		select {
		case <-f.arrived:
		case <-ctx.Done():
		}
	}
	return message{}, ctx.Err()
}

func (f *feed) take() (m message, exists bool, err error) {
	f.shared.region.mutex.Lock()
	defer f.shared.region.mutex.Unlock()
	if len(f.backlog) == 0 {
		return m, false, f.err
	}
	m, f.backlog[0] = f.backlog[0], message{}
	f.backlog, f.bytes = f.backlog[1:], f.bytes-m.size
	f.shared.changed.Signal()
	return m, true, nil
}
