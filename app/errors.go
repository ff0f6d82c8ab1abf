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

// ErrorOf returns the user-facing error in the chain of err. An error without one has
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
		return crm.Error{Code: crm.CodeTimeout, Message: "this took longer than a request may; an edit already taken will be decided"}
	case errors.Is(err, context.Canceled):
		return crm.Error{Code: crm.CodeUnavailable, Message: "the request ended early: the client left, or this node is stopping"}
	}
	return crm.Error{Code: crm.CodeInternal}
}

// Invalid returns a crm.CodeInvalid error about item: a field, parameter or header.
func Invalid(item, format string, args ...any) error {
	return &crm.Error{Code: crm.CodeInvalid, Item: item, Message: fmt.Sprintf(format, args...)}
}

// InParam prefixes the item of err with a parameter name, as in "filter 1:7".
func InParam(param string, err error) error {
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

// Rejected returns a [*Rejection] if the outcome says that the edit had no effect. It returns nil
// if the edit took effect, or if o is nil because the masters have not decided yet.
func Rejected(intent string, o *crm.Outcome) error {
	if o == nil || o.Stands() {
		return nil
	}
	return &Rejection{intent, *o}
}

// NotOffered returns the crm.CodeNotFound error of an operation that this kind of node lacks. who
// names the nodes that offer it.
func NotOffered(op, who string) error {
	return &crm.Error{Code: crm.CodeNotFound, Op: op, Message: "this node does not offer it; ask " + who}
}

// ParseID parses a record id. The error has crm.CodeInvalid and names item.
func ParseID(item, text string) (crm.RecordID, error) {
	id, err := crm.ParseRecordID(text)
	if err != nil {
		return id, Invalid(item, "%q is not a record id: 36 characters, as 01890f3e-7c5a-7d2b-8e4f-0123456789ab", Truncate(text))
	}
	return id, nil
}

// Problem describes err for a caller, without the HTTP status. It hides the cause of an internal
// error, which belongs in the log.
func Problem(err error) api.Problem {
	e := ErrorOf(err)
	title := strings.ReplaceAll(string(e.Code), "_", " ")
	p := api.Problem{Type: "/docs/errors#" + string(e.Code), Title: strings.ToUpper(title[:1]) + title[1:], Detail: e.Message, Code: e.Code, Op: e.Op, Item: e.Item}
	if e.Code == crm.CodeInternal {
		p.Detail, p.Op, p.Item = "a fault of this node; its log tells more under the request id", "", ""
	}
	if r, ok := errors.AsType[*Rejection](err); ok {
		p.Outcome = outcomeText(&r.Outcome)
	}
	return p
}
