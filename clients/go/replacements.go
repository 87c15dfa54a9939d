package globalstate

import (
	"sync"
	"time"
)

// replacements delays new WebSockets after the node has closed one in favor of another of the same player. A successful
// connection does not reset the delay, because the player's clients would otherwise replace each other without pause.
type replacements struct {
	mutex sync.Mutex
	count int
	until time.Time
}

func (r *replacements) record() {
	r.mutex.Lock()
	defer r.mutex.Unlock()
	if time.Since(r.until) > 5*time.Minute {
		r.count = 0
	}
	r.until = time.Now().Add(jittered(doubled(time.Second, r.count, 30*time.Second)))
	r.count++
}

// delay is positive while the client must not open a WebSocket.
func (r *replacements) delay() time.Duration {
	r.mutex.Lock()
	defer r.mutex.Unlock()
	return time.Until(r.until)
}
