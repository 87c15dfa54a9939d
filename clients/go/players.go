package globalstate

import (
	"context"
	"crypto/sha256"
	"encoding/hex"
)

// Identity describes the holder of an access token.
type Identity struct {
	Subject string `json:"subject"`
	// PlayerID is empty unless the token is a player token.
	PlayerID string `json:"playerId"`
}

// PlayerID returns the player id for the sub claim of a player token.
func PlayerID(subject string) string {
	digest := sha256.Sum256([]byte(subject))
	return "pl_" + hex.EncodeToString(digest[:16])
}

// Me returns the identity of the client's access token.
func (c *Client) Me(ctx context.Context, options ...Option) (*Identity, error) {
	return decoded[Identity](c.Do(ctx, "GET", "/me", nil, options...))
}
