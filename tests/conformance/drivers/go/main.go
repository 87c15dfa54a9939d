// Command driver lets the conformance suite control the Go client. tests/conformance/README.md defines the protocol.
package main

import (
	"context"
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
	Aggregates, Count, Concurrency int
}

type members = map[string]any

var (
	client  *gs.Client
	token   atomic.Pointer[string]
	cancels sync.Map // by command id
	output  sync.Mutex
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
		return members{"outcome": "rejected", "status": problem.Status, "code": problem.Code}
	case errors.As(err, &uncertain):
		return members{"outcome": "uncertain", "key": uncertain.Key, "error": err.Error()}
	case errors.As(err, &notSent):
		return members{"outcome": "not_sent", "error": err.Error()}
	}
	return members{"outcome": "error", "error": err.Error()}
}

func run(ctx context.Context, c command) (_ members, err error) {
	switch c.Do {
	case "open":
		token.Store(c.Token)
		client, err = gs.New(gs.Config{
			Regions: c.Regions, Timeout: time.Duration(c.TimeoutMs) * time.Millisecond, DisableWebSocket: !c.WebSocket,
			TokenFunc: func(context.Context) (string, error) { return *token.Load(), nil },
		})
		return nil, err
	case "increment":
		increment, options := op.Increment("/n", c.By), []gs.Option{}
		if c.Once != "" {
			increment = op.IncrementOnce("/n", c.By, c.Once)
		}
		if c.Key != "" {
			options = append(options, gs.IdempotencyKey(c.Key))
		}
		return withValue(client.Patch(ctx, c.Type, c.Aggregate, gs.Patch{Ops: []op.Op{increment}}, options...))
	case "set":
		return withValue(client.Apply(ctx, c.Type, c.Aggregate, op.Set("/n", c.Value)))
	case "get":
		state, err := client.Get(ctx, c.Type, c.Aggregate)
		if errors.Is(err, gs.NotFound) {
			return members{"value": nil}, nil
		}
		return withValue(state, err)
	case "copy":
		return nil, copyState(ctx, c)
	case "token":
		token.Store(c.Token)
		return nil, nil
	case "causal":
		if c.Token != nil && *c.Token == "" {
			client.ClearCausalTokens()
		} else if c.Token != nil {
			client.AddCausalToken(*c.Token)
		}
		return members{"token": client.CausalToken()}, nil
	case "listen":
		return nil, listen(ctx, c)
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

func listen(ctx context.Context, c command) error {
	query := gs.Query{Aggregates: []gs.Selector{{Type: c.Type, ID: "*"}}, Content: c.Content, Since: c.Since}
	return client.Live(query).Run(ctx, gs.Handlers{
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
	return client.Work(ctx, gs.Worker{Subscription: c.Subscription, Handle: func(_ context.Context, e gs.Event) error {
		fails := e.EventType == "fail" && !seen[e.EventID]
		seen[e.EventID] = true
		emit(c, members{"event": "handled", "eventId": e.EventID, "failed": fails})
		if fails {
			return errors.New("the first delivery fails")
		}
		return nil
	}})
}

func load(ctx context.Context, c command) (first error) {
	var started atomic.Int64
	results := make(chan error)
	for i := 0; i < c.Concurrency; i++ {
		go func() {
			var err error
			for n := int(started.Add(1)); n <= c.Count && err == nil; n = int(started.Add(1)) {
				_, err = client.Apply(ctx, c.Type, "a"+strconv.Itoa((n-1)%c.Aggregates), op.Increment("/n", 1))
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
