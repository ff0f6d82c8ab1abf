package server

import (
	"context"
	"crypto/x509"
	"errors"
	"sync"
	"sync/atomic"
	"time"

	"github.com/tradepost-crm/tradepost/app"
	"github.com/tradepost-crm/tradepost/app/identity"
	"github.com/tradepost-crm/tradepost/client/api"
	"github.com/tradepost-crm/tradepost/crm"
	"github.com/tradepost-crm/tradepost/internal/concurrency"
	"github.com/tradepost-crm/tradepost/internal/fscrypt"
	"github.com/tradepost-crm/tradepost/server/config"
	"github.com/tradepost-crm/tradepost/server/diskcrypt"
	"github.com/tradepost-crm/tradepost/server/httpapi"
	"github.com/tradepost-crm/tradepost/server/keystore"
	"github.com/tradepost-crm/tradepost/server/webcert"
	"github.com/tradepost-crm/tradepost/store"
)

// resealCheckInterval is the interval between attempts to use a failed TPM, and between checks of the key holders while
// the data seems unchanged.
const resealCheckInterval = time.Minute

// sealedKeys keeps a replica's key store up to date with its keys and its users.
type sealedKeys struct {
	*keystore.Store // nil on a master
	node            *Node
	mu              sync.Mutex // keeps an older list of holders from replacing a newer one
	saveFailed      atomic.Bool
}

func (k *sealedKeys) open(n *Node) (err error) {
	if k.node = n; k.Store == nil {
		if k.Store, err = keystore.Open(n.settings, n.env); err != nil {
			return err
		}
	}
	k.SetClock(n.env.Now)
	if k.Locked() {
		k.MarkDisclosed()
	}
	if n.audit != nil {
		k.SetAudit(n.audit, n.env.Now)
	}
	n.keys, n.gossipKeys.keys = k.Fields, k.Gossip
	k.Refresh = k.refresh
	n.problems.add(k.problem)
	return nil
}

// Run seals the keys within a second of each change, and once more when ctx ends.
func (k *sealedKeys) Run(ctx context.Context) error {
	var checked [4]uint64
	for running, checkedAt := true, time.Now(); running; {
		running = concurrency.Sleep(ctx, keyPollInterval)
		r := k.node.replica.Status()
		state := [4]uint64{uint64(r.Cursor), uint64(r.Seq), k.Fields.Fingerprint(), k.Gossip.Fingerprint()}
		if time.Since(checkedAt) >= resealCheckInterval {
			checkedAt = time.Now()
			k.RetryTPM()
		} else if running && state == checked && !k.node.replica.Removed() {
			continue
		}
		checked = state
		k.refresh(ctx)
	}
	return nil
}

// refresh is save for callers that continue after a failure, which becomes a problem of the node.
func (k *sealedKeys) refresh(ctx context.Context) {
	err := k.save(context.WithoutCancel(ctx))
	if failedBefore := k.saveFailed.Swap(err != nil); err != nil && !failedBefore {
		k.node.log().Warn("failed to seal the keys; will retry", "error", err)
	}
}

func (k *sealedKeys) save(ctx context.Context) error {
	k.mu.Lock()
	defer k.mu.Unlock()
	n := k.node
	if n.replica.Removed() {
		return k.Destroy()
	}
	if n.replica.Ready() != nil {
		return nil // the users are not known yet
	}
	var holders []identity.KeyHolder
	_, err := n.replica.Read(ctx, app.Local, func(rd *store.Reader) (err error) {
		holders, err = identity.KeyHolders(rd, n.id.Site, n.env.Now())
		return err
	})
	if err != nil {
		return err
	}
	return k.Save(holders)
}

// purge removes destroyed keys from the file. It fails if the node could otherwise confirm an erasure to the masters
// while a locked file still has them.
func (k *sealedKeys) purge(ctx context.Context) error {
	if err := k.save(ctx); err != nil || !k.Locked() || k.node.upstreamAddr() == "" {
		return err
	}
	return &crm.Error{Code: keystore.CodeLocked, Op: "destroy keys", Message: "a site manager must unlock the keys first"}
}

func (k *sealedKeys) problem() *api.NodeProblem {
	switch {
	case k.Locked():
		p := &api.NodeProblem{Code: keystore.CodeLocked, Blocking: !k.node.keyChecker.unused.Load(),
			Message: "the keys have been locked since a restart, so encrypted fields and authenticator app codes may not work",
			Remedy:  "Ask a site manager to sign in with their password, or open " + httpapi.UnlockPath + " to enter an unlock key."}
		if !p.Blocking {
			p.Message = "the keys have been locked since a restart, so encrypted fields cannot be filled in; no stored value is affected"
		}
		status := k.Status()
		if status.Passwords == 0 {
			p.Params = map[string]string{"managers": "none"}
			p.Remedy = "They unlock when the node reconnects, or with an unlock key from head office at " + httpapi.UnlockPath +
				". For next time, give a user of this site the role manager."
		}
		if status.TPMFailed {
			p.Message += "; the TPM failed, or was cleared or replaced"
		}
		return p
	case k.saveFailed.Load():
		return &api.NodeProblem{Code: keystore.CodeNotSaved,
			Message: "the keys cannot be saved, so encrypted fields may not work after an offline restart",
			Remedy:  "Check the free disk space and the node's log."}
	}
	return nil
}

// UnlockAndOpen is like [Open], but first waits until an encrypted directory is unlocked: by the TPM, by a master, or by
// a user on the unlock page, which it serves meanwhile.
func UnlockAndOpen(ctx context.Context, s config.Settings, env config.Env) (*Node, error) {
	env = env.WithDefaults()
	if fscrypt.DataPath(s.Dir) == s.Dir {
		return Open(s, env)
	}
	if err := s.Validate(); err != nil {
		return nil, err
	}
	keys, err := keystore.Open(s, env)
	if err != nil {
		return nil, err
	}
	if crm.CodeOf(fscrypt.CheckUnlocked(s.Dir)) == fscrypt.CodeLocked {
		if err := awaitUnlock(ctx, s, env, keys); err != nil {
			return nil, err
		}
	}
	diskcrypt.WarnOfPlaintext(s.Dir, env)
	return openInheriting(s, env, inherited{keys: keys})
}

func awaitUnlock(ctx context.Context, s config.Settings, env config.Env, keys *keystore.Store) error {
	if err := fscrypt.CheckOwner(s.Dir); err != nil {
		return err
	}
	renewer, err := newLockedRenewer(s, env)
	if err != nil {
		return err
	}
	renewer.OnRemoved = keys.Destroy
	keys.MarkDisclosed()
	listener, err := listenHTTP(webcert.Config{Settings: s, Env: env, Sign: signAtMasters(renewer), Replica: true})
	if err != nil {
		return err
	}
	ctx, stop := context.WithCancel(ctx)
	var serving sync.WaitGroup
	var serveErr error
	serving.Go(func() { _ = renewer.Run(ctx) }) // it logs its errors
	serving.Go(func() { _ = listener.Run(ctx) })
	ca := func(context.Context) (*x509.Certificate, error) { return webcert.SavedCA(s.Dir), nil }
	serving.Go(func() {
		defer stop()
		serveErr = httpapi.ServeUntilUnlocked(ctx, listener, keys, ca, renewer.Problem, config.Prefixes(s.TrustedProxies))
	})
	err = diskcrypt.AwaitUnlock(ctx, s, env)
	stop()
	serving.Wait()
	if fscrypt.CheckUnlocked(s.Dir) == nil {
		return nil
	}
	return errors.Join(serveErr, err)
}

func listenHTTP(c webcert.Config) (*webcert.Listener, error) {
	addr := c.Settings.Listeners().HTTP
	listener, err := c.Env.ListenHTTP(addr)
	if err != nil {
		return nil, &crm.Error{Code: crm.CodeUnavailable, Op: "listen", Item: addr, Err: err,
			Message: "cannot listen on the HTTP address; choose another with --http"}
	}
	return webcert.Wrap(listener, c)
}
