package app

import (
	"context"
	"errors"
	"fmt"
	"strings"

	"github.com/tradepost-crm/tradepost/client/api"
	"github.com/tradepost-crm/tradepost/crm"
	"github.com/tradepost-crm/tradepost/internal/auth"
)

// CodeStepUp means that the caller must authenticate again before the operation.
const CodeStepUp crm.Code = "step_up_required"

// ErrorOf returns the user-facing error in the chain of err. If there is none, the result has
// crm.CodeInternal and no message.
func ErrorOf(err error) crm.Error {
	if e, ok := errors.AsType[*crm.Error](err); ok {
		return *e
	}
	if e, ok := errors.AsType[*auth.Error](err); ok {
		return crm.Error{Code: crm.CodeInvalid, Item: e.Code, Message: e.Msg}
	}
	switch {
	case errors.Is(err, context.DeadlineExceeded):
		return crm.Error{Code: crm.CodeTimeout, Message: "the request timed out; any edit that was already accepted will still be processed"}
	case errors.Is(err, context.Canceled):
		return crm.Error{Code: crm.CodeUnavailable, Message: "the request was canceled: the client disconnected or this node is shutting down"}
	}
	return crm.Error{Code: crm.CodeInternal}
}

// Invalid returns a crm.CodeInvalid error about item: a field, parameter or header.
func Invalid(item, format string, args ...any) error {
	return &crm.Error{Code: crm.CodeInvalid, Item: item, Message: fmt.Sprintf(format, args...)}
}

// WithParam prefixes the Item of err with a parameter name, as in "filter 1:7".
func WithParam(param string, err error) error {
	e := ErrorOf(err)
	if e.Code == crm.CodeInternal {
		return err
	}
	e.Item = strings.TrimSpace(param + " " + e.Item)
	return &e
}

// Truncate shortens user input to 60 characters, for quoting in a message.
func Truncate(s string) string {
	if len(s) <= 60 {
		return s
	}
	r := []rune(s)
	if len(r) <= 60 {
		return s
	}
	return string(r[:59]) + "…"
}

// A Rejection is the error of an edit that the masters refused. It wraps a *crm.Error with the
// code and message of the outcome.
type Rejection struct {
	Intent  string
	Outcome crm.Outcome
}

func (r *Rejection) Error() string { return r.Unwrap().Error() }

func (r *Rejection) Unwrap() error {
	return &crm.Error{Code: r.Outcome.Code, Op: r.Intent, Message: r.Outcome.Message}
}

// RejectionError returns a [*Rejection] if the outcome says that the edit had no effect. It returns nil if
// the edit took effect, or if o is nil because the masters have not decided yet.
func RejectionError(intent string, o *crm.Outcome) error {
	if o == nil || o.Applied() {
		return nil
	}
	return &Rejection{intent, *o}
}

// NotSupported returns the crm.CodeNotFound error for an operation that this kind of node does not
// support. alternative describes the nodes that do.
func NotSupported(op, alternative string) error {
	return &crm.Error{Code: crm.CodeNotFound, Op: op, Message: "this operation is not available on this node; use " + alternative}
}

// ParseID parses a record id. The error has crm.CodeInvalid and names item.
func ParseID(item, text string) (crm.RecordID, error) {
	id, err := crm.ParseRecordID(text)
	if err != nil {
		return id, Invalid(item, "%q is not a valid record ID: expected a 36-character UUID such as 01890f3e-7c5a-7d2b-8e4f-0123456789ab", Truncate(text))
	}
	return id, nil
}

// Problem describes err for a caller, without the HTTP status. It hides the cause of an internal
// error, which belongs in the log.
func Problem(err error) api.Problem {
	e := ErrorOf(err)
	title := strings.ReplaceAll(string(e.Code), "_", " ")
	p := api.Problem{
		Type:   "/docs/errors#" + string(e.Code),
		Title:  strings.ToUpper(title[:1]) + title[1:],
		Detail: e.Message,
		Code:   e.Code,
		Op:     e.Op,
		Item:   e.Item,
	}
	if e.Code == crm.CodeInternal {
		p.Detail, p.Op, p.Item = "internal error; search the node's log for the request ID for details", "", ""
	}
	if r, ok := errors.AsType[*Rejection](err); ok {
		p.Outcome = toAPIOutcome(&r.Outcome)
	}
	return p
}
