package recovery

import (
	"context"
	"errors"
	"net"
	"sync"
	"time"

	"github.com/tradepost-crm/tradepost/app"
	"github.com/tradepost-crm/tradepost/app/privacy"
	"github.com/tradepost-crm/tradepost/master"
	"github.com/tradepost-crm/tradepost/server/config"
	"github.com/tradepost-crm/tradepost/server/datadir"
)

// againTime bounds how long a master alone takes to begin.
const againTime = time.Minute

// eraseAgain erases those on the list of the node in s.Dir from the restored files in dir, and
// returns how many were there. A master that nobody can reach decides it, so that nobody is served
// what was erased.
func eraseAgain(ctx context.Context, s config.Settings, id datadir.Identity, dir string, env config.Env) (again int, err error) {
	persons, err := datadir.ReadErased(s)
	if err != nil || len(persons) == 0 {
		return 0, err
	}
	err = isolated(ctx, s, id, dir, env, func(m *master.Master) (err error) {
		node := app.New(app.Config{Node: m, Site: id.Site, Now: env.Now}).Trusted(app.System)
		again, err = privacy.EraseAgain(ctx, node, persons, env.Now, env.Rand)
		return err
	})
	return again, err
}

// isolated runs the restored files in dir as the master of s.Dir, without any network, and calls use
// once it leads.
func isolated(ctx context.Context, s config.Settings, id datadir.Identity, dir string, env config.Env, use func(*master.Master) error) (err error) {
	ca, cert, err := datadir.LoadCredentials(s, id, env)
	if err != nil {
		return err
	}
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	m, err := master.Open(master.Config{
		Dir: dir, Node: cert, CA: ca, LogStore: s.RaftLog,
		SyncAddress: config.Advertised(s.Advertise.Sync, s.Listen.Sync), RaftAddress: config.Advertised(s.Advertise.Raft, s.Listen.Raft),
		Listen: func(string) (net.Listener, error) { return &deaf{closed: make(chan struct{})}, nil },
		Dial:   func(context.Context, string) (net.Conn, error) { return nil, net.ErrClosed },
		Now:    env.Now, Rand: env.Rand, // it logs nothing: what goes wrong is returned
	})
	if err != nil {
		return err
	}
	ran := make(chan error, 1)
	go func() { ran <- m.Run(ctx) }()
	defer func() {
		cancel()
		err = errors.Join(err, <-ran, m.Close())
	}()
	if err := awaitReady(ctx, m); err != nil {
		return err
	}
	return use(m)
}

func awaitReady(ctx context.Context, m *master.Master) error {
	ctx, cancel := context.WithTimeout(ctx, againTime)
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

// A deaf listener hears nobody.
type deaf struct {
	once   sync.Once
	closed chan struct{}
}

func (d *deaf) Accept() (net.Conn, error) {
	<-d.closed
	return nil, net.ErrClosed
}

func (d *deaf) Close() error {
	d.once.Do(func() { close(d.closed) })
	return nil
}

func (d *deaf) Addr() net.Addr { return &net.TCPAddr{} }
