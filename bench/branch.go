package main

import (
	"context"
	"errors"
	"fmt"
	"net"
	"time"

	"github.com/tradepost-crm/tradepost/crm"
	"github.com/tradepost-crm/tradepost/internal/auth"
	"github.com/tradepost-crm/tradepost/master"
	"github.com/tradepost-crm/tradepost/replica"
	"github.com/tradepost-crm/tradepost/server/config"
	"github.com/tradepost-crm/tradepost/store"
)

const opBootstrap = "bootstrap of an empty replica over loopback"

// branch measures one large replica: bootstrap, replication traffic and restart.
var branch = section{
	name:       "node",
	title:      "Bootstrap, traffic and memory",
	operations: []string{opBootstrap, opWireField, opWireActivity, opRestart, opMemory, opMemoryReports},
	measure:    (*bench).measureBranch,
}

// recordsAtScaleOne is the number of records in the data set at scale 1, including users and products.
const recordsAtScaleOne = 871_883

// A largeBranch is a replica, its master and the metered link between them.
type largeBranch struct {
	*bench
	master  *master.Master
	member  *member
	replica *replica.Replica
	link    *meter
	size    sizes
}

func (b *bench) measureBranch(ctx context.Context) (err error) {
	dir, err := b.subdir("large")
	if err != nil {
		return err
	}
	c := &cluster{dir: dir}
	defer func() { err = errors.Join(err, c.close()) }()
	f := &largeBranch{bench: b, link: &meter{}}
	if f.master, err = c.startMeteredMaster(ctx, f.link); err != nil {
		return err
	}
	if err := f.fill(ctx, c); err != nil {
		return err
	}
	if err := f.bootstrap(ctx, c); err != nil {
		return err
	}
	if err := f.measureWire(ctx); err != nil {
		return err
	}
	if err := f.member.stop(); err != nil {
		return err
	}
	return f.measureRestarts(ctx)
}

// startMeteredMaster starts a single-master cluster and counts the bytes that its sync port sends.
func (c *cluster) startMeteredMaster(ctx context.Context, link *meter) (*master.Master, error) {
	env := c.env(nil)
	env.Listen = func(addr string) (net.Listener, error) {
		l, err := net.Listen("tcp", addr)
		if err != nil {
			return nil, err
		}
		return meteredListener{l, &link.down}, nil
	}
	m, err := c.join(ctx, "m1", auth.RoleMaster, headOffice, env)
	if err != nil {
		return nil, err
	}
	if err := m.awaitReady(ctx); err != nil {
		return nil, err
	}
	return m.Master(), nil
}

// fill loads the branch's records into the master.
func (f *largeBranch) fill(ctx context.Context, c *cluster) error {
	if err := c.createTerritories(ctx); err != nil {
		return err
	}
	if err := c.createSite(ctx, siteName); err != nil {
		return err
	}
	d := makeData(42, float64(f.nodeRecords)/recordsAtScaleOne, 0)
	f.size = sizes{contacts: len(d.contacts) - 1, orders: len(d.orders) - 1, bigAccounts: min(bigAccounts, len(d.accounts)-1)}
	stop, err := f.profile("fill")
	if err != nil {
		return err
	}
	began := time.Now()
	n, err := fill(ctx, f.master, d.items(builtinEntities()))
	if err = errors.Join(err, stop()); err == nil {
		took := time.Since(began)
		rate := float64(n) / took.Seconds()
		f.note("one master committed %s records, %d KiB of values per edit, in %s: %s records/s",
			formatThousands(float64(n)), fillBatchBytes>>10, formatDuration(took), formatThousands(rate))
	}
	return err
}

// bootstrap joins an empty replica and measures its initial sync.
func (f *largeBranch) bootstrap(ctx context.Context, c *cluster) (err error) {
	env := c.env(nil)
	env.Dial = func(ctx context.Context, addr string) (net.Conn, error) {
		conn, err := new(net.Dialer).DialContext(ctx, "tcp", addr)
		if err != nil {
			return nil, err
		}
		return meteredConn{conn, &f.link.up}, nil
	}
	stop, err := f.profile("bootstrap")
	if err != nil {
		return err
	}
	before := f.link.read()
	began := time.Now()
	if f.member, err = c.join(ctx, siteName, auth.RoleReplica, siteName, env); err == nil {
		err = f.member.awaitReady(ctx)
	}
	took := time.Since(began)
	if err := errors.Join(err, stop()); err != nil {
		return err
	}
	f.replica = f.member.Replica()
	n, err := f.countRecords(ctx)
	if err != nil {
		return err
	}
	sent := f.link.read().minus(before)
	f.note("the bootstrap sent %.1f MiB, %d B per record", float64(sent.down.bytes)/(1<<20), sent.down.bytes/int64(n))
	if f.selected(opBootstrap) {
		rate := float64(n) / took.Seconds()
		summary := fmt.Sprintf("%s records in %s: %s records/s",
			formatThousands(float64(n)), formatDuration(took), formatThousands(rate))
		f.add(atLeast(row{operation: opBootstrap, clients: 1, ours: summary}, rate, 60_000, 100_000, inUnit("records/s")))
	}
	return nil
}

// countRecords returns how many records the replica holds.
func (f *largeBranch) countRecords(ctx context.Context) (n int, err error) {
	_, err = f.replica.Read(ctx, crm.Consistency{Level: crm.Local}, func(r *store.Reader) error {
		for _, e := range r.Schema().Entities {
			entityCount, err := r.Count(e.ID)
			if err != nil {
				return err
			}
			n += entityCount
		}
		return nil
	})
	return n, err
}

// settings returns the replica's settings, for running it in a child process.
func (f *largeBranch) settings() config.Settings { return f.member.settings }
