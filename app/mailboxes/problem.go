package mailboxes

import (
	"context"
	"errors"
	"slices"
	"time"

	"github.com/tradepost-crm/tradepost/app"
	"github.com/tradepost-crm/tradepost/app/queue"
	"github.com/tradepost-crm/tradepost/client/api"
	"github.com/tradepost-crm/tradepost/crm"
	"github.com/tradepost-crm/tradepost/internal/mail"
	"github.com/tradepost-crm/tradepost/internal/mail/mailfetch"
	"github.com/tradepost-crm/tradepost/store"
)

// OutageAfter is how long a server must have failed before that is a problem for the user.
const OutageAfter = 30 * time.Minute

// ErrNoRecipient means that the email of a personal mailbox has to wait on its server.
var ErrNoRecipient error = &crm.Error{
	Code: crm.CodeForbidden,
	Message: "the mailbox has no active owner or successor who may create activities; " +
		"reassign the owner's work, change the role, or remove the mailbox",
}

var errDisconnected = errors.New("reconnect the mailbox")

func disconnected(reason string) error {
	return &crm.Error{Code: mail.CodeUnavailable, Message: reason + "; " + errDisconnected.Error(), Err: errDisconnected}
}

// ProblemOf returns the problem that a failure means if it has lasted for the given time, or "" if it may pass.
func ProblemOf(err error, lasted time.Duration) api.MailboxProblem {
	var code string // of RFC 6749 section 5.2, or OpenID Connect
	if refused, ok := errors.AsType[*mail.TokenError](err); ok {
		code = refused.Code
	}
	switch {
	case err == nil:
	case errors.Is(err, ErrNoRecipient):
		return api.MailboxOwner
	case slices.Contains([]string{"invalid_client", "unauthorized_client", "deleted_client", "disabled_client"}, code):
		return api.MailboxRegistration
	case slices.Contains([]string{"invalid_grant", "interaction_required", "consent_required"}, code),
		errors.Is(err, errDisconnected), errors.Is(err, mailfetch.ErrLoginRefused), mail.IsLoginRefused(err):
		return api.MailboxCredentials
	case lasted >= OutageAfter:
		return api.MailboxOutage
	}
	return ""
}

// Problem returns the mailbox's earliest current problem and when it was found, or "". Every node knows it.
func (box *Mailbox) Problem() (problem api.MailboxProblem, since time.Time) {
	for _, f := range []crm.FieldID{crm.MailboxReceiveProblem, crm.MailboxSendProblem} {
		if c := box.Record.Cell(f); c != nil && !c.Value.IsNull() && (problem == "" || c.Stamp.HLC.Time().Before(since)) {
			problem, since = api.MailboxProblem(c.Value.Str()), c.Stamp.HLC.Time()
		}
	}
	return problem, since
}

// SetProblem saves a problem, or "" for none, in crm.MailboxReceiveProblem or crm.MailboxSendProblem. It writes only a
// change, and only logs a failure, because the next use of the mailbox tries again.
func (box *Mailbox) SetProblem(ctx context.Context, a *app.App, f crm.FieldID, problem api.MailboxProblem) {
	err := queue.EditCurrent(ctx, SystemCall(a), "mailbox.update", func(rd *store.Reader, req *crm.Request) error {
		current, err := box.reload(rd)
		if err == nil && current.Record.Value(f).Str() != string(problem) {
			queue.Update(rd, req, current.Record, queue.Values{f: crm.TextValue(string(problem))})
			req.Guards = append(req.Guards, queue.Unchanged(box.State, crm.MailboxEdits))
		}
		return err
	})
	if err != nil && !errors.Is(err, errChanged) && ctx.Err() == nil {
		a.Env().Logger.Warn("failed to save the state of a mailbox", "mailbox", box.Record.ID, "error", err)
	}
}

// CheckConnected fails while the sync finds the credentials refused. Further sign-ins could lock the account.
func (box *Mailbox) CheckConnected() error {
	if box.Record.Value(crm.MailboxReceiveProblem).Str() == string(api.MailboxCredentials) {
		return disconnected("the mail server no longer accepts the sign-in")
	}
	return nil
}
