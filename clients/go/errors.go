package globalstate

import (
	"encoding/json"
	"errors"
	"fmt"
)

// ErrClosed is the cause of errors after Client.Close.
var ErrClosed = errors.New("the client is closed")

// ErrStateOmitted is the error of decoding the Value of a State that has StateOmitted.
var ErrStateOmitted = errors.New("the write succeeded, but omitted its large state: pass ReturnState()")

// Code is a problem code. Test for one with errors.Is(err, globalstate.NotFound). Any code in errors.md can be
// written as Code("name").
type Code string

// The problem codes that applications handle most often.
const (
	NotFound           Code = "not_found"
	Gone               Code = "gone"
	Unauthorized       Code = "unauthorized"
	Forbidden          Code = "forbidden"
	InvalidArgument    Code = "invalid_argument"
	TypeMismatch       Code = "type_mismatch"
	InsufficientRights Code = "insufficient_rights"
	GuardFailed        Code = "guard_failed"
	RuleFailed         Code = "rule_failed"
	PreconditionFailed Code = "precondition_failed"
	VersionConflict    Code = "version_conflict"
	NotYetStored       Code = "not_yet_stored"
	CausalTokenLost    Code = "causal_token_lost"
	ShardRequired      Code = "shard_required"
	CrossShard         Code = "cross_shard"
	WrongShard         Code = "wrong_shard"
)

// Error returns the code.
func (c Code) Error() string { return string(c) }

// Problem is an error response. The write was not applied, unless the code is NotYetStored.
type Problem struct {
	Status int `json:"status"`
	// Code is empty if the response came from a proxy.
	Code   Code   `json:"code"`
	Detail string `json:"detail"`
	// Field names the invalid member, parameter or header.
	Field string `json:"field"`
	// Reason is the reason of ctx.reject or of a failed op.Require. For InsufficientRights, it is
	// "insufficient" or "unreachable".
	Reason    string `json:"reason"`
	RequestID string `json:"requestId"`
	// Document is the whole problem document, whose other members depend on the code. It is empty if the
	// client itself rejected the call.
	Document JSON `json:"-"`
}

// UnmarshalJSON decodes a problem document.
func (p *Problem) UnmarshalJSON(data []byte) error {
	type members Problem
	p.Document = append(JSON(nil), data...)
	return json.Unmarshal(data, (*members)(p))
}

// Error returns the status, the code, the field and the detail.
func (p *Problem) Error() string {
	if p.Code == "" {
		return fmt.Sprintf("globalstate: status %d without a problem document", p.Status)
	}
	if p.Field != "" {
		return fmt.Sprintf("globalstate: %d %s: %s: %s", p.Status, p.Code, p.Field, p.Detail)
	}
	return fmt.Sprintf("globalstate: %d %s: %s", p.Status, p.Code, p.Detail)
}

// Is reports whether the target is this problem's Code.
func (p *Problem) Is(target error) bool { return target == p.Code }

func problemOf(status int, body []byte) *Problem {
	problem := &Problem{}
	if json.Unmarshal(body, problem) != nil {
		problem = &Problem{}
	}
	problem.Status = status
	return problem
}

// NotSentError means that the call ended without a response, and that no region has applied it.
type NotSentError struct {
	Cause error
}

// Error describes the outcome and its cause.
func (e *NotSentError) Error() string { return "globalstate: no response: " + e.Cause.Error() }

// Unwrap returns the cause, such as context.Canceled, unless the cause is a *Problem.
func (e *NotSentError) Unwrap() error { return unlessProblem(e.Cause) }

// UncertainError means that the write may have been applied. To settle the outcome, repeat the call on the same Client
// with the option IdempotencyKey(Key). The write then counts once.
type UncertainError struct {
	// Key is empty if the write had no idempotency key. Repeating such a write may apply it twice.
	Key   string
	Cause error
}

// Error describes the outcome and its cause.
func (e *UncertainError) Error() string {
	return "globalstate: the write may have been applied: " + e.Cause.Error()
}

// Unwrap returns the cause, such as context.Canceled, unless the cause is a *Problem.
func (e *UncertainError) Unwrap() error { return unlessProblem(e.Cause) }

// unlessProblem keeps the outcomes distinct: errors.As must find a *Problem only if the call was rejected.
func unlessProblem(cause error) error {
	if problem := (*Problem)(nil); errors.As(cause, &problem) {
		return nil
	}
	return cause
}
