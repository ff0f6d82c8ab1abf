package identity

import (
	"crypto/rand"
	"io"
	"sync"
	"time"

	"github.com/tradepost-crm/tradepost/crm"
)

// randomness is that of secrets and ids.
var randomness io.Reader = rand.Reader

const (
	begunFor = 10 * time.Minute
	maxBegun = 5000
)

// begun keeps what was begun and waits for its end, as the challenge of a passkey, under a secret
// that the browser has in a cookie. So nobody else can finish it, and nobody twice.
type begun struct {
	mu   sync.Mutex
	open map[string]step
}

type step struct {
	what  any
	until time.Time
}

// begin keeps what until it is finished.
func (b *begun) begin(what any, now time.Time) (secret string, err error) {
	b.mu.Lock()
	defer b.mu.Unlock()
	if b.open == nil {
		b.open = map[string]step{}
	}
	if len(b.open) >= maxBegun {
		for k, s := range b.open {
			if !now.Before(s.until) {
				delete(b.open, k)
			}
		}
		if len(b.open) >= maxBegun {
			return "", &crm.Error{Code: crm.CodeUnavailable, Item: "sign in", Message: "too many people begin to sign in: try again in some minutes, or use your password"}
		}
	}
	secret = rand.Text()
	b.open[secret] = step{what, now.Add(begunFor)}
	return secret, nil
}

// finish returns what was begun under the secret, once.
func finish[T any](b *begun, secret string, now time.Time) (T, error) {
	what, err := look[T](b, secret, now)
	if err == nil && !b.end(secret) {
		err = errBegun
	}
	return what, err
}

var errBegun = &crm.Error{Code: crm.CodeUnauthorized, Item: "sign in", Message: "this was begun too long ago, or in another browser: begin again"}

// end forgets what was begun, and reports whether it was there.
func (b *begun) end(secret string) bool {
	b.mu.Lock()
	defer b.mu.Unlock()
	_, ok := b.open[secret]
	delete(b.open, secret)
	return ok
}

// look returns what was begun under the secret and lets it wait on.
func look[T any](b *begun, secret string, now time.Time) (what T, err error) {
	b.mu.Lock()
	defer b.mu.Unlock()
	s := b.open[secret]
	what, ok := s.what.(T)
	if !ok || !now.Before(s.until) {
		return what, errBegun
	}
	return what, nil
}
