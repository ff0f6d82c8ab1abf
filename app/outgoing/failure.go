package outgoing

import (
	"errors"
	"time"

	"github.com/tradepost-crm/tradepost/app"
	"github.com/tradepost-crm/tradepost/app/channel"
	"github.com/tradepost-crm/tradepost/app/queue"
	"github.com/tradepost-crm/tradepost/client/api"
	"github.com/tradepost-crm/tradepost/crm"
	"github.com/tradepost-crm/tradepost/internal/mail"
	"github.com/tradepost-crm/tradepost/store"
)

// reserveFor is how long campaigns leave a server to a postponed email after it is due.
const reserveFor = 3 * time.Second

// RetryDelay returns the wait after n earlier failures in a row, for work that has no limit on its attempts. It doubles
// from 5 seconds to about 5 minutes.
func RetryDelay(n int) time.Duration { return 5 * time.Second << min(n, 6) }

// JobResult returns the result of an attempt to send one email. A rate limit postpones the job, and the campaigns that use
// the same server. A blocked recipient is not a failure of the job.
func (s Sender) JobResult(a *queue.Attempt, err error) queue.Result {
	if _, blocked := errors.AsType[blockedError](err); blocked || err == nil {
		return queue.Result{}
	}
	r := queue.Result{Err: WithoutAddresses(err)}
	switch {
	case mail.IsRateLimit(err):
		r.RetryAfter, r.Postponed = s.postpone(a.Call.App, a.ErrorsInRow()), true
	case awaitsMailbox(err):
		r.RetryAfter, r.Postponed = RetryDelay(a.ErrorsInRow()), true
	case !mail.MayBeDelivered(err) && !errors.Is(err, errAnswerLost):
		r.RetryAfter = a.Backoff(err)
	}
	return r
}

// postpone returns the delay of an email that was postponed n times, and reserves the server for its next attempt.
func (s Sender) postpone(a *app.App, n int) time.Duration {
	a.Env().Mail.Monitor.Reserve(s.account(), a.Now().Add(RetryDelay(n)+reserveFor))
	return RetryDelay(n)
}

// Thousands of postponed emails must not each sign in to a server that keeps refusing them.
const (
	minOutageAttempts = 16
	probeInterval     = time.Minute
)

// recentRefusal returns the error of a long outage if an attempt has just confirmed it, and it postpones email.
func (s Sender) recentRefusal(a *app.App) error {
	switch o := a.Env().Mail.Monitor.Outage(s.account()); {
	case o.Attempts < minOutageAttempts || a.Now().Sub(o.Last).Abs() >= probeInterval:
	case mail.IsRateLimit(o.Err):
		return &crm.Error{Code: mail.CodeUnavailable, Message: mail.RateLimitNote, Err: o.Err} // its text is about another email
	case s.signsInAs() != nil && mail.IsLoginRefused(o.Err):
		return mailboxError{o.Err}
	}
	return nil
}

// ReservedUntil returns the time until which a campaign must leave the server to postponed emails.
func (s Sender) ReservedUntil(a *app.App) time.Time {
	return a.Env().Mail.Monitor.ReservedUntil(s.account())
}

// WithoutAddresses returns a copy of an error for a job or a log, which an erasure does not reach.
func WithoutAddresses(err error) error {
	return &crm.Error{Code: app.ErrorOf(err).Code, Message: mail.WithoutAddresses(channel.Describe(err))}
}

// A mailboxError means that the connection to a mailbox is broken. Its user is notified, so its email waits without a limit.
type mailboxError struct{ error }

func (e mailboxError) Unwrap() error { return e.error }

func awaitsMailbox(err error) bool {
	_, ok := errors.AsType[mailboxError](err)
	return ok
}

// A blockedError means that the suppression list, a missing consent or a [Recheck] forbids an email.
type blockedError struct{ error }

func (e blockedError) Unwrap() error { return e.error }

func checkAllowed(rd *store.Reader, m channel.Mailing) error {
	block, err := channel.Blocked(rd, m)
	if block == "" || err != nil {
		return err
	}
	return blockedError{&crm.Error{Code: mail.CodeRefused, Message: "the email was not sent: " + block.Message()}}
}

// SuppressRefused adds an op to req that suppresses the only recipient of an email, if the error of [Conn.Send] says that
// the address does not exist.
func SuppressRefused(rd *store.Reader, req *crm.Request, a *app.App, to []string, err error) error {
	if len(to) != 1 || !mail.IsUnknownRecipient(err) || channel.EmailValue(to[0]).IsNull() {
		return nil
	}
	return channel.Suppress(rd, req, a.NewID(), to[0], "bounced")
}

// AddStatus reports in s whether the company's mail server is failing for this node.
func AddStatus(a *app.App, s *api.Status) {
	if o := a.Env().Mail.Monitor.Outage(Sender{}.account()); o.Err != nil && a.Now().Sub(o.Last) < 24*time.Hour {
		s.MailError, s.MailErrorSince = mail.WithoutAddresses(channel.Describe(o.Err)), o.Since.UTC()
	}
}
