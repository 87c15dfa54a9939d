package globalstate

import (
	"encoding/json"
	"fmt"
	"net/http"
	"net/url"
	"strconv"
	"strings"
	"time"
)

const keyHeader = "Idempotency-Key"

// request is what each attempt of a call sends, and the properties of its route.
type request struct {
	method, path  string // path includes the query
	query         url.Values
	headers       map[string]string // by canonical name
	body          []byte
	wait          time.Duration // for which the node may delay the response
	region        *region       // the only region to use, or nil
	regionName    string        // the header Idempotency-Region, or ""
	aggregateType string
	reads         bool
	needsKey      bool // the client generates an idempotency key unless the application supplies one
	polls         bool // take or done, which are retried without a key
	overSocket    bool
	skipsSocket   bool // the WebSocket could not send this attempt
	isAction      bool
	isRetry       bool // the write has a key, and an earlier attempt is uncertain
	asksName      bool // the causal token of the response does not count
}

// Option adds a header or query parameter to a call.
type Option func(*request)

// Header sets a request header.
func Header(name, value string) Option {
	return func(r *request) { r.headers[http.CanonicalHeaderKey(name)] = value }
}

// Param adds a query parameter, such as Param("top", 10) or Param("where", "/level>=10").
func Param[V ~string | ~int | ~int64 | ~bool](name string, value V) Option {
	return func(r *request) { r.query.Add(name, fmt.Sprint(value)) }
}

// Fields limits the returned states to these paths.
func Fields(paths ...string) Option { return Param("fields", strings.Join(paths, ",")) }

// ReturnState makes a score or an append also return a state above 64 KiB.
func ReturnState() Option { return Header("Prefer", "return=representation") }

// IdempotencyKey replaces the key that the client generates for a write. With "", the write has no key.
func IdempotencyKey(key string) Option { return Header(keyHeader, key) }

// Wait sets how long a write may wait for other regions.
func Wait(duration time.Duration) Option {
	return Header("Wait", strconv.FormatInt(duration.Milliseconds(), 10))
}

// StoredIn delays the response until this number of regions have stored the write.
func StoredIn(regions int) Option { return Header("Stored-In", strconv.Itoa(regions)) }

// BorrowHome makes a write, action or rollback return each home that it acquires to the region that had it.
func BorrowHome() Option { return Header("Home", "borrow") }

// ClaimHome keeps the homes of a server's write, action or rollback in the region that applies it, if it succeeds.
func ClaimHome() Option { return Header("Home", "claim") }

// IfMatch rejects the write unless the aggregate still has this State.ETag.
func IfMatch(etag string) Option { return Header("If-Match", etag) }

// IfAbsent rejects the write if the aggregate exists.
func IfAbsent() Option { return Header("If-None-Match", "*") }

// BaseVersion makes Put or Delete preserve the changes that were written after the state with this State.ETag.
func BaseVersion(etag string) Option { return Header("Base-Version", etag) }

func newRequest(method, path string, body any, options []Option) (*request, error) {
	route, query, _ := strings.Cut(path, "?")
	r := &request{method: strings.ToUpper(method), path: route, headers: map[string]string{}}
	_, err := url.ParseRequestURI(route)
	if err == nil {
		r.query, err = url.ParseQuery(query)
	}
	if err != nil || !strings.HasPrefix(route, "/") || strings.Contains(route+"/", "//") {
		return nil, fmt.Errorf(`globalstate: the path %q must have no empty name and look like "/state/a/b"`, path)
	}
	for _, option := range options {
		option(r)
	}
	for name, value := range r.headers {
		if !isHeaderValue(value) {
			return nil, fmt.Errorf("globalstate: the header %s contains a control character", name)
		}
	}
	if len(r.query) > 0 {
		r.path += "?" + r.query.Encode()
	}
	if body != nil {
		if r.body, err = json.Marshal(body); err != nil {
			return nil, fmt.Errorf("globalstate: cannot encode the body: %w", err)
		}
	}
	r.classify(strings.Split(route[1:], "/"))
	r.wait = r.requestedWait()
	return r, nil
}

func (r *request) classify(names []string) {
	post, first, last := r.method == "POST", names[0], names[len(names)-1]
	isState := first == "state" && len(names) > 1
	isEvents := post && first == "events" && len(names) == 1
	r.reads = r.method == "GET" || r.method == "HEAD" ||
		post && len(names) == 2 && (isState && last == "read" || first == "stream" && last == "ticket")
	r.polls = post && len(names) == 3 && first == "subscriptions" && (last == "take" || last == "done")
	r.needsKey = !r.reads && (isEvents || isState && (len(names) <= 3 || last == "rollback"))
	r.overSocket = r.method != "HEAD" && (r.polls || isEvents || isState && (len(names) <= 3 || last == "entries"))
	if isState {
		r.aggregateType = names[1]
	}
	if r.isAction = post && len(names) == 2 && first == "actions"; r.isAction {
		r.reads = r.query.Get("dryRun") == "true"
		r.needsKey, r.overSocket = !r.reads, true
	}
}

func (r *request) requestedWait() time.Duration {
	var body struct{ WaitMs int }
	if r.polls {
		_ = json.Unmarshal(r.body, &body) // The node rejects an invalid body.
	}
	wait := body.WaitMs
	for _, text := range [...]string{r.headers["Wait"], r.query.Get("wait")} {
		if text != "" {
			wait, _ = strconv.Atoi(text)
		}
	}
	if wait < 0 {
		return 0
	}
	return time.Duration(wait) * time.Millisecond
}

func isHeaderValue(value string) bool {
	return strings.IndexFunc(value, func(r rune) bool { return r < ' ' || r == 0x7f }) < 0
}

func pathOf(names ...string) string {
	path := ""
	for _, name := range names {
		path += "/" + url.PathEscape(name)
	}
	return path
}

// isRepeatable reports whether applying the write in two regions has the effect of applying it once.
func (r *request) isRepeatable() bool {
	route, _, _ := strings.Cut(r.path, "?")
	var body writeBody
	return (r.method == "PATCH" && r.needsKey || r.method == "POST" && route == "/events") &&
		json.Unmarshal(r.body, &body) == nil && body.isRepeatable()
}

type writeBody struct {
	Once   string
	Prefix *string
	Ops    []struct {
		Op, Once string
		Value    any
	}
	Changes, Events []writeBody
}

func (b writeBody) isRepeatable() bool {
	if b.Prefix != nil { // Each region would create an aggregate of its own.
		return false
	}
	if b.Once != "" {
		return true
	}
	for _, op := range b.Ops {
		switch op.Op {
		case "add", "remove", "unset", "max", "min", "observe", "reset", "enable", "disable", "require", "expire":
		case "increment":
			if op.Once == "" {
				return false
			}
		case "set": // Setting a number, an array or an object may increment a counter or insert into a list.
			switch op.Value.(type) {
			case nil, string, bool:
			default:
				return false
			}
		default:
			return false
		}
	}
	for _, part := range append(b.Changes, b.Events...) {
		if !part.isRepeatable() {
			return false
		}
	}
	return true
}
