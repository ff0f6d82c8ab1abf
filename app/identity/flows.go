package identity

import (
	"crypto/rand"
	"io"
	"sync"
	"time"

	"github.com/tradepost-crm/tradepost/crm"
)

// randomSource is the random source for secrets and IDs.
var randomSource io.Reader = rand.Reader

const (
	flowTTL  = 10 * time.Minute
	maxFlows = 5000
)

// pendingFlows stores the state of multi-step flows in progress, such as a passkey challenge. Each is
// keyed by a secret that the browser keeps in a cookie, so only that browser can finish the flow, and only
// once.
type pendingFlows struct {
	mu       sync.Mutex
	bySecret map[string]flow
}

type flow struct {
	state     any
	expiresAt time.Time
}

// begin stores the state of a new flow and returns its secret.
func (f *pendingFlows) begin(state any, now time.Time) (secret string, err error) {
	f.mu.Lock()
	defer f.mu.Unlock()
	if f.bySecret == nil {
		f.bySecret = map[string]flow{}
	}
	if len(f.bySecret) >= maxFlows {
		for k, entry := range f.bySecret {
			if !now.Before(entry.expiresAt) {
				delete(f.bySecret, k)
			}
		}
		if len(f.bySecret) >= maxFlows {
			const message = "too many sign-ins are in progress: try again in a few minutes, or use your password"
			return "", &crm.Error{Code: crm.CodeUnavailable, Item: "sign in", Message: message}
		}
	}
	secret = rand.Text()
	f.bySecret[secret] = flow{state, now.Add(flowTTL)}
	return secret, nil
}

// takeFlow returns the state stored under the secret and removes it, so that it can be used only once.
func takeFlow[T any](f *pendingFlows, secret string, now time.Time) (T, error) {
	state, err := peekFlow[T](f, secret, now)
	if err == nil && !f.end(secret) {
		err = errFlowExpired
	}
	return state, err
}

var errFlowExpired = &crm.Error{Code: crm.CodeUnauthorized, Item: "sign in", Message: "this request has expired or was started in another browser: start again"}

// end removes a flow and reports whether it existed.
func (f *pendingFlows) end(secret string) bool {
	f.mu.Lock()
	defer f.mu.Unlock()
	_, ok := f.bySecret[secret]
	delete(f.bySecret, secret)
	return ok
}

// peekFlow returns the state stored under the secret without removing it.
func peekFlow[T any](f *pendingFlows, secret string, now time.Time) (state T, err error) {
	f.mu.Lock()
	defer f.mu.Unlock()
	entry := f.bySecret[secret]
	state, ok := entry.state.(T)
	if !ok || !now.Before(entry.expiresAt) {
		return state, errFlowExpired
	}
	return state, nil
}
