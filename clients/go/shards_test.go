package globalstate

import (
	"fmt"
	"net/http"
	"strconv"
	"testing"
)

// echoShard returns a client whose calls get the request's Shard header as their response body.
func echoShard(t *testing.T, shards int) *Client {
	return mock(t, Config{Shards: shards, DisableWebSocket: true}, func(w http.ResponseWriter, r *http.Request) {
		fmt.Fprintf(w, "%q", r.Header.Get("Shard"))
	})
}

func TestRoutesNameTheirShard(t *testing.T) {
	client, id := echoShard(t, 64), "realm7::ada"
	equal(t, []int{client.ShardCount(), client.ShardOf(id), client.ShardOf("123456789")},
		[]int{64, client.ShardOf("realm7"), 0x26})
	craft := NewEvent{Changes: []NewChange{{ID: NewID("a")}, {ID: NewID("realm7::")}}}
	batch := map[string][]NewEvent{"events": {{Changes: []NewChange{{ID: id}}}}}
	for _, response := range []*Response{
		must(client.Do(background, "GET", "/events/player/realm7%3A%3Aada", nil)),
		must(client.Do(background, "GET", "/public/player/"+id, nil)),
		must(client.Do(background, "POST", "/state/player/"+id+"/erase", nil)),
		must(client.Do(background, "POST", "/events", toSent(craft)[0])),
		must(client.Do(background, "POST", "/events?x=1", batch)),
		must(client.Do(background, "POST", "/state/player?prefix=realm7%3A%3A", nil)),
		must(client.Shard(0).Shard(client.ShardOf(id)).Do(background, "GET", "/state/player", nil)),
	} {
		equal(t, response.Body.String(), strconv.Quote(strconv.Itoa(client.ShardOf(id))))
	}
	for _, path := range []string{"/state/player", "/events", "/schema/a"} {
		_, err := client.Do(background, "GET", path, nil)
		matches(t, err, ShardRequired)
	}
	for _, token := range []string{"plain", "64:a", "-1:a", "2:"} {
		equal(t, client.AddCausalToken(token) == nil, false)
	}
	equal(t, client.CausalToken(), "")
	for _, shards := range []int{-1, 65} {
		_, err := New(Config{Regions: []Region{{URL: "http://eu.example"}}, Shards: shards})
		equal(t, err == nil, false)
	}
	client.Close()
	_, err := client.Shard(1).Get(background, "player", id)
	matches(t, err, ErrClosed)
}

func TestClientWithoutShards(t *testing.T) {
	client := echoShard(t, 0)
	equal(t, []any{client.Shard(0) == client, client.ShardOf("ada"), client.ShardCount()}, []any{true, 0, 1})
	equal(t, must(client.Do(background, "GET", "/state/player", nil)).Body.String(), `""`)
}
