package globalstate

import (
	"context"
	"errors"
	"fmt"
	"math"
	"os"
	"strings"
	"sync"
	"testing"
	"time"

	"globalstate/op"
)

// onNode runs the test over both transports against the empty node that GS_URL, GS_STREAM and GS_TOKEN name. Each run
// gets an aggregate type of its own.
func onNode(t *testing.T, test func(t *testing.T, client *Client, kind string)) {
	if os.Getenv("GS_URL") == "" || os.Getenv("GS_STREAM") == "" {
		t.Skip("GS_URL and GS_STREAM are not set")
	}
	for _, transport := range []string{"http", "websocket"} {
		kind := strings.ToLower(t.Name()) + transport
		t.Run(transport, func(t *testing.T) {
			client := must(New(Config{
				Regions: []Region{{os.Getenv("GS_URL"), os.Getenv("GS_STREAM")}}, Token: os.Getenv("GS_TOKEN"),
				DisableWebSocket: transport == "http", Timeout: 2 * time.Minute,
			}))
			defer client.Close()
			for transport == "websocket" {
				if s, _ := client.requestSocket(client.regions[0], emptyRead); s != nil {
					break
				}
				time.Sleep(10 * time.Millisecond)
			}
			test(t, client, kind)
		})
	}
}

func TestEveryBuilder(t *testing.T) {
	onNode(t, func(t *testing.T, client *Client, kind string) {
		apply := func(ops ...op.Op) *State { return must(client.Apply(background, kind, "ada", ops...)) }
		apply(op.Set("/gone", 1), op.Set(op.Path("a/b~"), nil), op.Increment("/n", 2), op.IncrementOnce("/n", 3, "day"),
			op.CreateBounded("/stock", 0, 4), op.Add("/set", "a"), op.Add("/set", "b"), op.Max("/max", math.MaxInt64),
			op.Min("/min", 0.5), op.Enable("/on"), op.Disable("/off"), op.Observe("/seen", "x"),
			op.Insert("/list", 0, 1, 2), op.Append("/log", 1, 2), op.Reset("/board", 1))
		state := apply(op.Require("/n", op.AtLeast(5), op.AtMost(5), op.Equals(5)), op.Require("", op.Exists(true)),
			op.Require("/set", op.Contains("a")), op.Unset("/gone"), op.IncrementOnce("/n", 3, "day"),
			op.Remove("/set", "a"), op.Insert("/list", 0, 0), op.Delete("/list", 1, 1), op.AppendAndKeep("/log", 2, 3),
			op.SetScore("/board", "a", 5), op.AddScore("/board", "a", 1), op.MaxScore("/board", "b", 7),
			op.MinScore("/board", "c", 1), op.ExpireIn(time.Hour))
		var fields map[string]any
		equal(t, state.Value.Decode(&fields), nil)
		delete(fields, "board")
		equal(t, fmt.Sprint(fields), "map[a/b~:<nil> list:[0 2] log:[2 3] max:9223372036854775807 min:0.5 n:5 "+
			"off:false on:true seen:1 set:[b] stock:4]")
		page := must(client.Entries(background, kind, "ada", "/board", Param("top", 2)))
		equal(t, []any{page.Total, page.Season, page.Entries},
			[]any{int64(3), int64(1), []Entry{{Rank: 1, Member: "b", Score: 7}, {Rank: 2, Member: "a", Score: 6}}})

		log := must(client.Entries(background, kind, "ada", "/log"))
		apply(op.DeleteEntry("/log", log.Entries[0].ID), op.UpdateEntry("/log", log.Entries[1].ID, 4))
		news := must(client.Entries(background, kind, "ada", "/log", Param("since", log.Since)))
		equal(t, []any{news.Total, news.Entries[0].ID, news.Entries[0].Time.IsZero()},
			[]any{int64(1), log.Entries[1].ID, false})

		equal(t, state.ExpiresAt.IsZero(), false)
		at := time.Now().Add(2 * time.Hour).Truncate(time.Second).UTC()
		equal(t, apply(op.ExpireAt(at)).ExpiresAt, at)
		equal(t, apply(op.Persist()).ExpiresAt.IsZero(), true)
		_, err := client.Apply(background, kind, "ada", op.Transfer("/stock", "nowhere", 1))
		equal(t, err.(*Problem).Field, "/ops/0/to")
		matches(t, second(client.Apply(background, kind, "ada", op.Increment("/stock", -5))), InsufficientRights)
	})
}

func TestStates(t *testing.T) {
	onNode(t, func(t *testing.T, client *Client, kind string) {
		created := must(client.Create(background, kind, map[string]any{"n": 1}, Param("prefix", "new-")))
		equal(t, strings.HasPrefix(created.ID, "new-"), true)
		ada := must(client.Put(background, kind, "ada", created.Value, IfAbsent(), StoredIn(1), Wait(time.Second)))
		matches(t, second(client.Put(background, kind, "ada", ada.Value, IfAbsent())), PreconditionFailed)

		reward := Patch{Ops: []op.Op{op.Add("/items", "hat")}, Once: "day"}
		equal(t, must(client.Patch(background, kind, "ada", reward, IfMatch(ada.ETag))).AlreadyApplied, false)
		equal(t, must(client.Patch(background, kind, "ada", reward)).AlreadyApplied, true)
		stale := Patch{Ops: reward.Ops, ExpectedVersion: &ada.Version}
		matches(t, second(client.Patch(background, kind, "ada", stale)), VersionConflict)
		must(client.Put(background, kind, "ada", JSON(`{"n":2}`), BaseVersion(ada.ETag)))
		equal(t, must(client.Get(background, kind, "ada", Fields("/items"))).Value.String(), `{"items":["hat"]}`)

		states := must(client.Read(background, []Key{{kind, "nobody"}, created.Key}))
		equal(t, []any{states[0], states[1].Value}, []any{(*State)(nil), created.Value})
		first := must(client.List(background, kind, Param("limit", 1)))
		last := must(client.List(background, kind, Param("cursor", first.Next)))
		equal(t, []string{first.Items[0].ID, last.Items[0].ID, last.Next}, []string{"ada", created.ID, ""})

		equal(t, client.Delete(background, kind, "ada"), nil)
		matches(t, second(client.Get(background, kind, "ada")), NotFound)
	})
}

func TestBadRequests(t *testing.T) {
	onNode(t, func(t *testing.T, client *Client, kind string) {
		for _, body := range []string{
			`{"a":1,"a":2}`, `[]`, `{"a":18446744073709551615}`, "{\"a\":\"\xff\"}",
			strings.Repeat(`{"a":`, 200) + "1" + strings.Repeat("}", 200),
		} {
			var problem *Problem
			if _, err := client.Put(background, kind, "ada", JSON(body)); !errors.As(err, &problem) {
				t.Errorf("%.20s: got %v, want a problem", body, err)
			}
		}
		matches(t, second(client.Get(background, kind, "a b/c")), InvalidArgument)
		query := Query{Aggregates: []Selector{{Type: kind, ID: strings.Repeat("a", 70000)}}}
		if err := client.Live(query).Run(background, Handlers{}); !strings.Contains(err.Error(), "64 KiB") {
			t.Error(err)
		}
	})
}

func TestNewIDs(t *testing.T) {
	onNode(t, func(t *testing.T, client *Client, kind string) {
		changes := []NewChange{{Type: kind, ID: "ada"}, {Type: kind, ID: NewID("")}}
		event := must(client.Write(background, NewEvent{EventType: "craft", Changes: changes}))
		drops := must(client.WriteBatch(background, []NewEvent{{EventType: "drop", Type: kind, ID: NewID("a-")}}, true))
		equal(t, []int{len(event.Changes[0].ID), len(event.Changes[1].ID), len(drops[0].ID)}, []int{3, 32, 34})
	})
}

func TestEvents(t *testing.T) {
	onNode(t, func(t *testing.T, client *Client, kind string) {
		pay := func(id string, by int64) NewChange { return NewChange{kind, id, []op.Op{op.Increment("/n", by)}, nil} }
		trade := NewEvent{EventType: "trade", Changes: []NewChange{pay("ada", 1<<53+1), pay("bob", 1)}}
		trade.Data = JSON(`{"a":1}`)
		event := must(client.Write(background, trade))
		equal(t, fmt.Sprint(event.Changes[0].ID, " ", event.Changes[0].Ops[0]["by"], " ", event.Data),
			`ada 9007199254740993 {"a":1}`)
		wrong := NewEvent{EventType: "wrong", Type: kind, ID: "bob", Ops: []op.Op{op.Enable("/n")}}
		results := must(client.WriteBatch(background, []NewEvent{trade, wrong}, false))
		equal(t, []any{results[0].EventType, results[0].Problem == nil, results[1].Problem.Code},
			[]any{"trade", true, TypeMismatch})
		matches(t, second(client.WriteBatch(background, []NewEvent{trade, wrong}, true)), TypeMismatch)
		equal(t, must(client.Get(background, kind, "bob")).Value.String(), `{"n":2}`)
	})
}

func TestConcurrentUse(t *testing.T) {
	onNode(t, func(t *testing.T, client *Client, kind string) {
		const writers, writes = 16, 10
		must(client.Do(background, "PUT", "/subscriptions/"+kind, map[string]any{"types": []string{kind}}))
		var group sync.WaitGroup
		live := client.Live(Query{Aggregates: []Selector{{Type: kind, ID: "*"}}})
		ended := make(chan error)
		go func() { ended <- live.Run(background, Handlers{}) }()
		for i := 0; i < writers; i++ {
			group.Add(1)
			go func() {
				defer group.Done()
				for n := 0; n < writes; n++ {
					must(client.Apply(background, kind, "ada", op.Increment("/n", 1)))
				}
			}()
		}
		ctx, stop := context.WithCancel(background)
		defer stop()
		handled := map[string]bool{}
		handle := func(_ context.Context, e Event) error {
			if handled[e.EventID] = true; len(handled) == writers*writes {
				stop()
			}
			return nil
		}
		matches(t, client.Work(ctx, Worker{Subscription: kind, Limit: 50, Handle: handle}), context.Canceled)
		for state := (State{}); state.Value.String() != `{"n":160}`; state, _ = live.State(kind, "ada") {
			time.Sleep(10 * time.Millisecond)
		}
		group.Wait()
		client.Close()
		matches(t, <-ended, ErrClosed)
	})
}

// A query whose callback blocks loses no change and delays no other query, whether or not it shares its socket.
func TestSlowLiveQuery(t *testing.T) {
	onNode(t, func(t *testing.T, client *Client, kind string) {
		ctx, cancel := context.WithCancel(background)
		defer cancel()
		listen := func() <-chan string {
			ids := make(chan string)
			go func() {
				ids <- client.Live(Query{Aggregates: []Selector{{Type: kind, ID: "*"}}}).Run(ctx, Handlers{
					Snapshot: func([]State, string) { ids <- "snapshot" },
					Change:   func(c Change) { ids <- c.ID },
				}).Error()
			}()
			equal(t, <-ids, "snapshot")
			return ids
		}
		write := func(i int) string {
			return must(client.Apply(ctx, kind, fmt.Sprint("a", i), op.Set("/text", strings.Repeat("x", 50000)))).ID
		}
		slow, missed := listen(), map[string]bool{}
		for i := 0; i < 30; i++ {
			missed[write(i)] = true
		}
		fast := listen()
		for i := 30; i < 35; i++ {
			id := write(i)
			missed[id] = true
			equal(t, <-fast, id)
		}
		for len(missed) > 0 {
			id := <-slow
			equal(t, missed[id], true)
			delete(missed, id)
		}
	})
}

func TestLiveQueriesBeyondTheLimitsOfOneSocket(t *testing.T) {
	onNode(t, func(t *testing.T, client *Client, kind string) {
		results := make(chan error, 200)
		start := func(count int, format string) error {
			var query Query
			for i := 0; i < count; i++ {
				query.Aggregates = append(query.Aggregates, Selector{Type: "many", ID: fmt.Sprintf(format, i)})
			}
			handlers := Handlers{Snapshot: func([]State, string) { results <- nil }}
			go func() { results <- client.Live(query).Run(background, handlers) }()
			return <-results
		}
		for i := 0; i < maxSocketQueries+1; i++ {
			equal(t, start(1, "a%d"), nil)
		}
		equal(t, start(maxSocketSelectors, "a%d"), nil)
		matches(t, start(1, "\x00\xff%d"), InvalidArgument)
	})
}
