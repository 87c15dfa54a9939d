package globalstate

import (
	"context"
	"fmt"

	"globalstate/op"
)

// Get reads an aggregate. If it does not exist, the error matches NotFound.
func (c *Client) Get(ctx context.Context, aggregateType, id string, options ...Option) (*State, error) {
	return stateOf(c.Do(ctx, "GET", pathOf("state", aggregateType, id), nil, options...))
}

// Read reads several aggregates consistently, in the order of the keys. An aggregate that does not exist is nil.
func (c *Client) Read(ctx context.Context, keys []Key, options ...Option) ([]*State, error) {
	body := map[string][]Key{"aggregates": append([]Key{}, keys...)}
	result, err := decoded[struct{ Items []*State }](c.Do(ctx, "POST", "/state/read", body, options...))
	if err != nil {
		return nil, err
	}
	return result.Items, nil
}

// List reads a page of the aggregates of a type. Select it with parameters such as where, order, limit and cursor.
func (c *Client) List(ctx context.Context, aggregateType string, options ...Option) (*StatePage, error) {
	return decoded[StatePage](c.Do(ctx, "GET", pathOf("state", aggregateType), nil, options...))
}

// Entries reads a page of a leaderboard, set, map, list or log. Select it with parameters such as top, around and last.
func (c *Client) Entries(ctx context.Context, aggregateType, id, path string, options ...Option) (*EntryPage, error) {
	options = append([]Option{Param("path", path)}, options...)
	return decoded[EntryPage](c.Do(ctx, "GET", pathOf("state", aggregateType, id, "entries"), nil, options...))
}

// Apply applies operations to an aggregate atomically, and returns the new state. It is Patch without options.
func (c *Client) Apply(ctx context.Context, aggregateType, id string, ops ...op.Op) (*State, error) {
	return c.Patch(ctx, aggregateType, id, Patch{Ops: ops})
}

// Patch changes an aggregate, creating it if necessary, and returns the new state.
func (c *Client) Patch(ctx context.Context, aggregateType, id string, patch Patch, options ...Option) (*State, error) {
	return stateOf(c.Do(ctx, "PATCH", pathOf("state", aggregateType, id), patch, options...))
}

// Put replaces the fields of an aggregate with a value that encodes as a JSON object.
func (c *Client) Put(ctx context.Context, aggregateType, id string, value any, options ...Option) (*State, error) {
	return stateOf(c.Do(ctx, "PUT", pathOf("state", aggregateType, id), value, options...))
}

// Create creates an aggregate with an id that the node chooses.
func (c *Client) Create(ctx context.Context, aggregateType string, value any, options ...Option) (*State, error) {
	return stateOf(c.Do(ctx, "POST", pathOf("state", aggregateType), value, options...))
}

// Delete deletes an aggregate. If it does not exist, the error matches NotFound.
func (c *Client) Delete(ctx context.Context, aggregateType, id string, options ...Option) error {
	_, err := c.Do(ctx, "DELETE", pathOf("state", aggregateType, id), nil, options...)
	return err
}

// Write writes one event. With NewID, the event can create aggregates.
func (c *Client) Write(ctx context.Context, event NewEvent, options ...Option) (*Event, error) {
	r, err := newRequest("POST", "/events", toSent(event)[0], options)
	if err != nil {
		return nil, err
	}
	r.aggregateType = event.Type
	return decoded[Event](c.send(ctx, r))
}

// WriteBatch writes several events, and returns their results in the same order. If atomic is true, the node writes all
// of them or none.
func (c *Client) WriteBatch(
	ctx context.Context, events []NewEvent, atomic bool, options ...Option,
) ([]BatchResult, error) {
	body := map[string]any{"events": toSent(events...), "atomic": atomic}
	result, err := decoded[struct{ Events []BatchResult }](c.Do(ctx, "POST", "/events", body, options...))
	if err != nil {
		return nil, err
	}
	return result.Events, nil
}

// Do calls any route of the API, with the same retries and idempotency keys as the other methods. The path must be
// URL-encoded. A body that is not nil is encoded as JSON.
func (c *Client) Do(ctx context.Context, method, path string, body any, options ...Option) (*Response, error) {
	r, err := newRequest(method, path, body, options)
	if err != nil {
		return nil, err
	}
	return c.send(ctx, r)
}

func decoded[T any](response *Response, err error) (*T, error) {
	if err != nil {
		return nil, err
	}
	result := new(T)
	if err := response.Body.Decode(result); err != nil {
		return nil, fmt.Errorf("globalstate: the call succeeded, but its response cannot be decoded: %w", err)
	}
	return result, nil
}

func stateOf(response *Response, err error) (*State, error) {
	state, err := decoded[State](response, err)
	if err == nil {
		state.ETag = response.Header.Get("ETag")
		if state.StateOmitted {
			state.Value = JSON(omitted)
		}
	}
	return state, err
}
