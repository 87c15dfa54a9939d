// Package globalstate is the Go client of Global State. It retries calls with idempotency keys, fails over between
// regions, provides read-your-writes consistency with causal tokens, and resumes live queries.
//
// A call that fails returns a *Problem, a *NotSentError or an *UncertainError. Invalid arguments that the client
// detects before sending return other errors.
package globalstate

import (
	"context"
	"crypto/tls"
	"errors"
	"fmt"
	"net"
	"net/http"
	"strings"
	"sync"
	"time"

	"github.com/gorilla/websocket"
)

// Config configures a Client. Only Regions is required.
type Config struct {
	// Regions lists the regions, nearest first.
	Regions []Region
	// Token is a fixed access token.
	Token string
	// TokenFunc returns a valid access token, and takes precedence over Token. The client calls it concurrently, before
	// each attempt, so it should return the same token until that token is about to expire.
	TokenFunc func(context.Context) (string, error)
	// Timeout limits a call including its retries, unless its context ends earlier. The default is 30 seconds. The time
	// for which the call asks the node to wait is added.
	Timeout time.Duration
	// DisableWebSocket sends all calls over HTTP. Live queries still use a WebSocket.
	DisableWebSocket bool
	// TLS configures https and wss connections.
	TLS *tls.Config
	// Shards fixes the number of shards. With 0, the client learns it from responses, and follows splits. With shards,
	// Regions lists the routers.
	Shards int
	// AutoShards makes the client ask for the number of shards before its first call. Shards must then be 0.
	AutoShards bool
}

// Client is safe for concurrent use, and a program normally needs only one. Concurrent calls share one WebSocket for
// each region and have no guaranteed order.
type Client struct {
	config       Config
	regions      []*region
	layout       *layout
	index, count int    // The client covers shard index of count. Both are 0 for the result of New.
	shard        string // the shard that each request names, or ""
	keys         *unsettledKeys
	dialer       websocket.Dialer
	causal       causalTokens
	replaced     replacements
	load         load
	lifetime     context.Context // ends with Close
	cancel       context.CancelFunc

	mutex    sync.Mutex
	volatile recent[string, bool] // the aggregate types that reject idempotency keys
}

// New returns a client. It opens connections when they are first needed.
func New(config Config) (*Client, error) {
	if len(config.Regions) == 0 {
		return nil, errors.New(`globalstate: Config.Regions needs a region, such as {URL: "https://eu.example"}`)
	}
	if config.Timeout <= 0 {
		config.Timeout = 30 * time.Second
	}
	if config.Shards < 0 || config.Shards > maxShards {
		return nil, fmt.Errorf("globalstate: Config.Shards must be from 0 to %d, such as 3", maxShards)
	}
	if config.AutoShards && config.Shards != 0 {
		return nil, errors.New("globalstate: set either Config.Shards or Config.AutoShards")
	}
	c := &Client{config: config, keys: &unsettledKeys{}}
	c.dialer = websocket.Dialer{Proxy: http.ProxyFromEnvironment, TLSClientConfig: config.TLS, ReadBufferSize: 64 << 10}
	c.lifetime, c.cancel = context.WithCancel(context.Background())
	for _, address := range config.Regions {
		region, err := newRegion(address)
		if err != nil {
			return nil, err
		}
		c.addRegion(region)
	}
	c.layout = &layout{root: c, discoveries: map[int]chan struct{}{}}
	c.layout.current.Store(&[]*Client{c})
	c.layout.needsDiscovery.Store(config.AutoShards)
	if config.Shards > 0 {
		c.layout.grow(config.Shards)
	}
	return c, nil
}

func (c *Client) addRegion(r *region) {
	r.index, r.http, r.catchingUp = len(c.regions), newHTTPClient(c.config.TLS), make(chan struct{}, 1)
	r.asking, r.naming, r.slots = make(chan struct{}, 1), make(chan struct{}, 1), make(chan struct{}, maxHTTPAttempts)
	c.regions = append(c.regions, r)
}

// newHTTPClient uses only HTTP/1.1, where a timeout closes the connection. With HTTP/2 it would end only the stream, and
// every later request would use the same dead connection.
func newHTTPClient(config *tls.Config) *http.Client {
	dialer := net.Dialer{KeepAlive: 5 * time.Second} // Nine lost probes end a long wait within a minute.
	return &http.Client{
		Transport: &http.Transport{
			Proxy:               http.ProxyFromEnvironment,
			DialContext:         dialer.DialContext,
			TLSClientConfig:     config.Clone(),
			TLSNextProto:        map[string]func(string, *tls.Conn) http.RoundTripper{},
			TLSHandshakeTimeout: attemptTimeout,
			MaxIdleConnsPerHost: maxHTTPAttempts,
			IdleConnTimeout:     30 * time.Second,
		},
		CheckRedirect: func(*http.Request, []*http.Request) error { return http.ErrUseLastResponse },
	}
}

// Close closes all connections. Calls, live queries and workers end with an error that matches ErrClosed. On a result
// of Shard, Close affects only that shard.
func (c *Client) Close() {
	c.cancel()
	for _, r := range c.regions {
		r.http.CloseIdleConnections()
	}
	if c.routes() {
		for _, shard := range c.covered() {
			shard.Close()
		}
	}
}

// CausalToken returns the newest causal token, or "". Pass it to AddCausalToken of another client, so that the other
// client reads this client's writes. With shards, the result lists a token for each shard.
func (c *Client) CausalToken() string {
	if c.routes() {
		return c.joinedTokens()
	}
	return c.causal.newest()
}

// AddCausalToken makes later calls wait until their region has the writes that the token covers. It fails only if
// the token does not name its shards as CausalToken does.
func (c *Client) AddCausalToken(token string) error {
	c.layout.mutex.Lock()
	defer c.layout.mutex.Unlock()
	if isAuto := c.isAuto(); isAuto && strings.Contains(token, ":") || !isAuto && c.routes() {
		return c.layout.addJoinedTokens(token)
	}
	for _, shard := range c.covered() {
		shard.causal.record(nil, token, 0, "")
	}
	return nil
}

// ClearCausalTokens lets calls proceed without earlier writes, for example if a region was lost before it replicated
// them.
func (c *Client) ClearCausalTokens() {
	c.layout.mutex.Lock()
	defer c.layout.mutex.Unlock()
	for _, shard := range c.covered() {
		shard.causal.clear()
	}
	for _, held := range c.layout.held {
		if c.covers(held.index) {
			c.layout.held = without(c.layout.held, held)
		}
	}
}

func (c *Client) accessToken(ctx context.Context) (token string, err error) {
	token = c.config.Token
	if c.config.TokenFunc != nil {
		if token, err = c.config.TokenFunc(ctx); err != nil {
			return "", fmt.Errorf("cannot get an access token: %w", err)
		}
	}
	if token = strings.TrimSpace(token); !isHeaderValue(token) {
		return "", errors.New("the access token contains a control character")
	}
	return token, nil
}

// hasNewToken reports whether a retry after status 401 would use another token.
func (c *Client) hasNewToken(ctx context.Context, rejected string) bool {
	token, err := c.accessToken(ctx)
	return err == nil && token != rejected
}

// stopped returns an error if the application has ended the context or closed the client.
func (c *Client) stopped(ctx context.Context) error {
	if err := ctx.Err(); err != nil || c.lifetime.Err() == nil {
		return err
	}
	return ErrClosed
}

// sleep returns after the delay, or earlier if stopped would return an error.
func (c *Client) sleep(ctx context.Context, delay time.Duration) {
	timer := time.NewTimer(delay)
	defer timer.Stop()
	select {
	case <-timer.C:
	case <-ctx.Done():
	case <-c.lifetime.Done():
	}
}

// untilClosed returns a context that also ends with Close.
func (c *Client) untilClosed(ctx context.Context) (context.Context, context.CancelFunc) {
	ctx, cancel := context.WithCancel(ctx)
	go func() {
		select {
		case <-c.lifetime.Done():
			cancel()
		case <-ctx.Done():
		}
	}()
	return ctx, cancel
}
