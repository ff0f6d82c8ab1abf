package recovery

import (
	"context"
	"errors"
	"net"
	"sync"
	"time"

	"github.com/tradepost-crm/tradepost/app"
	"github.com/tradepost-crm/tradepost/app/privacy"
	"github.com/tradepost-crm/tradepost/crm/rule"
	"github.com/tradepost-crm/tradepost/internal/fieldcrypt"
	"github.com/tradepost-crm/tradepost/internal/fieldcrypt/keyring"
	"github.com/tradepost-crm/tradepost/master"
	"github.com/tradepost-crm/tradepost/server/config"
	"github.com/tradepost-crm/tradepost/server/datadir"
	"github.com/tradepost-crm/tradepost/store"
)

// readyTimeout bounds the startup of an isolated master.
const readyTimeout = time.Minute

// reapplyErasures repeats past erasures in the staged files, because the backup may predate them.
// It takes the list of erased persons from the node in s.Dir, and returns how many of them it erased again.
// It uses an isolated master, so that erased data is never served. u has what the backup target adds.
func reapplyErasures(ctx context.Context, s config.Settings, id datadir.Identity, u *UnpackedBackup, env config.Env) (erased int, err error) {
	persons, err := datadir.ReadErased(s)
	if err != nil || len(persons) == 0 {
		return 0, err
	}
	// The keys encrypt the identifiers for the final search, which follows the branches' acknowledgments.
	keys, err := keyring.Open(keyring.Config{Now: env.Now})
	if err != nil {
		return 0, err
	}
	err = keys.Update(func(*fieldcrypt.Ring) (*fieldcrypt.Ring, error) {
		ring, err := datadir.ReadKeyring(s.Dir)
		return ring.Import(u.Keys), err
	})
	if err != nil {
		return 0, err
	}
	searches, err := readSearches(s.Path("master.db"))
	if err != nil { // a damaged database is a reason for a restore, so it must not prevent one
		env.Logger.Warn("cannot read the unfinished erasures of the previous database", "error", err)
	}
	err = runIsolated(ctx, s, id, s.Path(datadir.StagingDir), env, func(m *master.Master) (err error) {
		a := app.New(app.Config{Node: m, Site: id.Site, Now: env.Now, Rand: env.Rand, Master: true, Keys: keys})
		erased, err = privacy.EraseAgain(ctx, a, persons, append(searches, u.searches...))
		return err
	})
	return erased, err
}

// readSearches returns the open searches in the database at path, which may be missing.
func readSearches(path string) (searches []privacy.OpenSearch, err error) {
	if datadir.Missing(path) {
		return nil, nil
	}
	db, err := store.Open(path, store.Options{ReadOnly: true})
	if err != nil {
		return nil, err
	}
	err = db.View(func(tx *store.Tx) error {
		rd, err := store.NewReader(tx, nil)
		if err == nil {
			searches, err = privacy.OpenSearches(rd)
		}
		return err
	})
	return searches, errors.Join(err, db.Close())
}

// runIsolated runs a master without network access on the restored files in dir, with the identity from
// s.Dir. It calls use once the master is the leader.
func runIsolated(ctx context.Context, s config.Settings, id datadir.Identity, dir string, env config.Env, use func(*master.Master) error) (err error) {
	ca, cert, err := datadir.LoadCredentials(s, id, env)
	if err != nil {
		return err
	}
	revocationKey, err := ca.RevocationKey()
	if err != nil {
		return err
	}
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	m, err := master.Open(master.Config{
		Business: rule.Business{SigningKey: revocationKey},
		Dir:      dir, Node: cert, CA: ca,
		SyncAddress: s.Advertised().Sync, RaftAddress: s.Advertised().Raft,
		Listen: func(string) (net.Listener, error) { return &nullListener{closed: make(chan struct{})}, nil },
		Dial:   func(context.Context, string) (net.Conn, error) { return nil, net.ErrClosed },
		Now:    env.Now, Rand: env.Rand, // no logger: failures are returned as errors
	})
	if err != nil {
		return err
	}
	runErr := make(chan error, 1)
	go func() { runErr <- m.Run(ctx) }()
	defer func() {
		cancel()
		err = errors.Join(err, <-runErr, m.Close())
	}()
	if err := awaitReady(ctx, m); err != nil {
		return err
	}
	return use(m)
}

func awaitReady(ctx context.Context, m *master.Master) error {
	ctx, cancel := context.WithTimeout(ctx, readyTimeout)
	defer cancel()
	tick := time.NewTicker(50 * time.Millisecond)
	defer tick.Stop()
	for !m.Leading() || m.Ready() != nil {
		select {
		case <-ctx.Done():
			return errors.Join(ctx.Err(), m.Ready())
		case <-tick.C:
		}
	}
	return nil
}

// A nullListener never accepts a connection.
type nullListener struct {
	once   sync.Once
	closed chan struct{}
}

func (l *nullListener) Accept() (net.Conn, error) {
	<-l.closed
	return nil, net.ErrClosed
}

func (l *nullListener) Close() error {
	l.once.Do(func() { close(l.closed) })
	return nil
}

func (l *nullListener) Addr() net.Addr { return &net.TCPAddr{} }
