package globalstate

import (
	"encoding/json"
	"net/http"
	"sync"
)

// causalTokens holds the tokens that no later token is known to cover: at most one for each request that was in
// progress at the same time, and those that the application has added since.
type causalTokens struct {
	mutex    sync.Mutex
	marks    []mark   // oldest first
	serial   uint64   // of the newest mark
	loss     *Problem // reports lost writes to the next call, or is nil
	reported uint64   // the serial when a call last reported lost writes
}

type mark struct {
	region *region // nil if the application added the token
	token  string
	serial uint64
}

// foreign returns the tokens that the region may not cover yet, and the serial to pass to record for a request sent
// now.
func (t *causalTokens) foreign(r *region) (tokens []string, serial uint64) {
	t.mutex.Lock()
	defer t.mutex.Unlock()
	for _, mark := range t.marks {
		if mark.region != r {
			tokens = append(tokens, mark.token)
		}
	}
	return tokens, t.serial
}

// record adds the token of a response. It replaces the covered token and the region's tokens up to the serial.
func (t *causalTokens) record(r *region, token string, serial uint64, covered string) {
	if token == "" {
		return
	}
	t.mutex.Lock()
	defer t.mutex.Unlock()
	kept := t.marks[:0]
	for _, mark := range t.marks {
		if (mark.region != r || mark.serial > serial) && mark.token != token && mark.token != covered {
			kept = append(kept, mark)
		}
	}
	t.serial++
	t.marks = append(kept, mark{r, token, t.serial})
}

// repair replaces a token that covers lost writes with the rest of it. It returns false for any other response.
func (t *causalTokens) repair(token string, response *Response) (_ *Problem, isRepaired bool) {
	var lost struct{ CausalToken string }
	if token == "" || response.Status != http.StatusConflict || json.Unmarshal(response.Body, &lost) != nil {
		return nil, false
	}
	problem, rest := problemOf(response.Status, response.Body), lost.CausalToken
	if problem.Code != CausalTokenLost || rest == "" || rest == token || !isHeaderValue(rest) {
		return nil, false
	}
	t.mutex.Lock()
	defer t.mutex.Unlock()
	for i, old := range t.marks {
		if old.token == token {
			t.marks[i] = mark{nil, rest, old.serial}
			if old.serial > t.reported {
				t.loss = problem
			}
		}
	}
	return problem, true
}

// takeLoss returns the problem that a call must report, or nil. The report covers all tokens received so far.
func (t *causalTokens) takeLoss() *Problem {
	t.mutex.Lock()
	defer t.mutex.Unlock()
	loss := t.loss
	if loss != nil {
		t.loss, t.reported = nil, t.serial
	}
	return loss
}

// inherit adds the tokens of the shard that was split. regions are those of its successor.
func (t *causalTokens) inherit(predecessor *causalTokens, regions []*region) {
	predecessor.mutex.Lock()
	defer predecessor.mutex.Unlock()
	for _, mark := range predecessor.marks {
		if mark.region != nil {
			mark.region = regions[mark.region.index]
		}
		t.record(mark.region, mark.token, 0, "")
	}
}

func (t *causalTokens) newest() string {
	t.mutex.Lock()
	defer t.mutex.Unlock()
	if len(t.marks) == 0 {
		return ""
	}
	return t.marks[len(t.marks)-1].token
}

func (t *causalTokens) clear() {
	t.mutex.Lock()
	defer t.mutex.Unlock()
	t.marks, t.loss = nil, nil
}
