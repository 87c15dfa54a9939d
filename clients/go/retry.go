package globalstate

import (
	"context"
	"crypto/rand"
	"encoding/base64"
	"errors"
	"fmt"
	"net/http"
	"time"
)

// send makes one call, with a generated idempotency key if the request needs one.
func (c *Client) send(ctx context.Context, r *request) (*Response, error) {
	key, supplied := r.headers[keyHeader]
	generates := r.needsKey && !supplied
	if generates {
		var err error
		if key, err = newKey(); err != nil {
			return nil, &NotSentError{fmt.Errorf("cannot generate an idempotency key: %w", err)}
		}
	}
	if c.isAuto() { // Each attempt chooses its shard.
		response, err := c.sendWithKey(ctx, r, key, generates)
		if err != nil {
			return nil, err
		}
		return c.readIfCreatedElsewhere(ctx, response, key)
	}
	shard, err := c.shardForRequest(ctx, r, key)
	if err != nil {
		return nil, err
	}
	return shard.sendWithKey(ctx, r, key, generates)
}

func newKey() (string, error) {
	var random [18]byte
	_, err := rand.Read(random[:])
	return base64.RawURLEncoding.EncodeToString(random[:]), err
}

// sendWithKey omits a generated key if the aggregate's type is volatile.
func (c *Client) sendWithKey(ctx context.Context, r *request, key string, generated bool) (*Response, error) {
	deadline := time.Now().Add(c.config.Timeout + r.wait)
	if end, ok := ctx.Deadline(); ok && end.Before(deadline) {
		deadline = end
	}
	if !generated && key != "" && !r.reads && !r.isRepeatable() {
		unlock, err := c.lockKey(ctx, key, deadline)
		if err != nil {
			return nil, err
		}
		defer unlock()
	}
	c.mutex.Lock()
	earlier, isVolatile := c.keys.uncertainIn(key), c.volatile.values[r.aggregateType]
	c.mutex.Unlock()
	if !generated || isVolatile {
		if key == "" {
			delete(r.headers, keyHeader)
		}
		return c.retry(ctx, r, deadline, earlier)
	}

	r.headers[keyHeader] = key
	response, err := c.retry(ctx, r, deadline, uncertainWrite{})
	problem, ok := err.(*Problem)
	if !ok || r.isAction || problem.Code != "volatile_type" || problem.Field != keyHeader {
		return response, err
	}
	if r.aggregateType != "" {
		c.mutex.Lock()
		c.volatile.put(r.aggregateType, true)
		c.mutex.Unlock()
	}
	delete(r.headers, keyHeader)
	return c.retry(ctx, r, deadline, uncertainWrite{})
}

// progress is what the attempts of a call have established.
type progress struct {
	pinned    *region  // the only region that further attempts may use, or nil
	uncertain *region  // the first region that may have applied the write, or nil
	several   bool     // another region may also have applied it
	problem   *Problem // the last one that was not final
	isBacklog bool     // the call has joined the backlog of an overload
}

// retry makes attempts until one is final. earlier is set if an earlier call with this key was uncertain.
func (c *Client) retry(ctx context.Context, r *request, deadline time.Time, earlier uncertainWrite) (*Response, error) {
	p, asksAt := progress{pinned: r.region}, time.Now().Add(askHeirAfter)
	if earlier.region != nil && !r.reads {
		p.pinned, p.uncertain, r.regionName = earlier.region, earlier.region, earlier.name
		p.several, asksAt = earlier.several, time.Time{}
	}
	namesRegion := r.headers[keyHeader] != "" && !r.reads && !r.isRepeatable()
	canResend := r.headers[keyHeader] != "" || r.polls || (r.method != "POST" && r.method != "PATCH")
	shard, began, answeredAt := c, time.Now(), time.Now()
	next := func() *region {
		if p.pinned != nil {
			return shard.regions[p.pinned.index]
		}
		return shard.choose()
	}
	moves := func() bool { return shard.isRetired() && r != discovery }
	if c.layout.needsDiscovery.Load() && r != discovery {
		c.layout.discover(ctx, next().index, time.Until(deadline)/2)
		if err := c.layout.placeHeldTokens(ctx, deadline); err != nil && p.uncertain != nil {
			return nil, c.unanswered(r, p, err)
		} else if err != nil {
			return nil, err
		}
	}
	for count, renewals, misses := 0, 0, 0; ; count++ {
		if err := shard.stopped(ctx); err != nil {
			return nil, c.unanswered(r, p, err)
		}
		if moves() {
			wanted, err := c.shardForRequest(ctx, r, r.headers[keyHeader])
			if err != nil && p.uncertain != nil {
				return nil, c.unanswered(r, p, err)
			} else if err != nil {
				return nil, err
			}
			shard = c.successor(wanted)
		}
		if p.uncertain == nil && !r.polls && r != discovery {
			if loss := shard.causal.takeLoss(); loss != nil {
				return nil, loss
			}
		}
		region := next()
		target := region
		if p.uncertain != nil && r.regionName != "" && r.region == nil && time.Now().After(asksAt) {
			target = shard.findDecider(ctx, region, r.regionName, answeredAt, deadline)
			answeredAt = time.Now()
		}
		if isRetry := p.uncertain != nil && r.headers[keyHeader] != ""; isRetry != r.isRetry {
			r.isRetry = isRetry // Calls share some requests, which must therefore not be assigned to.
		}
		var a attempt
		if target == nil {
			a = attempt{err: errors.New(region.url + " has no heir yet"), class: notApplied}
		} else {
			// A write that took every new name would never meet it behind a balancer that alternates between regions.
			a = shard.attempt(ctx, target, r, deadline, namesRegion && p.uncertain == nil && misses&(misses-1) == 0)
		}
		if target != nil {
			shard.reviewLoad(target, a.isLoad)
			if a.class == final {
				shard.load.serve(target, r.reads, p.isBacklog)
			}
		}
		problem, _ := a.err.(*Problem)
		var delay time.Duration
		switch {
		case a.err == nil:
			return a.response, nil
		case a.class == final && problem != nil && problem.Status == http.StatusUnauthorized &&
			c.hasNewToken(ctx, a.token):
			p.problem = problem
			if renewals++; renewals > 1 { // The token function may return a new, invalid token every time.
				delay = backoff(count)
			}
		case a.class == final && problem != nil && p.isSettledBy(problem, region, r, target != region):
			return nil, problem
		case a.class == final:
			p.problem = nil
			return nil, c.unanswered(r, p, a.err)
		default:
			if problem != nil && problem.Code != "" {
				p.problem = problem
			}
			if problem != nil && problem.Code == "wrong_region" {
				misses++
			}
			if a.class == uncertain && !r.reads {
				p.addUncertain(target, r)
			}
			if !moves() && !a.isRepaired {
				delay = retryDelay(count, region, next(), a.retryAfter)
			}
		}
		if err := c.stopped(ctx); err != nil {
			return nil, c.unanswered(r, p, err)
		}
		needsToken := a.isLoad && p.uncertain == nil && !r.polls
		if needsToken && !p.isBacklog {
			shard.load.join(region, r.reads, began, deadline)
			p.isBacklog = true
		}
		if (p.uncertain != nil && !canResend) || delay >= time.Until(deadline) {
			return nil, c.unanswered(r, p, a.err)
		}
		for c.sleep(ctx, delay); needsToken && c.stopped(ctx) == nil; c.sleep(ctx, delay) {
			isHeld, isHopeless := shard.load.takeToken(next())
			if !isHeld {
				break
			}
			count++
			if delay = backoff(count); isHopeless || delay >= time.Until(deadline) {
				return nil, c.unanswered(r, p, a.err)
			}
		}
	}
}

func (p *progress) addUncertain(r *region, request *request) {
	if p.uncertain != nil {
		p.several = p.several || p.uncertain.index != r.index
		return
	}
	p.uncertain = r
	if !request.isRepeatable() {
		p.pinned = r
	}
}

// isSettledBy reports whether a final error response proves that no attempt was applied. The node checks the token
// before it looks up the idempotency key, and another region may not have received the key yet.
func (p *progress) isSettledBy(problem *Problem, r *region, request *request, isHeir bool) bool {
	return p.uncertain == nil ||
		(isHeir || p.uncertain.index == r.index && !p.several) && problem.Code != "" && followsLookup(problem, request)
}

// followsLookup reports whether the region looked up the idempotency key before it rejected the request.
func followsLookup(problem *Problem, r *request) bool {
	if problem.Code == WrongShard || problem.Code == CrossShard || problem.Code == ShardRequired {
		return false // The earlier attempt may have preceded a split.
	}
	if !r.isAction {
		return problem.Status != http.StatusUnauthorized && problem.Status != http.StatusForbidden && problem.Status < 500
	}
	switch problem.Code {
	case InsufficientRights, "wrong_season", "erased":
		return true
	}
	return problem.Status == http.StatusUnprocessableEntity && problem.Code != "too_large"
}

// unanswered returns the outcome of a call that no response has settled.
func (c *Client) unanswered(r *request, p progress, cause error) error {
	key := r.headers[keyHeader]
	if p.uncertain != nil && p.pinned != nil && key != "" {
		c.keys.mutex.Lock()
		c.keys.uncertain.put(key, uncertainWrite{p.pinned, r.regionName, p.several})
		c.keys.mutex.Unlock()
	}
	canceled := errors.Is(cause, context.Canceled) || errors.Is(cause, ErrClosed)
	switch {
	case p.problem != nil && !canceled && (p.uncertain == nil || p.problem.Code == NotYetStored):
		return p.problem
	case p.uncertain != nil:
		return &UncertainError{key, cause}
	default:
		return &NotSentError{cause}
	}
}
