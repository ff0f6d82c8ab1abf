package outgoing

import (
	"context"
	"sync"
	"time"

	"github.com/tradepost-crm/tradepost/app"
	"github.com/tradepost-crm/tradepost/crm"
	"github.com/tradepost-crm/tradepost/internal/concurrency"
	"github.com/tradepost-crm/tradepost/internal/mail"
)

// maxWaitingLinks limits the emails that a LinkSender holds for another attempt.
const maxWaitingLinks = 200

// A LinkSender sends the notices with sign-in links from the node that made them. They are not jobs, because they must work
// at an offline branch and while the queue is paused, and their secrets must not be stored. It is safe for concurrent use.
type LinkSender struct {
	app     *app.App
	slots   chan struct{} // one element for each email that waits
	waiting chan waitingLink
}

type waitingLink struct {
	Notice
	expires time.Time
	err     error // of the last attempt
}

// NewLinkSender returns a LinkSender, which retries only while Run is running.
func NewLinkSender(a *app.App) *LinkSender {
	return &LinkSender{a, make(chan struct{}, maxWaitingLinks), make(chan waitingLink, maxWaitingLinks)}
}

// Send returns the error of the first attempt. If postponed is true, the node keeps trying until the link expires or the node
// stops.
func (s *LinkSender) Send(ctx context.Context, n Notice, expires time.Time) (postponed bool, err error) {
	if err = n.SendNow(ctx, s.app); !mayRetry(err) {
		return false, err
	}
	select {
	case s.slots <- struct{}{}:
		s.waiting <- waitingLink{n, expires, err}
		return true, err
	default:
		return false, err
	}
}

func mayRetry(err error) bool {
	return crm.CodeOf(err) == mail.CodeUnavailable && !mail.MayBeDelivered(err)
}

// Run retries the postponed emails until ctx ends.
func (s *LinkSender) Run(ctx context.Context) {
	var workers sync.WaitGroup
	defer workers.Wait()
	for {
		select {
		case <-ctx.Done():
			return
		case l := <-s.waiting:
			workers.Go(func() {
				log := s.app.Env().Logger
				if err := concurrency.CatchPanic(log, func() error { return s.retry(ctx, l) }); err != nil {
					log.Warn("gave up sending a link", "kind", l.Kind, "error", WithoutAddresses(err))
				}
				<-s.slots
			})
		}
	}
}

func (s *LinkSender) retry(ctx context.Context, l waitingLink) error {
	for n := 0; mayRetry(l.err) && s.app.Now().Add(RetryDelay(n)).Before(l.expires); n++ {
		if mail.IsRateLimit(l.err) {
			Sender{}.postpone(s.app, n)
		}
		select {
		case <-ctx.Done():
			return l.err
		case <-time.After(RetryDelay(n)):
			l.err = l.SendNow(ctx, s.app)
		}
	}
	return l.err
}
