package server

import (
	"context"
	"crypto/tls"
	"crypto/x509"
	"errors"
	"io"
	"net"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/tradepost-crm/tradepost/crm"
	"github.com/tradepost-crm/tradepost/crm/privacy"
	"github.com/tradepost-crm/tradepost/internal/atomicfile"
	"github.com/tradepost-crm/tradepost/internal/auth"
	"github.com/tradepost-crm/tradepost/internal/fieldcrypt"
	"github.com/tradepost-crm/tradepost/internal/fieldcrypt/keyring"
	"github.com/tradepost-crm/tradepost/server/config"
	"github.com/tradepost-crm/tradepost/server/datadir"
	"github.com/tradepost-crm/tradepost/store"
)

// A keySync exchanges encryption keys with other nodes and destroys those of erased records.
type keySync struct {
	node   *Node
	tls    *tls.Config // client side of a request for keys
	noting sync.Mutex  // held while the list of erased persons is updated
}

// openKeys opens the keyring. A master keeps it in a file; a replica has it from the node above,
// in memory only, so that a disk that is carried off opens nothing.
func (n *Node) openKeys(cert *auth.Node, ca *x509.Certificate) (err error) {
	if n.gossipKeys.keys, err = openGossipKeys(n.set, n.id.Role == auth.RoleMaster, n.env.Now); err != nil {
		return err
	}
	if n.id.Role == auth.RoleMaster {
		n.keySync.tls = auth.ClientTLS(cert, ca, n.env.Now, auth.ExpectMaster, auth.ALPNKeys)
		n.keys, err = openMasterKeys(n.set.Dir, sealRing, n.env.Now)
		return err
	}
	n.keySync.tls = auth.ClientTLS(cert, ca, n.env.Now, nil, auth.ALPNKeys)
	n.keys, err = keyring.Open(keyring.Config{Now: n.env.Now})
	return err
}

// give answers another node that may have the keys of the territories, nil: of all, and of its own vault.
func (k *keySync) give(c net.Conn, to crm.NodeID, territories []crm.TerritoryID) error {
	err := k.node.keys.Give(c, func(r *fieldcrypt.Ring) *fieldcrypt.Ring {
		if territories == nil {
			return r
		}
		return r.Restrict(to, territories)
	})
	if err != nil {
		return err
	}
	return k.node.gossipKeys.give(c, territories == nil)
}

const (
	// keysEvery is the time between two looks whether there is something to do about keys.
	keysEvery = time.Second
	// askEvery is the time between two questions whether there are other keys.
	askEvery = 30 * time.Second
	// askTime bounds a question, with its answer.
	askTime = 20 * time.Second
)

// Run keeps the keyring up to date until ctx ends: erasures are carried out, new keys are
// fetched, and the first master makes the first ones.
func (k *keySync) Run(ctx context.Context) error {
	n := k.node
	tick := time.NewTicker(keysEvery)
	defer tick.Stop()
	var changes <-chan crm.Change
	var asked time.Time
	var of string
	erasures := true // may be new ones
	for {
		if changes == nil {
			changes, erasures = n.bare().Subscribe(ctx), true
		}
		if erasures && n.bare().Ready() == nil {
			if err := k.forget(ctx); err != nil {
				n.log().Warn("an erasure is not carried out yet", "error", err)
			} else {
				erasures = false
			}
		}
		if above := n.above(); above != of || n.keys.Ring().Empty() || n.env.Now().Sub(asked) >= askEvery {
			if err := k.fetch(ctx, above); err != nil {
				n.log().Debug("no keys of sealed fields were fetched", "error", err)
			} else {
				of, asked = above, n.env.Now()
				n.changeLock()
			}
		}
		for waiting := true; waiting; {
			select {
			case <-ctx.Done():
				return nil
			case <-tick.C:
				waiting = false
			case c, open := <-changes:
				if !open {
					changes, waiting = nil, false
				} else if c.Entity == crm.EntityErasure {
					erasures, waiting = true, false
				}
			}
		}
	}
}

// above returns the address of the node that a replica is in session with, "" if there is none.
func (n *Node) above() string {
	if n.replica == nil {
		return ""
	}
	if s := n.replica.Status(); s.Connected {
		return s.Master
	}
	return ""
}

// fetch asks the node above, or the other masters. The master that leads makes the first root
// if none of them has any.
func (k *keySync) fetch(ctx context.Context, above string) error {
	n := k.node
	if n.master == nil {
		if above == "" {
			return nil
		}
		return k.ask(ctx, above)
	}
	var missed error
	for _, addr := range n.otherMasters(ctx) {
		if err := k.ask(ctx, addr); err != nil {
			missed = err
		}
	}
	if missed == nil || !n.gossipKeys.keys.Ring().Empty() {
		if err := n.gossipKeys.tend(ctx); err != nil {
			return err
		}
	}
	if !n.keys.Ring().Empty() || missed != nil || !n.master.Status().Leads || n.master.Ready() != nil {
		return missed
	}
	n.log().Info("the first keys of sealed fields are made")
	return n.keys.Grow()
}

func (n *Node) otherMasters(ctx context.Context) (out []string) {
	_, err := n.bare().Read(ctx, crm.Demand{Level: crm.Local}, func(r *store.Reader) error {
		out = out[:0]
		for rec, err := range r.Scan(r.Schema().EntityByID(crm.EntityNode)) {
			if err != nil {
				return err
			}
			other := rec.Value(crm.NodeRole).Str() == string(auth.RoleMaster) && rec.Value(crm.NodeStatus).Str() != "removed" && crm.NodeID(rec.Value(crm.NodeNumber).Int()) != n.id.Node
			if addr := rec.Value(crm.NodeSync).Str(); other && addr != "" {
				out = append(out, addr)
			}
		}
		return nil
	})
	if err != nil {
		return nil
	}
	return out
}

func (k *keySync) ask(ctx context.Context, addr string) error {
	n := k.node
	return takeKeys(ctx, addr, k.tls, n.env, n.keys, n.gossipKeys.keys)
}

// takeKeys asks the node at an address, whom config makes sure of, for the keys that this one may
// have: those of its territories and vault, and then those of gossip.
func takeKeys(ctx context.Context, addr string, cfg *tls.Config, env config.Env, into ...*keyring.Keeper) error {
	ctx, cancel := context.WithTimeout(ctx, askTime)
	defer cancel()
	return converse(ctx, addr, cfg, env, func(c *tls.Conn) error {
		for _, k := range into {
			if err := k.Take(c); err != nil {
				return err
			}
		}
		return nil
	})
}

// converse calls the node at an address, whom config makes sure of, and has fn speak with it until ctx ends.
func converse(ctx context.Context, addr string, cfg *tls.Config, env config.Env, fn func(*tls.Conn) error) error {
	raw, err := env.Dial(ctx, addr)
	if err != nil {
		return err
	}
	defer raw.Close()
	stop := context.AfterFunc(ctx, func() { raw.Close() })
	defer stop()
	c := tls.Client(raw, cfg)
	if err := c.HandshakeContext(ctx); err != nil {
		return err
	}
	return fn(c)
}

// forget destroys the keys of the records that erasures name, and notes who was erased. The
// node must serve.
func (k *keySync) forget(ctx context.Context) error {
	var forgotten []crm.RecordID
	var persons []string
	_, err := k.node.bare().Read(ctx, crm.Demand{Level: crm.Local}, func(r *store.Reader) error {
		forgotten, persons = forgotten[:0], persons[:0]
		for rec, err := range r.Scan(r.Schema().EntityByID(crm.EntityErasure)) {
			if err != nil {
				return err
			}
			forgotten = append(forgotten, r.Schema().Forgotten(rec)...)
			persons = append(persons, privacy.PersonsOf(r.Schema(), rec)...)
		}
		return nil
	})
	if err == nil {
		err = k.noteErased(persons)
	}
	if err != nil {
		return err
	}
	return k.node.keys.Forget(forgotten)
}

// noteErased adds persons to the node's list of erased persons.
func (k *keySync) noteErased(persons []string) error {
	k.noting.Lock()
	defer k.noting.Unlock()
	noted, err := datadir.ReadErased(k.node.set)
	if err != nil {
		return err
	}
	all := slices.Compact(slices.Sorted(slices.Values(append(slices.Clone(noted), persons...))))
	if len(all) == len(noted) {
		return nil
	}
	return atomicfile.Write(k.node.set.Path(datadir.ErasedFile), []byte(strings.Join(all, "\n")+"\n"), 0o600)
}

// ImportKeys brings exported keys to the master in dir, which must be stopped: without those of the
// records that its data say were erased. See [keyring.Keeper.Bring].
func ImportKeys(dir string, escrow, identity io.Reader) error {
	const op = "import keys"
	id, err := datadir.ReadIdentity(dir)
	if err != nil {
		return err
	}
	if id.Role != auth.RoleMaster {
		return datadir.Errorf(op, dir, "a replica keeps no keys; import them at a master")
	}
	release, err := datadir.Lock(op, dir)
	if err != nil {
		return err
	}
	defer release()
	var erased []crm.RecordID
	if path := filepath.Join(dir, "master.db"); !datadir.Missing(path) {
		db, err := store.Open(path, store.Options{ReadOnly: true})
		if err != nil {
			return err
		}
		err = db.View(func(tx *store.Tx) error {
			for rec, err := range tx.Scan(crm.EntityErasure) {
				if err != nil {
					return err
				}
				erased = append(erased, tx.Schema().Forgotten(rec)...)
			}
			return nil
		})
		if err := errors.Join(err, db.Close()); err != nil {
			return err
		}
	}
	k, err := openMasterKeys(dir, sealRing, time.Now)
	if err != nil {
		return err
	}
	return errors.Join(k.Bring(escrow, identity, erased), datadir.ChownExisting(dir, sealRing, keyring.KeyFile))
}

// sealRing is the file of the keys of sealed fields.
const sealRing = "keyring"

func openMasterKeys(dir, name string, now func() time.Time) (*keyring.Keeper, error) {
	c := keyring.Config{Path: filepath.Join(dir, name), Now: now, Replace: func(path string, b []byte) error { return atomicfile.Write(path, b, 0o600) }}
	var err error
	if c.Wrapper, err = keyring.LoadWrapper(dir, os.Getenv("CREDENTIALS_DIRECTORY"), c.Replace); err != nil {
		return nil, err
	}
	return keyring.Open(c)
}
