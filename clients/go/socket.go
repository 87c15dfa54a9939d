package globalstate

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"net/http"
	"sync"
	"sync/atomic"
	"time"

	"github.com/gorilla/websocket"
)

const (
	pingInterval    = 20 * time.Second
	ticksPerPing    = 4
	queuedMessages  = 256 // further senders wait
	closeTokenEnded = 4001
	closeReplaced   = 4002
)

var errTokenRejected = errors.New("the WebSocket did not accept the new access token")

// socket is one WebSocket connection. Its owner calls receive in a loop; its own goroutines write, ping and close.
type socket struct {
	client *Client
	region *region
	conn   *websocket.Conn
	queue  chan []byte
	ended  chan struct{}
	end    sync.Once
	err    error // set before ended is closed

	reading     atomic.Bool
	silentTicks atomic.Int32 // since the current read began or the last pong arrived

	mutex      sync.Mutex
	token      string
	accepted   chan struct{}   // closed when the node has accepted token
	renewals   []chan struct{} // the accepted channels of unanswered token messages, oldest first
	receivedAt time.Time
	lastID     uint64
	pending    map[uint64]chan *Response
}

// message is a message from the node. One member is set, or none if the message is of an unknown kind.
type message struct {
	Response *struct {
		ID      json.RawMessage
		Status  int
		Headers map[string]string
		Body    JSON
	}
	Snapshot *snapshotPage
	Change   *struct {
		Change
		Query string `json:"id"`
	}
	Reset  *struct{ ID, Reason string }
	Notice *struct{ Code string }
	Error  *Problem
	size   int // in bytes
}

// query returns the id of the live query that the message refers to, or "".
func (m message) query() string {
	var members struct{ ID string }
	switch {
	case m.Snapshot != nil:
		return m.Snapshot.ID
	case m.Change != nil:
		return m.Change.Query
	case m.Reset != nil:
		return m.Reset.ID
	case m.Error != nil:
		_ = m.Error.Document.Decode(&members)
	}
	return members.ID
}

// dial opens a WebSocket. If the node rejects the handshake, the error is a *Problem.
func (c *Client) dial(ctx context.Context, r *region, token string) (_ *socket, retryAfter time.Duration, err error) {
	ctx, cancel := context.WithTimeout(ctx, attemptTimeout)
	defer cancel()
	conn, retryAfter, err := c.handshake(ctx, c.streamURL(r.stream), token)
	if err != nil {
		return nil, retryAfter, err
	}
	return c.newSocket(r, conn, token), 0, nil
}

// handshake runs the dialer in a goroutine, because the dialer ignores cancellation while it waits for the response.
func (c *Client) handshake(ctx context.Context, url, token string) (*websocket.Conn, time.Duration, error) {
	type result struct {
		conn     *websocket.Conn
		response *http.Response
		err      error
	}
	results := make(chan result)
	go func() {
		conn, response, err := c.dialer.DialContext(ctx, url, authorization(token))
		select {
		case results <- result{conn, response, err}:
		case <-ctx.Done():
			if err == nil {
				conn.Close()
			}
		}
	}()
	select {
	case <-ctx.Done():
		return nil, 0, fmt.Errorf("%s does not respond", url)
	case r := <-results:
		if r.err != nil && r.response != nil && r.response.StatusCode >= 400 {
			body, _ := io.ReadAll(r.response.Body) // The dialer has buffered at most 1 KiB.
			return nil, retryAfterOf(r.response.Header), problemOf(r.response.StatusCode, body)
		}
		if r.err == nil {
			if err := c.checkShard(r.response.Header); err != nil {
				r.conn.Close()
				return nil, 0, err
			}
		}
		return r.conn, 0, r.err
	}
}

func (c *Client) newSocket(r *region, conn *websocket.Conn, token string) *socket {
	s := &socket{
		client: c, region: r, conn: conn, token: token, pending: map[uint64]chan *Response{},
		queue: make(chan []byte, queuedMessages), ended: make(chan struct{}), accepted: make(chan struct{}),
	}
	close(s.accepted)
	conn.SetReadLimit(maxResponseBytes)
	conn.SetPongHandler(func(string) error {
		s.silentTicks.Store(0)
		return nil
	})
	go s.write()
	go s.supervise()
	return s
}

func (s *socket) write() {
	for {
		select {
		case data := <-s.queue:
			if s.conn.WriteMessage(websocket.TextMessage, data) != nil {
				return // receive reports the failure, after the responses and the close code that have arrived.
			}
		case <-s.ended:
			return
		}
	}
}

// supervise measures silence in ticks instead of time, because a ticker drops the ticks that a paused process misses.
func (s *socket) supervise() {
	ticker := time.NewTicker(pingInterval / ticksPerPing)
	defer ticker.Stop()
	for ticks := 1; ; ticks++ {
		select {
		case <-ticker.C:
			if s.reading.Load() && s.silentTicks.Add(1) >= 2*ticksPerPing {
				s.close(errors.New("the WebSocket has stopped sending messages"), true)
			} else if ticks%ticksPerPing == 0 {
				// A write that misses its deadline, as during a pause, would break the connection.
				go s.conn.WriteControl(websocket.PingMessage, nil, time.Time{})
			}
		case <-s.client.lifetime.Done():
			s.close(ErrClosed, false)
		case <-s.ended:
			s.conn.Close()
			return
		}
	}
}

// close ends the connection without blocking. Only the first call has an effect.
func (s *socket) close(cause error, suspends bool) {
	s.end.Do(func() {
		if suspends {
			s.region.suspend(time.Now(), 0)
		}
		if websocket.IsCloseError(cause, closeReplaced) {
			s.client.replaced.record()
		}
		s.err = cause
		close(s.ended)
	})
}

func (s *socket) send(ctx context.Context, data []byte) error {
	if err := ctx.Err(); err != nil {
		return err
	}
	if s.hasEnded() {
		return s.err
	}
	select {
	case s.queue <- data:
		return nil
	case <-s.ended:
		return s.err
	case <-ctx.Done():
		return ctx.Err()
	}
}

func (s *socket) hasEnded() bool {
	select {
	case <-s.ended:
		return true
	default:
		return false
	}
}

// receive returns the next message, after it has handled any message about the access token. After an error, the caller
// must close the socket.
func (s *socket) receive() (m message, err error) {
	s.silentTicks.Store(0)
	s.reading.Store(true)
	_, data, err := s.conn.ReadMessage()
	s.reading.Store(false)
	m.size = len(data)
	if err == nil {
		err = JSON(data).Decode(&m)
	}
	if err != nil {
		return m, err
	}
	s.mutex.Lock()
	defer s.mutex.Unlock()
	s.receivedAt = time.Now()
	switch {
	case m.Notice != nil && m.Notice.Code == "token_expires":
		go s.refreshToken()
	case m.Notice != nil && m.Notice.Code == "token_accepted" && len(s.renewals) > 0:
		close(s.renewals[0])
		s.renewals = s.renewals[1:]
	case m.Error != nil && len(s.renewals) > 0 && m.query() == "" && m.Error.Field != "/unsubscribe":
		return m, errTokenRejected
	}
	return m, nil
}

// isRegionFailure is false if a connection ended because of its token or its player's limit.
func isRegionFailure(err error) bool {
	return err != errTokenRejected && !websocket.IsCloseError(err, closeTokenEnded, closeReplaced)
}

// refreshToken ignores failures: the node closes the connection when the old token expires, and the client reconnects.
func (s *socket) refreshToken() {
	ctx, cancel := context.WithTimeout(s.client.lifetime, pingInterval)
	defer cancel()
	if token, err := s.client.accessToken(ctx); err == nil {
		_ = s.authorize(ctx, token)
	}
}

// authorize returns when the connection uses the token. A request must not be sent earlier, because it would run with
// the old token if the node rejected the new one.
func (s *socket) authorize(ctx context.Context, token string) error {
	s.mutex.Lock()
	if token != s.token {
		data, _ := json.Marshal(map[string]string{"token": token})
		select {
		case s.queue <- data: // Queued under the mutex, so that renewals has the order of the messages.
			s.token, s.accepted = token, make(chan struct{})
			s.renewals = append(s.renewals, s.accepted)
		default:
			s.mutex.Unlock()
			return errors.New("the WebSocket's queue is full")
		}
	}
	accepted := s.accepted
	s.mutex.Unlock()
	select {
	case <-accepted:
		return nil
	case <-s.ended:
		return s.err
	case <-ctx.Done():
		return ctx.Err()
	}
}
