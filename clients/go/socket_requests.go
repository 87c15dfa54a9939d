package globalstate

import (
	"context"
	"encoding/json"
	"errors"
	"net/http"
	"strconv"
	"strings"
	"time"
	"unicode/utf8"
)

const (
	maxSocketBytes = 1 << 20
	openingWait    = time.Second // then a call that waits for the WebSocket tests the region over HTTP
	minSilence     = 500 * time.Millisecond
)

// fitsSocket excludes messages that would make the node close the connection, which other calls share. Over HTTP, the
// node rejects only the invalid request. A take that waits also uses HTTP, because a WebSocket request cannot be
// canceled, and the node would lease events to a stopped worker.
func fitsSocket(r *request) bool {
	return r.overSocket && !(r.polls && r.wait > 0) && len(r.path)+len(r.body) <= maxSocketBytes && utf8.Valid(r.body)
}

// requestSocket returns the region's socket if it can carry the request. Otherwise it may return the channel of an
// opening for which the call should wait.
func (c *Client) requestSocket(r *region, request *request) (_ *socket, opening chan struct{}) {
	if c.config.DisableWebSocket || request.skipsSocket || !fitsSocket(request) {
		return nil, nil
	}
	r.mutex.Lock()
	defer r.mutex.Unlock()
	if r.socket != nil && !r.socket.hasEnded() {
		return r.socket, nil
	}
	if r.opening == nil && time.Now().After(r.reopenAt) && c.replaced.delay() <= 0 {
		r.opening = make(chan struct{})
		go c.openRequestSocket(r)
	}
	if r.openFailures > 0 {
		return nil, nil
	}
	return nil, r.opening
}

func (c *Client) openRequestSocket(r *region) {
	s, err := c.dialAndProbe(r)
	r.mutex.Lock()
	defer r.mutex.Unlock()
	close(r.opening)
	r.socket, r.opening = s, nil
	if err == nil {
		r.openFailures = 0
		go s.dispatch()
	} else {
		r.reopenAt = time.Now().Add(doubled(250*time.Millisecond, r.openFailures, 30*time.Second))
		r.openFailures++
	}
}

func (c *Client) dialAndProbe(r *region) (*socket, error) {
	ctx, cancel := context.WithTimeout(c.lifetime, attemptTimeout)
	defer cancel()
	token, err := c.accessToken(ctx)
	if err != nil {
		return nil, err
	}
	s, _, err := c.dial(ctx, r, token)
	if err != nil {
		return nil, err
	}
	timer := time.AfterFunc(attemptTimeout, func() { s.close(context.DeadlineExceeded, false) })
	defer timer.Stop()
	err = s.send(ctx, encodeRequest(0, emptyRead, nil))
	for err == nil {
		var m message
		if m, err = s.receive(); err == nil && m.Response != nil {
			r.setName("")
			for header, name := range m.Response.Headers {
				if strings.EqualFold(header, regionHeader) {
					r.setName(name)
				}
			}
			return s, nil
		} else if err == nil && m.Error != nil {
			err = m.Error
		}
	}
	s.close(err, false)
	return nil, err
}

func encodeRequest(id uint64, r *request, headers map[string]string) []byte {
	head, _ := json.Marshal(struct {
		ID      uint64            `json:"id"`
		Method  string            `json:"method"`
		Path    string            `json:"path"`
		Headers map[string]string `json:"headers,omitempty"`
	}{id, r.method, r.path, headers})
	data := append(make([]byte, 0, len(head)+len(r.body)+24), `{"request":`...)
	data = append(data, head[:len(head)-1]...)
	if r.body != nil {
		data = append(append(data, `,"body":`...), r.body...)
	}
	return append(data, "}}"...)
}

// dispatch passes each response to its call until the connection ends.
func (s *socket) dispatch() {
	for {
		m, err := s.receive()
		if err != nil {
			s.close(err, isRegionFailure(err))
			return
		}
		if m.Response != nil {
			header := make(http.Header, len(m.Response.Headers))
			for name, value := range m.Response.Headers {
				header.Set(name, value)
			}
			s.deliver(m.Response.ID, &Response{m.Response.Status, header, m.Response.Body})
		}
	}
}

func (s *socket) deliver(rawID json.RawMessage, response *Response) {
	id, _ := strconv.ParseUint(string(rawID), 10, 64) // No call has the id 0.
	s.mutex.Lock()
	defer s.mutex.Unlock()
	if responses := s.pending[id]; responses != nil {
		delete(s.pending, id)
		responses <- response
	}
}

// request sends a request and waits for its response. It also reports whether sending may have begun.
func (s *socket) request(
	ctx context.Context, r *request, headers map[string]string, token string,
) (_ *Response, sent bool, err error) {
	began, responses := time.Now(), make(chan *Response, 1)
	s.mutex.Lock()
	s.lastID++
	id := s.lastID
	s.pending[id] = responses
	s.mutex.Unlock()

	if err = s.authorize(ctx, token); err == nil {
		err = s.send(ctx, encodeRequest(id, r, headers))
	}
	if sent = err == nil; sent {
		select {
		case response := <-responses:
			return response, true, nil
		case <-s.ended:
			err = s.err
		case <-ctx.Done():
			err = ctx.Err()
		}
	}

	s.mutex.Lock()
	delete(s.pending, id)
	isSilent := s.receivedAt.Before(began)
	s.mutex.Unlock()
	if len(responses) > 0 {
		return <-responses, true, nil
	}
	// A very short deadline of one call must not end the requests of all others.
	if err == context.DeadlineExceeded && isSilent && time.Since(began) > r.wait+minSilence {
		s.close(errors.New("the WebSocket does not respond"), true)
	}
	return nil, sent, err
}
