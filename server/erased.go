package server

import (
	"context"
	"errors"
	"io/fs"
	"net"
	"os"
	"strings"
	"sync"
	"time"

	"github.com/tradepost-crm/tradepost/app"
	"github.com/tradepost-crm/tradepost/app/privacy"
	"github.com/tradepost-crm/tradepost/master"
)

// Every node keeps a list of the persons who were erased, beside its records: a backup from before
// has them still, and a restore erases them again. A line is "entity:id" and tells nobody's name.

const erasedName = "erased"

func readErased(s Settings) ([]string, error) {
	b, err := os.ReadFile(s.path(erasedName))
	if err != nil && !errors.Is(err, fs.ErrNotExist) {
		return nil, err
	}
	return strings.Fields(string(b)), nil
}

// againTime bounds how long a master alone takes to begin.
const againTime = time.Minute

// eraseAgain erases those on the list of the node in s.Dir from the restored files in dir, and
// returns how many were there. A master that nobody can reach decides it, so that nobody is served
// what was erased.
func eraseAgain(ctx context.Context, s Settings, id Identity, dir string, env Env) (again int, err error) {
	persons, err := readErased(s)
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
func isolated(ctx context.Context, s Settings, id Identity, dir string, env Env, use func(*master.Master) error) (err error) {
	ca, cert, err := credentials(s, id, env)
	if err != nil {
		return err
	}
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	m, err := master.Open(master.Config{
		Dir: dir, Node: cert, CA: ca, LogStore: s.RaftLog,
		SyncAddress: advertised(s.Advertise.Sync, s.Listen.Sync), RaftAddress: advertised(s.Advertise.Raft, s.Listen.Raft),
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
