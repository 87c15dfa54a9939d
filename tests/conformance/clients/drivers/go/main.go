// Command driver lets the conformance suite control the Go client. tests/conformance/clients/README.md defines the protocol.
package main

import (
	"context"
	"crypto/tls"
	"crypto/x509"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"log"
	"os"
	"strconv"
	"sync"
	"sync/atomic"
	"time"

	gs "globalstate"
	"globalstate/op"
)

type command struct {
	ID, Call                       int
	Do, Type, Aggregate, To        string
	Key, Once, Since, Subscription string
	Content                        gs.Content
	Regions                        []gs.Region
	Token                          *string
	TimeoutMs                      int
	WebSocket                      bool
	By, Value                      int64 `json:",string"`
	Count, Concurrency, Shards     int
	Aggregates                     gs.JSON // a number for load, and otherwise ids
	Shard                          *int
	AutoShards, ReturnState        bool
	Prefix, Subject                string
	Name, Player                   string
	Batch, DryRun                  bool
	Each, Holds, Borrow, Claim     bool
	Method, Path, Body, CursorName string
	Saved                          []gs.ShardPosition
}

// onShards runs the task on the command's client, or on each shard.
func (c command) onShards(ctx context.Context, task gs.ShardTask) error {
	if c.Each {
		return client.EachShard(ctx, task, c.Saved...)
	}
	return task(ctx, c.client(), &gs.ShardPosition{Cursor: c.Since})
}

func (c command) client() *gs.Client {
	if c.Shard != nil {
		return client.Shard(*c.Shard)
	}
	return client
}

func (c command) options() (options []gs.Option) {
	if c.Key != "" {
		options = append(options, gs.IdempotencyKey(c.Key))
	}
	if c.Prefix != "" {
		options = append(options, gs.Param("prefix", c.Prefix))
	}
	if c.Player != "" {
		options = append(options, gs.ForPlayer(c.Player))
	}
	if c.ReturnState {
		options = append(options, gs.ReturnState())
	}
	if c.Borrow {
		options = append(options, gs.BorrowHome())
	}
	if c.Claim {
		options = append(options, gs.ClaimHome())
	}
	if c.DryRun {
		options = append(options, gs.DryRun())
	}
	return options
}

// keys returns the command's aggregates, or else the pattern for all aggregates of its type.
func (c command) keys() (keys []gs.Key) {
	ids := []string{"*"}
	if err := c.Aggregates.Decode(&ids); err != nil {
		log.Fatal(err)
	}
	for _, id := range ids {
		keys = append(keys, gs.Key{Type: c.Type, ID: id})
	}
	return keys
}

type members = map[string]any

var (
	client  *gs.Client
	token   atomic.Pointer[string]
	cancels sync.Map // by command id
	output  sync.Mutex
	release = make(chan struct{})
)

func main() {
	for input := json.NewDecoder(os.Stdin); ; {
		var c command
		if err := input.Decode(&c); err == io.EOF {
			return
		} else if err != nil {
			log.Fatal(err)
		}
		ctx, cancel := context.WithCancel(context.Background())
		cancels.Store(c.ID, cancel)
		finish := func() {
			result, err := run(ctx, c)
			cancels.Delete(c.ID)
			cancel()
			emit(c, outcome(result, err))
		}
		switch c.Do {
		case "open", "token", "causal", "cancel":
			finish()
		default:
			go finish()
		}
	}
}

func emit(c command, line members) {
	line["id"] = c.ID
	output.Lock()
	defer output.Unlock()
	if err := json.NewEncoder(os.Stdout).Encode(line); err != nil {
		log.Fatal(err)
	}
}

func outcome(result members, err error) members {
	var problem *gs.Problem
	var uncertain *gs.UncertainError
	var notSent *gs.NotSentError
	switch {
	case err == nil:
		if result == nil {
			result = members{}
		}
		result["outcome"] = "ok"
		return result
	case errors.Is(err, context.Canceled):
		return members{"outcome": "canceled"}
	case errors.As(err, &problem):
		return members{"outcome": "rejected", "status": problem.Status, "code": problem.Code, "reason": problem.Reason}
	case errors.As(err, &uncertain):
		return members{"outcome": "uncertain", "key": uncertain.Key, "error": err.Error()}
	case errors.As(err, &notSent):
		return members{"outcome": "not_sent", "error": err.Error()}
	}
	return members{"outcome": "error", "error": err.Error()}
}

// trust returns a configuration with the certificates of the file, if any. On Windows, Go ignores SSL_CERT_FILE.
func trust(path string) *tls.Config {
	certificates, err := os.ReadFile(path)
	if err != nil {
		return nil
	}
	config := &tls.Config{RootCAs: x509.NewCertPool()}
	config.RootCAs.AppendCertsFromPEM(certificates)
	return config
}

func run(ctx context.Context, c command) (_ members, err error) {
	switch c.Do {
	case "open":
		token.Store(c.Token)
		client, err = gs.New(gs.Config{
			Regions: c.Regions, Timeout: time.Duration(c.TimeoutMs) * time.Millisecond, DisableWebSocket: !c.WebSocket,
			TokenFunc: func(context.Context) (string, error) { return *token.Load(), nil }, Shards: c.Shards,
			AutoShards: c.AutoShards, TLS: trust(os.Getenv("SSL_CERT_FILE")),
		})
		return nil, err
	case "increment":
		increment := op.Increment("/n", c.By)
		if c.Once != "" {
			increment = op.IncrementOnce("/n", c.By, c.Once)
		}
		return withValue(c.client().Patch(ctx, c.Type, c.Aggregate, gs.Patch{Ops: []op.Op{increment}}, c.options()...))
	case "set":
		return withValue(client.Apply(ctx, c.Type, c.Aggregate, op.Set("/n", c.Value)))
	case "append":
		return appendEntry(ctx, c)
	case "get":
		state, err := c.client().Get(ctx, c.Type, c.Aggregate)
		if errors.Is(err, gs.NotFound) {
			return members{"value": nil}, nil
		}
		return withValue(state, err)
	case "copy":
		return nil, copyState(ctx, c)
	case "create":
		state, err := c.client().Create(ctx, c.Type, members{"n": c.Value}, c.options()...)
		if err != nil {
			return nil, err
		}
		return members{"aggregate": state.ID}, nil
	case "read":
		return read(ctx, c)
	case "event":
		return nil, writeEvent(ctx, c)
	case "action":
		return callAction(ctx, c)
	case "playerId":
		return members{"playerId": gs.PlayerID(c.Subject)}, nil
	case "me":
		me, err := client.Me(ctx)
		return members{"me": me}, err
	case "discover":
		count, err := client.DiscoverShards(ctx)
		return members{"shards": count}, err
	case "shardOf":
		return members{"shard": client.ShardOf(c.Aggregate)}, nil
	case "token":
		token.Store(c.Token)
		return nil, nil
	case "causal":
		if c.Token != nil && *c.Token == "" {
			c.client().ClearCausalTokens()
		} else if c.Token != nil {
			err = c.client().AddCausalToken(*c.Token)
		}
		return members{"token": c.client().CausalToken()}, err
	case "listen":
		return nil, c.onShards(ctx, c.listen)
	case "request":
		return nil, c.onShards(ctx, c.request)
	case "release":
		release <- struct{}{}
		return nil, nil
	case "work":
		return nil, work(ctx, c)
	case "cancel":
		if cancel, ok := cancels.Load(c.Call); ok {
			cancel.(context.CancelFunc)()
		}
		return nil, nil
	case "load":
		return nil, load(ctx, c)
	}
	return nil, fmt.Errorf("unknown command %q", c.Do)
}

func valueOf(state gs.State) any {
	var fields struct{ N *int64 }
	if state.Value.Decode(&fields) != nil || fields.N == nil {
		return nil
	}
	return strconv.FormatInt(*fields.N, 10)
}

func withValue(state *gs.State, err error) (members, error) {
	if err != nil {
		return nil, err
	}
	return members{"value": valueOf(*state)}, nil
}

func appendEntry(ctx context.Context, c command) (members, error) {
	state, err := client.Patch(ctx, c.Type, c.Aggregate, gs.Patch{Ops: []op.Op{op.Append("/log", 1)}}, c.options()...)
	if err != nil {
		return nil, err
	}
	if errors.Is(state.Value.Decode(new(any)), gs.ErrStateOmitted) {
		return members{"omitted": state.StateOmitted, "readable": false}, nil
	}
	return members{"omitted": state.StateOmitted, "readable": true, "value": valueOf(*state)}, nil
}

// copyState decodes into an untyped map, where encoding/json by itself would round integers.
func copyState(ctx context.Context, c command) error {
	state, err := client.Get(ctx, c.Type, c.Aggregate)
	if err != nil {
		return err
	}
	var fields map[string]any
	if err = state.Value.Decode(&fields); err == nil {
		_, err = client.Put(ctx, c.Type, c.To, fields)
	}
	return err
}

func read(ctx context.Context, c command) (members, error) {
	states, err := client.Read(ctx, c.keys())
	values := make([]any, len(states))
	for i, state := range states {
		if state != nil {
			values[i] = valueOf(*state)
		}
	}
	return members{"values": values}, err
}

func callAction(ctx context.Context, c command) (members, error) {
	var args members
	if c.Type != "" {
		args = members{"type": c.Type, "id": c.Aggregate, "by": c.By}
	}
	reply, err := c.client().CallAction(ctx, c.Name, args, c.options()...)
	if err != nil {
		return nil, err
	}
	return members{"value": valueOf(gs.State{Value: reply.Result}), "eventId": reply.EventID,
		"resultGone": reply.ResultGone, "hasEvent": len(reply.Event) > 0}, nil
}

func writeEvent(ctx context.Context, c command) (err error) {
	ops, event, events := []op.Op{op.Increment("/n", c.By)}, gs.NewEvent{EventType: "test"}, []gs.NewEvent{}
	for _, key := range c.keys() {
		event.Changes = append(event.Changes, gs.NewChange{Type: key.Type, ID: key.ID, Ops: ops})
		events = append(events, gs.NewEvent{EventType: "test", Type: key.Type, ID: key.ID, Ops: ops})
	}
	if c.Batch {
		_, err = client.WriteBatch(ctx, events, false)
	} else {
		_, err = client.Write(ctx, event)
	}
	return err
}

func (c command) request(ctx context.Context, shard *gs.Client, position *gs.ShardPosition) error {
	var body any
	if c.Body != "" {
		body = gs.JSON(c.Body)
	}
	for {
		var options []gs.Option
		if position.Cursor != "" {
			options = append(options, gs.Param(c.CursorName, position.Cursor))
		}
		response, err := shard.Do(ctx, c.Method, c.Path, body, options...)
		var page members
		if err == nil {
			err = response.Body.Decode(&page)
		}
		if err != nil {
			return err
		}
		position.Cursor, _ = page["next"].(string)
		emit(c, members{"event": "page", "page": page, "position": position})
		if c.CursorName == "" || position.Cursor == "" {
			return nil
		}
	}
}

func (c command) listen(ctx context.Context, shard *gs.Client, position *gs.ShardPosition) error {
	query := gs.Query{Content: c.Content, Since: position.Cursor}
	for _, key := range c.keys() {
		query.Aggregates = append(query.Aggregates, gs.Selector{Type: key.Type, ID: key.ID})
	}
	live := shard.Live(query)
	defer func() { position.Cursor = live.Cursor() }()
	return live.Run(ctx, gs.Handlers{
		Snapshot: func(states []gs.State, cursor string) {
			values := members{}
			for _, state := range states {
				values[state.ID] = valueOf(state)
			}
			emit(c, members{"event": "snapshot", "values": values, "cursor": cursor})
		},
		Change: func(change gs.Change) {
			ids := []string{}
			for _, event := range change.Events {
				ids = append(ids, event.EventID)
			}
			emit(c, members{"event": "change", "aggregate": change.ID, "value": valueOf(change.State), "eventIds": ids,
				"merged": change.Merged, "cursor": change.Cursor})
		},
		Reset: func(string) { emit(c, members{"event": "reset"}) },
	})
}

func work(ctx context.Context, c command) error {
	seen := map[string]bool{}
	handle := func(_ context.Context, e gs.Event) error {
		fails := e.EventType == "fail" && !seen[e.EventID]
		seen[e.EventID] = true
		emit(c, members{"event": "handled", "eventId": e.EventID, "failed": fails})
		if c.Holds || e.EventType == "hold" {
			<-release
		}
		if fails {
			return errors.New("the first delivery fails")
		}
		return nil
	}
	report := func(err error) {
		if problem := (*gs.Problem)(nil); errors.As(err, &problem) {
			emit(c, members{"event": "error", "code": problem.Code, "detail": problem.Detail})
		}
	}
	return c.client().Work(ctx, gs.Worker{Subscription: c.Subscription, Handle: handle, OnError: report})
}

func load(ctx context.Context, c command) (first error) {
	var aggregates int
	if err := c.Aggregates.Decode(&aggregates); err != nil {
		return err
	}
	var started atomic.Int64
	results := make(chan error)
	for i := 0; i < c.Concurrency; i++ {
		go func() {
			var err error
			for n := int(started.Add(1)); n <= c.Count && err == nil; n = int(started.Add(1)) {
				_, err = client.Apply(ctx, c.Type, "a"+strconv.Itoa((n-1)%aggregates), op.Increment("/n", 1))
			}
			results <- err
		}()
	}
	for i := 0; i < c.Concurrency; i++ {
		if err := <-results; first == nil {
			first = err
		}
	}
	return first
}
