package campaign

import (
	"context"
	"slices"
	"sync"

	"github.com/tradepost-crm/tradepost/app"
	"github.com/tradepost-crm/tradepost/app/outgoing"
	"github.com/tradepost-crm/tradepost/app/queue"
	"github.com/tradepost-crm/tradepost/crm"
	"github.com/tradepost-crm/tradepost/internal/concurrency"
	"github.com/tradepost-crm/tradepost/internal/mail"
	"github.com/tradepost-crm/tradepost/store"
)

const (
	maxConnections = 3 // the most that Microsoft 365 allows for one mailbox
	// maxRefusals is the number of consecutive refusals from which the cause is taken to be the server's policy.
	maxRefusals = 10
)

// A pool is the SMTP connections of one attempt.
type pool struct {
	conns    []*outgoing.Conn
	proven   bool // an email has had an answer since the last dial
	refusals int  // since the last accepted email, without those for unknown recipients
}

// dial opens connections, which last until ctx ends. One is enough, because a server may limit their number.
func (p *pool) dial(ctx context.Context, a *app.App, from outgoing.Sender) (err error) {
	for p.proven = false; err == nil && len(p.conns) < maxConnections; {
		var conn *outgoing.Conn
		if conn, err = from.Dial(ctx, a); err == nil {
			p.conns = append(p.conns, conn)
		}
	}
	if len(p.conns) > 0 {
		return nil
	}
	return err
}

func (p *pool) close() {
	for _, conn := range p.conns {
		conn.Close()
	}
}

// send sets the outcomes of the emails. It starts no email after ctx has ended. The error means that the server is
// failing for all recipients.
func (p *pool) send(ctx context.Context, b *batch) error {
	todo := make(chan *email, len(b.emails))
	for _, e := range b.emails {
		todo <- e
	}
	close(todo)
	var workers sync.WaitGroup
	for i, conn := range p.conns {
		workers.Go(func() {
			for e := range todo {
				if sendOne(ctx, conn, b, e); e.skipReason == "" && !e.outcome.ConcernsRecipient() {
					conn.Close()
					p.conns[i] = nil
					return
				}
			}
		})
	}
	workers.Wait()
	p.conns = slices.DeleteFunc(p.conns, func(c *outgoing.Conn) bool { return c == nil })
	return p.checkServer(b.emails)
}

// sendOne checks the consent once more, because a batch can take minutes with a slow server, and sends the email.
func sendOne(ctx context.Context, conn *outgoing.Conn, b *batch, e *email) {
	// After a panic, the email may have been sent.
	defer concurrency.Recover(b.call.App.Env().Logger, func(cause error) { e.outcome, e.err = mail.AnswerLost, cause })
	err := queue.Read(ctx, b.call, func(rd *store.Reader) (err error) {
		e.skipReason, err = checkConsent(rd, e.person, e.To[0], b.purpose)
		return err
	})
	switch {
	case ctx.Err() != nil:
	case err != nil:
		e.skipReason, e.err = "", err
	case e.skipReason == "":
		e.err = conn.Send(e.finish(b.from, e.claim.Token(e.To[0])))
		e.outcome = mail.OutcomeOf(e.err)
	}
}

// checkServer returns an error if the outcomes show a problem of the server. Refusals are then not final.
func (p *pool) checkServer(emails []*email) error {
	var failure error
	var refusals []*email
	for _, e := range emails {
		p.proven = p.proven || e.outcome.ConcernsRecipient()
		switch {
		case e.outcome == mail.Refused && crm.CodeOf(e.err) == mail.CodeRefused && !mail.IsUnknownRecipient(e.err):
			refusals = append(refusals, e)
		case e.err != nil && !mail.IsRateLimit(failure):
			failure = e.err
		}
	}
	if p.refusals += len(refusals); slices.ContainsFunc(emails, func(e *email) bool { return e.outcome == mail.Accepted }) {
		p.refusals = 0
	}
	switch {
	case p.refusals >= maxRefusals:
		for _, e := range refusals {
			e.outcome = mail.NotSent
		}
		return needsReview{outgoing.WithoutAddresses(refusals[0].err)}
	case failure != nil && !p.proven: // on a connection that has worked, the server may only limit the emails per connection
		return failure
	}
	return nil
}
