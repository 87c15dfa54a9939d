package globalstate

import (
	"context"
	"crypto/tls"
	"crypto/x509"
	"errors"
	"fmt"
	"io"
	"net/http"
	"net/http/httptest"
	"reflect"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/gorilla/websocket"

	"globalstate/op"
)

var background = context.Background()

func must[T any](value T, err error) T {
	if err != nil {
		panic(err)
	}
	return value
}

func equal(t *testing.T, got, want any) {
	t.Helper()
	if !reflect.DeepEqual(got, want) {
		t.Fatalf("got %#v, want %#v", got, want)
	}
}

func matches(t *testing.T, err, target error) {
	t.Helper()
	if !errors.Is(err, target) {
		t.Fatalf("got %v, want %v", err, target)
	}
}

// mock returns a client of one region that the handler serves, with TLS.
func mock(t *testing.T, config Config, handler http.HandlerFunc) *Client {
	server := httptest.NewTLSServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if r.URL.Path == askName.path && r.ContentLength == int64(len(askName.body)) {
			w.Header().Set(regionHeader, "mock")
		} else {
			handler(w, r)
		}
	}))
	t.Cleanup(server.Close)
	config.TLS = &tls.Config{RootCAs: x509.NewCertPool()}
	config.TLS.RootCAs.AddCert(server.Certificate())
	config.Regions = []Region{{URL: server.URL, Stream: "wss" + server.URL[len("https"):] + "/stream"}}
	client := must(New(config))
	t.Cleanup(client.Close)
	return client
}

func TestAddresses(t *testing.T) {
	equal(t, must(newRegion(Region{URL: "http://[::1]:9/"})).stream, "ws://[::1]:9/stream")
	equal(t, must(newRegion(Region{URL: "https://eu.example/gs"})).stream, "wss://eu.example/gs/stream")
	for _, regions := range [][]Region{nil, {{URL: "eu.example:8087"}}, {{URL: "http://eu.example", Stream: "eu"}}} {
		if _, err := New(Config{Regions: regions}); err == nil {
			t.Errorf("New accepted %v", regions)
		}
	}
}

func TestInvalidArgumentsAreNotSent(t *testing.T) {
	client := mock(t, Config{}, func(_ http.ResponseWriter, r *http.Request) { t.Error("received", r.URL) })
	for want, err := range map[string]error{
		"no empty name":     client.Delete(background, "player", ""),
		"control character": client.Delete(background, "player", "ada", IdempotencyKey("a\nb")),
		"cannot encode":     second(client.Put(background, "player", "ada", func() {})),
		"Handle function":   client.Work(background, Worker{Subscription: "mail"}),
	} {
		if err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("got %v, want %q", err, want)
		}
	}
}

func second[T any](_ T, err error) error { return err }

func TestRepeatableWrites(t *testing.T) {
	for _, c := range []struct {
		method, path string
		body         any
		want         bool
	}{
		{"PATCH", "/state/a/b", Patch{Ops: []op.Op{op.Set("/a", "x"), op.IncrementOnce("/n", 1, "day")}}, true},
		{"PATCH", "/state/a/b", Patch{Ops: []op.Op{op.Increment("/n", 1)}, Once: "day"}, true},
		{"PATCH", "/state/a/b", Patch{Ops: []op.Op{op.Add("/a", 1), op.Increment("/n", 1)}}, false},
		{"PATCH", "/state/a/b", Patch{Ops: []op.Op{op.Set("/n", 1)}}, false},
		{"PATCH", "/state/a/b", Patch{Ops: []op.Op{op.Append("/log", 1)}}, false},
		{"POST", "/events", toSent(NewEvent{Changes: []NewChange{{ID: NewID("")}}})[0], false},
		{"POST", "/events", NewEvent{Changes: []NewChange{{Ops: []op.Op{op.Enable("/a")}}}}, true},
		{"POST", "/events", JSON(`{"events":[{"changes":[{"ops":[{"op":"increment"}]}]}]}`), false},
		{"POST", "/state/a", JSON(`{"once":"a field of the new state"}`), false},
		{"PUT", "/state/a/b", JSON(`{}`), false},
	} {
		if r := must(newRequest(c.method, c.path, c.body, nil)); r.isRepeatable() != c.want {
			t.Errorf("%s %s %s: want %v", c.method, c.path, r.body, c.want)
		}
	}
}

func TestOneOutageIsOneFailure(t *testing.T) {
	r, began := &region{}, time.Now().Add(-time.Second)
	for i := 0; i < 100; i++ {
		r.suspend(began, 0)
	}
	equal(t, r.suspendedUntil.Sub(r.failedAt), 250*time.Millisecond)
	r.suspend(time.Now(), 0)
	equal(t, r.suspendedUntil.Sub(r.failedAt), 500*time.Millisecond)
}

func TestCancelAndCloseReturnTheKey(t *testing.T) {
	for _, cause := range []error{context.Canceled, ErrClosed} {
		keys := make(chan string, 100)
		config := Config{DisableWebSocket: true, Timeout: time.Hour}
		client := mock(t, config, func(_ http.ResponseWriter, r *http.Request) {
			_, _ = io.ReadAll(r.Body)
			keys <- r.Header.Get(keyHeader)
			<-r.Context().Done()
		})
		ctx, cancel := context.WithCancel(background)
		results := make(chan error)
		go func() { results <- second(client.Apply(ctx, "player", "ada", op.Increment("/gold", 1))) }()
		key := <-keys
		if cause == ErrClosed {
			client.Close()
		} else {
			cancel()
		}
		err := <-results
		matches(t, err, cause)
		equal(t, err.(*UncertainError).Key, key)
		matches(t, second(client.Get(ctx, "player", "ada")).(*NotSentError), cause)
		cancel()
	}
}

func TestUncertainErrorIsNotAProblem(t *testing.T) {
	client := mock(t, Config{DisableWebSocket: true, Timeout: time.Hour}, func(w http.ResponseWriter, _ *http.Request) {
		w.Header().Set("Retry-After", "7200")
		w.WriteHeader(503)
		fmt.Fprint(w, `{"code":"shutting_down"}`)
	})
	err := client.Delete(background, "player", "ada")
	var uncertain *UncertainError
	var problem *Problem
	equal(t, []bool{errors.As(err, &uncertain), errors.As(err, &problem)}, []bool{true, false})
}

func TestTransportDoesNotHideALostResponse(t *testing.T) {
	var writes atomic.Int32
	client := mock(t, Config{DisableWebSocket: true, Timeout: time.Hour}, func(w http.ResponseWriter, r *http.Request) {
		if r.Method == "GET" {
			return
		}
		if writes.Add(1) == 1 {
			panic(http.ErrAbortHandler)
		}
		w.WriteHeader(403)
		fmt.Fprint(w, `{"code":"forbidden"}`)
	})
	must(client.Get(background, "player", "ada")) // net/http resends only after a failure on a reused connection.
	var uncertain *UncertainError
	equal(t, errors.As(client.Delete(background, "player", "ada"), &uncertain), true)
}

func TestTokenFunctionFails(t *testing.T) {
	failure := errors.New("the identity provider is unavailable")
	config := Config{TokenFunc: func(context.Context) (string, error) { return "", failure }}
	client := mock(t, config, func(_ http.ResponseWriter, r *http.Request) { t.Error("received", r.URL) })
	matches(t, client.Delete(background, "player", "ada").(*NotSentError), failure)
}

func TestLiveStatesOverTLS(t *testing.T) {
	change := func(id string, version int, members string) string {
		return fmt.Sprintf(`{"change":{"id":"1","aggregateType":"p","aggregateId":%q,"version":%d,`+
			`"vectorClock":{"eu":%[2]d},"cursor":"c%[2]d",%s}}`, id, version, members)
	}
	client := mock(t, Config{}, func(w http.ResponseWriter, r *http.Request) {
		conn, err := (&websocket.Upgrader{}).Upgrade(w, r, nil)
		if err != nil {
			return
		}
		defer conn.Close()
		_, _, _ = conn.ReadMessage()
		for _, text := range []string{
			`{"snapshot":{"id":"1",` +
				`"items":[{"aggregateType":"p","aggregateId":"ada","version":1,"vectorClock":{"eu":1}}]}}`,
			change("bob", 2, `"state":{"n":2},"merged":1,"events":[{"eventId":"a"}]`),
			change("ada", 3, `"deleted":true`),
			change("ada", 1, `"state":{"n":1}`), // A repeated change must not restore a deleted aggregate.
			change("bob", 4, `"state":{"n":4},"merged":2,"events":[{"eventId":"a"},{"eventId":"b"}]`),
			`{"error":{"id":"1","status":403,"code":"forbidden"}}`,
		} {
			_ = conn.WriteMessage(websocket.TextMessage, []byte(text))
		}
		_, _, _ = conn.ReadMessage()
	})
	live, seen := client.Live(Query{}), []string{}
	matches(t, live.Run(background, Handlers{Change: func(c Change) {
		seen = append(seen, fmt.Sprint(c.ID, " ", c.Merged, " ", len(c.Events), " ", len(live.States())))
	}}), Forbidden)
	equal(t, seen, []string{"bob 1 1 2", "ada 0 0 1", "bob 1 1 1"})
	bob, _ := live.State("p", "bob")
	equal(t, []string{bob.Value.String(), live.Cursor()}, []string{`{"n":4}`, "c4"})
}

func TestWorkerSkipsEventsAfterAFailure(t *testing.T) {
	event := func(id string, aggregates ...string) Event {
		e := Event{EventID: id}
		for _, aggregate := range aggregates {
			e.Changes = append(e.Changes, EventChange{Key: Key{"p", aggregate}})
		}
		return e
	}
	worker := Worker{Handle: func(_ context.Context, e Event) error {
		if e.EventID == "1" {
			return errors.New("failed")
		}
		return nil
	}}
	events := []Event{event("1", "ada"), event("2", "ada", "bob"), event("3", "bob"), event("4", "eve"),
		{EventID: "5", AlsoChanged: []Key{{"p", "bob"}}}}
	l := &lease{Events: events, midpoint: time.Now().Add(time.Hour)}
	(&Client{lifetime: background}).handle(background, worker, l)
	equal(t, [][]string{l.failed, l.skipped}, [][]string{{"1"}, {"2", "3", "5"}})
}

func TestRecentIsBounded(t *testing.T) {
	var r recent[int, bool]
	for i := 0; i <= recentKeys; i++ {
		r.put(i, true)
	}
	equal(t, []any{len(r.values), r.values[0], r.values[1]}, []any{recentKeys, false, true})
}
