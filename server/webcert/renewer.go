package webcert

import (
	"context"
	"crypto/ecdsa"
	"crypto/rand"
	"crypto/tls"
	"crypto/x509"
	"encoding/pem"
	"errors"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"github.com/tradepost-crm/tradepost/internal/atomicfile"
	"github.com/tradepost-crm/tradepost/internal/auth"
	"github.com/tradepost-crm/tradepost/internal/concurrency"
	"github.com/tradepost-crm/tradepost/server/config"
)

const (
	// pollInterval is how often certificates are compared with the names and the clock, which can jump. It is also the
	// first delay after a failure.
	pollInterval = time.Second
	// attemptTimeout allows for the slowest supported link.
	attemptTimeout = 5 * time.Minute
	// minRenewalInterval keeps a node with a wrong clock within the five certificates a week that Let's Encrypt allows.
	minRenewalInterval = 36 * time.Hour
)

// A renewer keeps a certificate from one source for each name.
type renewer struct {
	source   config.TLSSource
	env      config.Env
	sign     SignFunc
	due      func(cert *x509.Certificate, now time.Time) bool
	remedy   func(name string, err error) string
	maxDelay time.Duration // after a failure
	dir      string        // "" keeps the certificates only in memory

	states sync.Map    // by name; only run changes it
	retry  atomic.Bool // makes the next poll ignore the delays after failures
}

// A state is what a renewer has for one name.
type state struct {
	cert  *tls.Certificate // nil until there is one
	err   error            // of the last attempt
	delay time.Duration    // after that error
	next  time.Time        // of the earliest attempt, by the monotonic clock
}

func (r *renewer) state(name string) state {
	value, _ := r.states.Load(name)
	s, _ := value.(state)
	return s
}

// load reads the certificates in dir, and makes r save new ones there. It includes those of earlier URLs, which links
// use until the new URL is approved.
func (r *renewer) load(dir string) {
	r.dir = dir
	files, _ := os.ReadDir(dir) // what cannot be read is requested again
	for _, f := range files {
		path := filepath.Join(dir, f.Name())
		if cert, err := tls.LoadX509KeyPair(path, path); err == nil {
			r.states.Store(strings.TrimSuffix(f.Name(), ".pem"), state{cert: &cert})
		}
	}
}

func (r *renewer) run(ctx context.Context, names func() []string) {
	var previous []string
	for running := true; running; running = concurrency.Sleep(ctx, pollInterval) {
		current := names()
		sorted := slices.Sorted(slices.Values(current))
		for _, name := range previous {
			if _, found := slices.BinarySearch(sorted, name); !found {
				r.remove(name)
			}
		}
		r.renewDue(ctx, current)
		previous = current
	}
}

func (r *renewer) remove(name string) {
	if r.states.Delete(name); r.dir != "" {
		_ = os.Remove(filepath.Join(r.dir, name+".pem")) // it may never have been issued
	}
}

func (r *renewer) renewDue(ctx context.Context, names []string) {
	retry := r.retry.Swap(false)
	for _, name := range names {
		s := r.state(name)
		if retry && s.delay > 0 { // minRenewalInterval still applies
			s = state{cert: s.cert, delay: s.delay}
		}
		if ctx.Err() == nil && !time.Now().Before(s.next) && (s.cert == nil || r.due(s.cert.Leaf, r.env.Now())) {
			r.states.Store(name, r.renew(ctx, name, s))
		}
	}
}

func (r *renewer) renew(ctx context.Context, name string, old state) state {
	log := r.env.Logger.With("name", name, "source", r.source)
	cert, err := r.obtain(ctx, name)
	if cert == nil {
		if old.err == nil && ctx.Err() == nil {
			log.Warn("failed to get a web certificate; will retry", "error", err, "remedy", r.remedy(name, err))
		}
		delay := min(max(2*old.delay, pollInterval), r.maxDelay)
		return state{cert: old.cert, err: err, delay: delay, next: time.Now().Add(delay)}
	}
	log.Info("got a web certificate", "expires_at", cert.Leaf.NotAfter)
	if err != nil {
		log.Warn("failed to save the web certificate; it is used until the next restart", "error", err)
	}
	if !r.due(cert.Leaf, r.env.Now()) {
		return state{cert: cert}
	}
	err = errors.New("the dates of the new certificate do not agree with this machine's clock")
	return state{cert: cert, err: err, next: time.Now().Add(minRenewalInterval)}
}

// obtain gets a certificate for a new key, and saves both in one file, so that a power cut cannot separate them. If only
// saving fails, it returns both the certificate and the error.
func (r *renewer) obtain(ctx context.Context, name string) (*tls.Certificate, error) {
	ctx, cancel := context.WithTimeout(ctx, attemptTimeout)
	defer cancel()
	key, err := auth.NewKey()
	if err != nil {
		return nil, err
	}
	csr, err := x509.CreateCertificateRequest(rand.Reader, &x509.CertificateRequest{DNSNames: []string{name}}, key)
	if err != nil {
		return nil, err
	}
	chain, err := r.sign(ctx, name, csr)
	if err != nil {
		return nil, err
	}
	cert, text, err := combine(key, chain)
	if err != nil || r.dir == "" {
		return cert, err
	}
	return cert, save(filepath.Join(r.dir, name+".pem"), text, 0o600)
}

// combine returns a key with its PEM certificate chain, parsed and as text.
func combine(key *ecdsa.PrivateKey, chain []byte) (*tls.Certificate, []byte, error) {
	der, err := x509.MarshalPKCS8PrivateKey(key)
	if err != nil {
		return nil, nil, err
	}
	text := append(pem.EncodeToMemory(&pem.Block{Type: "PRIVATE KEY", Bytes: der}), chain...)
	cert, err := tls.X509KeyPair(text, text)
	if err != nil {
		return nil, nil, err
	}
	return &cert, text, nil
}

// save writes a file, unless it has the content already.
func save(path string, text []byte, mode fs.FileMode) error {
	if old, err := os.ReadFile(path); err == nil && slices.Equal(old, text) {
		return nil
	}
	if err := os.MkdirAll(filepath.Dir(path), 0o700); err != nil {
		return err
	}
	return atomicfile.Write(path, text, mode)
}
