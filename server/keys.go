package server

import (
	"context"
	"crypto/rand"
	"crypto/tls"
	"crypto/x509"
	"errors"
	"net"
	"sync"
	"sync/atomic"
	"time"

	"github.com/tradepost-crm/tradepost/app/privacy"
	"github.com/tradepost-crm/tradepost/crm"
	"github.com/tradepost-crm/tradepost/internal/auth"
	"github.com/tradepost-crm/tradepost/internal/concurrency"
	"github.com/tradepost-crm/tradepost/internal/fieldcrypt"
	"github.com/tradepost-crm/tradepost/internal/peer"
	"github.com/tradepost-crm/tradepost/server/datadir"
	"github.com/tradepost-crm/tradepost/server/diskcrypt"
	"github.com/tradepost-crm/tradepost/server/nodecert"
	"github.com/tradepost-crm/tradepost/store"
)

// A keySync exchanges encryption keys with other nodes and destroys those of erased records.
type keySync struct {
	node      *Node
	clientTLS *tls.Config   // used to request keys from other nodes
	erasedMu  sync.Mutex    // held while the list of erased persons is updated
	erasures  atomic.Uint64 // number of erasures in that list that the records also have
	openedAt  time.Time
	lost      bool // keysLost has returned true; used only by Run

	// fetchRequests makes Run fetch missing keys at once. Run closes each request after the attempt.
	fetchRequests chan chan struct{}
}

// open opens the keyrings. A master stores them in files. A replica fetches them from its upstream
// node and seals them, so that a stolen disk cannot be decrypted.
func (k *keySync) open(cert *auth.NodeCert, ca *x509.Certificate) (err error) {
	n := k.node
	k.openedAt, k.fetchRequests = n.env.Now(), make(chan chan struct{})
	if n.id.Role != auth.RoleMaster {
		k.clientTLS = auth.ClientTLS(cert, ca, n.env.Now, expectUpstream(n), auth.ALPNKeys)
		return n.sealedKeys.open(n)
	}
	k.clientTLS = auth.ClientTLS(cert, ca, n.env.Now, auth.ExpectMaster, auth.ALPNKeys)
	if n.gossipKeys.keys, err = datadir.OpenKeyring(n.settings.Dir, "gossip.ring", n.env.Now); err != nil {
		return err
	}
	n.keys, err = datadir.OpenKeyring(n.settings.Dir, datadir.KeyringFile, n.env.Now)
	return err
}

// serve sends another node its disk key and the keys of the given territories. If territories is nil, it
// sends all keys.
func (k *keySync) serve(ctx context.Context, c net.Conn, peerID crm.NodeID, territories []crm.TerritoryID) error {
	caller := peer.Caller{Node: uint32(peerID), Protocol: auth.ALPNKeys}
	return k.node.streams.Serve(ctx, c, caller, func(s *peer.Stream) error { return k.send(s, peerID, territories) })
}

func (k *keySync) send(c net.Conn, peerID crm.NodeID, territories []crm.TerritoryID) error {
	err := k.node.keys.Serve(c, func(r *fieldcrypt.Ring) *fieldcrypt.Ring {
		switch {
		case r.Empty() && k.node.master == nil:
			return nil // a relay that is still locked knows nothing about the masters' keys
		case r == nil:
			return &fieldcrypt.Ring{} // tells replicas to stop encrypting with keys that the masters lack
		case territories == nil:
			return r
		}
		return r.Restrict(peerID, territories)
	})
	if err != nil {
		return err
	}
	return k.node.gossipKeys.serve(c, territories == nil)
}

// fingerprint returns a value that changes with the keyrings that serve reads. It also changes when this node
// restarts, which is how its replicas tell a restart from a reset connection.
func (k *keySync) fingerprint() uint64 {
	return k.node.keys.Fingerprint() ^ k.node.gossipKeys.keys.Fingerprint() ^ uint64(k.openedAt.UnixNano())
}

const (
	// keyPollInterval is the interval between checks for key maintenance work.
	keyPollInterval = time.Second
	// keyFetchInterval is the interval between a master's requests for new keys.
	keyFetchInterval = 30 * time.Second
	// keyRefetchInterval is the interval between requests while the upstream's key version stays the same. It is
	// long because each request costs a TLS handshake. It only covers a change that the version missed.
	keyRefetchInterval = 12 * time.Hour
)

// A keySource identifies the keys that a replica's upstream offers. It is zero on a master, while offline, and until
// the first heartbeat of a session.
type keySource struct {
	addr    string
	version uint32
}

func (k *keySync) source() keySource {
	if addr := k.node.upstreamAddr(); addr != "" {
		if version := k.node.replica.KeyVersion(); version != 0 {
			return keySource{addr, version}
		}
	}
	return keySource{}
}

// Run keeps the keyring up to date until ctx ends. It applies erasures and fetches new keys. On the leader
// of a new cluster, it creates the first keys.
func (k *keySync) Run(ctx context.Context) error {
	n := k.node
	tick := time.NewTicker(keyPollInterval)
	defer tick.Stop()
	var changes <-chan crm.Change
	var fetchedAt, diskKeyCheckedAt time.Time
	var fetchedFrom keySource
	var retry backoff
	var request chan struct{}
	erasuresPending := true // there may be unapplied erasures
	for {
		if changes == nil {
			changes, erasuresPending = n.backend().Subscribe(ctx), true
		}
		if erasuresPending && n.backend().Ready() == nil {
			if err := k.applyErasures(ctx); err != nil {
				n.log().Warn("failed to apply erasures; will retry", "error", err)
			} else {
				erasuresPending = false
			}
		}
		source, age := k.source(), n.env.Now().Sub(fetchedAt)
		due := source != keySource{} && (source != fetchedFrom || age >= keyRefetchInterval) && retry.ready(n.env.Now())
		if n.master != nil {
			due = n.keys.CheckCanEncrypt() != nil || age >= keyFetchInterval
		}
		if due {
			err := k.fetch(ctx, source.addr)
			if retry.record(err, n.env.Now()); err != nil {
				n.log().Debug("failed to fetch field encryption keys", "error", err)
			} else {
				now := n.env.Now()
				fetchedFrom, fetchedAt, diskKeyCheckedAt = source, now, now
				k.rotateDiskKey(ctx)
			}
		} else if now := n.env.Now(); now.Sub(diskKeyCheckedAt) >= keyFetchInterval { // a new root becomes active some time after it arrives
			diskKeyCheckedAt = now
			k.rotateDiskKey(ctx)
		}
		if request != nil {
			close(request)
			request = nil
		}
		for waiting := true; waiting; {
			select {
			case <-ctx.Done():
				return nil
			case <-tick.C:
				waiting = false
			case request = <-k.fetchRequests:
				waiting = false
			case c, open := <-changes:
				if !open {
					changes, waiting = nil, false
				} else if c.Entity == crm.EntityErasure {
					erasuresPending, waiting = true, false
				}
			}
		}
	}
}

// diskKeysOf returns the disk keys of a current member. It runs on a master.
func (k *keySync) diskKeysOf(id auth.Identity) (*fieldcrypt.Ring, error) {
	if err := k.node.master.CheckMember(id); err != nil {
		return nil, err
	}
	return k.node.keys.Ring().DiskKeysOf(crm.NodeID(id.Node)), nil
}

// RunDiskKeys asks the masters for the disk keys that a relay cannot provide, until ctx ends. It is separate from Run,
// which must not wait for a relay that is offline.
func (k *keySync) RunDiskKeys(ctx context.Context) error {
	n := k.node
	var retry backoff
	for concurrency.Sleep(ctx, keyPollInterval) {
		if !n.keys.Ring().LacksDiskKeys() || n.upstreamAddr() == "" || !retry.ready(n.env.Now()) {
			continue
		}
		err := k.fetchDiskKeys(ctx)
		if retry.record(err, n.env.Now()); err != nil {
			n.log().Debug("failed to fetch the disk keys", "error", err)
		}
	}
	return nil
}

func (k *keySync) fetchDiskKeys(ctx context.Context) error {
	n := k.node
	fetched, err := nodecert.FetchDiskKeys(ctx, n.env, n.upstreamAddr(), n.cert, n.ca)
	if err != nil {
		return err
	}
	err = n.keys.Update(func(r *fieldcrypt.Ring) (*fieldcrypt.Ring, error) { return r.WithDiskKeys(fetched), nil })
	if err == nil && n.keys.Ring().LacksDiskKeys() {
		return errors.New("the master lacks a root key that the relay has")
	}
	return err
}

// rotateDiskKey replaces a replica's disk key if that is due, and seals the keys for the new one.
func (k *keySync) rotateDiskKey(ctx context.Context) {
	if n := k.node; n.replica != nil {
		diskcrypt.RotateKey(n.settings.Dir, n.id.Node, n.keys.Ring(), n.env)
		n.sealedKeys.refresh(ctx)
	}
}

// fetchMissing makes a master without keys try once to fetch or create them, and waits for that or for the end of ctx.
// A new master is ready up to keyPollInterval before it would do so on its own.
func (k *keySync) fetchMissing(ctx context.Context) {
	if k.node.master == nil || k.node.keys.CheckCanEncrypt() == nil {
		return
	}
	done := make(chan struct{})
	select {
	case k.fetchRequests <- done:
	case <-ctx.Done():
	}
	select {
	case <-done:
	case <-ctx.Done():
	}
}

// fetch requests keys from the upstream node or, on a master, from the other masters. The leader creates
// the first root key if no master has one and the cluster is new.
func (k *keySync) fetch(ctx context.Context, upstream string) error {
	n := k.node
	if n.master == nil {
		if upstream == "" {
			return nil
		}
		defer n.sealedKeys.refresh(ctx)
		return k.fetchFrom(ctx, upstream)
	}
	var fetchErr error
	for _, addr := range n.otherMasterAddrs(ctx) {
		if err := k.fetchFrom(ctx, addr); err != nil {
			fetchErr = err
		}
	}
	if fetchErr == nil || !n.gossipKeys.keys.Ring().Empty() {
		if err := n.gossipKeys.rotate(ctx); err != nil {
			return err
		}
	}
	if !n.keys.Ring().Empty() || fetchErr != nil || !n.master.Status().IsLeader || n.master.Ready() != nil {
		return fetchErr
	}
	if lost, err := k.keysLost(ctx); lost || err != nil {
		return err
	}
	n.log().Info("creating the first field encryption keys")
	return n.keys.Update(func(r *fieldcrypt.Ring) (*fieldcrypt.Ring, error) {
		if r.RecoveryKey().Public == "" && n.id.RecoveryKey != "" {
			r = r.WithRecoveryKey(n.id.RecoveryKey, n.env.Now())
		}
		return r.AddRoot(rand.Reader, n.env.Now())
	})
}

// keysLost reports whether a cluster whose masters have no keys may have had some: it was restored, or it has
// encrypted values. A restore counts even without such values, because replicas may hold newer ones.
func (k *keySync) keysLost(ctx context.Context) (bool, error) {
	if k.lost {
		return true, nil
	}
	n := k.node
	var lineage crm.Lineage
	_, err := n.master.Read(ctx, crm.Consistency{Level: crm.Leader}, func(r *store.Reader) (err error) {
		lineage, err = r.Lineage()
		return err
	})
	if err != nil {
		return false, err
	}
	report, err := privacy.VerifyEncrypted(ctx, n.master.Read, nil)
	if k.lost = len(lineage.Forks) > 0 || report.Unreadable() > 0; k.lost {
		n.log().Error("the field encryption keys are missing, so encrypted fields cannot be read or written; " +
			"stop this master and run `tradepost backup restore --keys-only`")
	}
	return k.lost, err
}

// fetchFrom requests this node's keys from the node at addr: first the territory and disk keys, then the gossip keys.
func (k *keySync) fetchFrom(ctx context.Context, addr string) error {
	n := k.node
	return peer.Exchange(ctx, n.env.Dial, addr, k.clientTLS, func(c *peer.Stream) error {
		if err := n.keys.Fetch(c); err != nil {
			return err
		}
		return n.gossipKeys.keys.Fetch(c)
	})
}

// applyErasures destroys the keys of erased records and updates the list of erased persons. The node must
// be ready.
func (k *keySync) applyErasures(ctx context.Context) error {
	var erased []crm.RecordRef
	var persons []string
	_, err := k.node.backend().Read(ctx, crm.Consistency{Level: crm.Local}, func(r *store.Reader) error {
		erased, persons = erased[:0], persons[:0]
		for rec, err := range r.Scan(r.Schema().EntityByID(crm.EntityErasure)) {
			if err != nil {
				return err
			}
			erased = append(erased, r.Schema().KeysToDestroy(rec)...)
			if list := privacy.ToRepeat(rec); list != "" {
				persons = append(persons, list)
			}
		}
		return nil
	})
	if err == nil {
		err = k.recordErased(persons)
	}
	if err != nil {
		return err
	}
	return k.node.keys.DestroyRecordKeys(erased)
}

// recordErased adds persons to the node's list of erased persons.
func (k *keySync) recordErased(persons []string) error {
	k.erasedMu.Lock()
	defer k.erasedMu.Unlock()
	err := datadir.AddErased(k.node.settings, persons)
	if err == nil {
		k.erasures.Store(uint64(len(persons)))
	}
	return err
}
