package globalstate

import (
	"errors"
	"regexp"
	"strconv"
	"strings"
)

const maxHeldTokens = 256

var listedToken = regexp.MustCompile(`^(\d+)(?:/([1-9]\d?))?:(.+)$`)

// importedToken is a causal token of shard index of count. A count of 0 stands for this client's number of shards.
type importedToken struct {
	index, count int
	token        string
}

// joinedTokens returns the newest causal token of each shard, as "0:TOKEN,2:TOKEN" or "0/4:TOKEN,2/4:TOKEN".
func (c *Client) joinedTokens() string {
	var parts []string
	for _, shard := range c.covered() {
		if token := shard.causal.newest(); token != "" {
			parts = append(parts, shard.shard+":"+token)
		}
	}
	return strings.Join(parts, ",")
}

// addJoinedTokens adds a result of joinedTokens. The caller holds the mutex.
func (l *layout) addJoinedTokens(joined string) error {
	for _, part := range strings.FieldsFunc(joined, func(r rune) bool { return r == ',' }) {
		if match := listedToken.FindStringSubmatch(part); match != nil {
			index, _ := strconv.Atoi(match[1])
			count, _ := strconv.Atoi(match[2])
			if (count == 0 || index < count) && l.addToken(l.root.shards(), importedToken{index, count, match[3]}) {
				continue
			}
		}
		return errors.New(
			`globalstate: a causal token must look like "0:TOKEN,2:TOKEN"; add a plain token to client.Shard(i)`)
	}
	return nil
}

// addToken returns false if the token's shard cannot exist. The caller holds the mutex.
func (l *layout) addToken(shards []*Client, t importedToken) bool {
	count := t.count
	if count == 0 {
		count = shards[0].count
	}
	if t.index < count && len(shards)%count == 0 {
		for i := t.index; i < len(shards); i += count {
			shards[i].causal.record(nil, t.token, 0, "")
		}
		return true
	}
	if !l.root.isAuto() || t.index >= maxShards {
		return false
	}
	if l.held = append(l.held, t); len(l.held) > maxHeldTokens {
		l.held = l.held[1:]
	}
	l.needsDiscovery.Store(true)
	return true
}
