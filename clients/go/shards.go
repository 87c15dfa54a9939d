package globalstate

import (
	"context"
	"encoding/json"
	"fmt"
	"hash/crc32"
	"net/http"
	"net/url"
	"strconv"
	"strings"
)

const (
	maxShards   = 64
	shardHeader = "Shard"
)

// ShardCount returns the number of shards, or 1 without shards. Without Config.Shards, it is the number that the
// client has learned so far.
func (c *Client) ShardCount() int { return len(c.shards()) }

// ShardOf returns the number of the shard that has the aggregates with this id.
func (c *Client) ShardOf(id string) int { return ownerOf(id, c.shards()).index }

func ownerOf(id string, shards []*Client) *Client {
	tag, _, _ := strings.Cut(id, "::")
	return byHash(tag, shards)
}

// Shard returns a client that sends all calls to one shard. Use it for calls that name no aggregate, such as List and
// Work. It shares this client's connections and causal tokens. Shard panics unless 0 <= index < ShardCount().
func (c *Client) Shard(index int) *Client { return c.shards()[index] }

// routes reports whether the client passes its calls to shard clients, instead of sending them itself.
func (c *Client) routes() bool { return c.count != c.Shard(0).count }

func byHash(text string, shards []*Client) *Client {
	return shards[crc32.ChecksumIEEE([]byte(text))%uint32(len(shards))]
}

// shardForRequest returns the client that sends the request. key is the request's idempotency key, or "".
func (c *Client) shardForRequest(ctx context.Context, r *request, key string) (*Client, error) {
	if !c.routes() {
		return c, nil
	}
	route, _, _ := strings.Cut(r.path, "?")
	names, post := strings.Split(route[1:], "/"), r.method == "POST"
	switch {
	case len(names) >= 3 && (names[0] == "state" || names[0] == "events" || names[0] == "public" || names[0] == "timers"):
		id, _ := url.PathUnescape(names[2]) // newRequest has validated the path.
		return ownerOf(id, c.shards()), nil
	case r.isAction:
		return c.shardForAction(ctx, r, key)
	case route == "/me":
		return c.Shard(0), nil
	case post && (route == "/events" || route == "/state/read"):
		var body idsOfBody
		_ = json.Unmarshal(r.body, &body) // The node rejects an invalid body.
		return ownerOf(body.first(), c.shards()), nil
	case (route == "/events" || route == "/timers" || route == "/violations") && r.query.Get("id") != "":
		return ownerOf(r.query.Get("id"), c.shards()), nil
	case len(names) == 2 && names[0] == "state" && strings.Contains(r.query.Get("prefix"), "::"):
		return ownerOf(r.query.Get("prefix"), c.shards()), nil
	case post && len(names) == 2 && names[0] == "state":
		if key == "" {
			key, _ = newKey() // Only spreads the aggregates; any shard is correct.
		}
		return byHash(key, c.shards()), nil
	}
	return nil, shardRequired(r.method + " " + route)
}

type idsOfBody struct {
	AggregateID, ID, Prefix     string
	Changes, Events, Aggregates []idsOfBody
}

// first returns "", which belongs to shard 0, if the body has neither an id nor a prefix with "::".
func (b idsOfBody) first() string {
	for _, parts := range [...][]idsOfBody{b.Changes, b.Events, b.Aggregates} {
		for _, part := range parts {
			if id := part.first(); id != "" {
				return id
			}
		}
	}
	if strings.Contains(b.Prefix, "::") {
		return b.Prefix
	}
	if b.AggregateID != "" {
		return b.AggregateID
	}
	return b.ID
}

// shardForQuery returns the client that runs the live query.
func (c *Client) shardForQuery(query Query) (*Client, error) {
	if !c.routes() {
		return c, nil
	}
	shards := c.shards()
	shard, several := shards[0], false
	for i, selector := range query.Aggregates {
		id := selector.ID
		if id == "" || id == "*" {
			if id = selector.Prefix; !strings.Contains(id, "::") {
				return nil, shardRequired(`a live query for a type, or for a prefix without "::",`)
			}
		}
		several = several || i > 0 && ownerOf(id, shards) != shard
		shard = ownerOf(id, shards)
	}
	if several {
		return nil, &Problem{Status: http.StatusUnprocessableEntity, Code: CrossShard,
			Detail: "the live query selects aggregates of several shards; run one for each client.ShardOf(id)"}
	}
	return c.successor(shard), nil
}

func shardRequired(call string) error {
	return &Problem{Status: http.StatusBadRequest, Code: ShardRequired,
		Detail: call + " names no aggregate; use client.EachShard, or one shard such as client.Shard(0)"}
}

// checkShard returns a *Problem if a response comes from another shard, or from another number of shards.
func (c *Client) checkShard(header http.Header) error {
	if c.shard == "" && !c.isAuto() {
		return nil
	}
	actual, expected := header.Get(shardHeader), strconv.Itoa(c.index)+"/"+strconv.Itoa(c.count)
	if actual == "" || actual == expected {
		return nil
	}
	return &Problem{Status: http.StatusMisdirectedRequest, Code: WrongShard,
		Detail: fmt.Sprintf("the node is shard %s, not %s; check Config.Shards", actual, expected)}
}

// streamURL adds the client's shard to a WebSocket address.
func (c *Client) streamURL(address string) string {
	switch {
	case c.shard == "":
		return address
	case strings.Contains(address, "?"):
		return address + "&shard=" + c.shard
	}
	return address + "?shard=" + c.shard
}
