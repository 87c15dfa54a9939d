package globalstate

import (
	"context"
	"encoding/base64"
	"strings"
)

// ActionReply is the response to a successful call of an action.
type ActionReply struct {
	// Result is what the function returned. It is null if the function returned nothing, and empty with ResultGone.
	Result JSON `json:"result"`
	// EventID is empty if the call wrote nothing.
	EventID string `json:"eventId"`
	// ResultGone means that an earlier attempt was applied, but that this region no longer has its result.
	ResultGone bool `json:"resultGone"`
	// Replayed means that the response is that of an earlier attempt with the same idempotency key.
	Replayed bool `json:"-"`
	// Event is the event that a dry run would have written.
	Event JSON `json:"event"`
}

// ForPlayer makes a server call an action for this player id.
func ForPlayer(playerID string) Option { return Param("player", playerID) }

// DryRun makes a server's call of an action return the event without writing it.
func DryRun() Option { return Param("dryRun", true) }

// CallAction calls an action, which takes effect at most once. args is nil, or encodes as a JSON object. ctx.reject in
// the action causes a *Problem with the code GuardFailed and its Reason.
func (c *Client) CallAction(ctx context.Context, name string, args any, options ...Option) (*ActionReply, error) {
	r, err := newRequest("POST", pathOf("actions", name), args, options)
	if err != nil {
		return nil, err
	}
	if r.body == nil || string(r.body) == "null" {
		r.body = []byte("{}")
	}
	response, err := c.send(ctx, r)
	reply, err := decoded[ActionReply](response, err)
	if err == nil {
		reply.Replayed = response.Header.Get("Idempotency-Replayed") == "true"
	}
	return reply, err
}

// shardForAction returns the shard of the player for whom an action is called.
func (c *Client) shardForAction(ctx context.Context, r *request, key string) (*Client, error) {
	if r.query.Has("player") {
		return ownerOf(r.query.Get("player"), c.shards()), nil
	}
	// An unsettled call returns to its shard even if no token is available, so that it is reported as uncertain.
	for _, shard := range c.shards() {
		if !r.reads && !c.isAuto() && shard.isUnsettled(key) {
			return shard, nil
		}
	}
	ctx, cancel := context.WithTimeout(ctx, attemptTimeout)
	defer cancel()
	token, err := c.accessToken(ctx)
	if err != nil {
		return nil, &NotSentError{err}
	}
	if player := playerOfToken(token); player != "" {
		return ownerOf(player, c.shards()), nil
	}
	return nil, shardRequired("a server's call without ForPlayer")
}

// playerOfToken returns "" for a server's or a malformed token. It does not verify the token, because the player id
// only selects a shard.
func playerOfToken(token string) string {
	parts := strings.Split(token, ".")
	if len(parts) < 2 {
		return ""
	}
	var claims map[string]any
	payload, err := base64.RawURLEncoding.DecodeString(parts[1])
	if err != nil || JSON(payload).Decode(&claims) != nil {
		return ""
	}
	scopes, _ := claims["scope"].(string)
	for _, scope := range strings.Split(scopes, " ") {
		if scope == "admin" || scope == "events:write" {
			return ""
		}
	}
	if subject, _ := claims["sub"].(string); subject != "" {
		return PlayerID(subject)
	}
	return ""
}
