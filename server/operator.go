package server

import (
	"context"
	"errors"
	"io/fs"
	"os"
	"path/filepath"
	"time"

	"github.com/tradepost-crm/tradepost/crm"
	"github.com/tradepost-crm/tradepost/crm/fleet/upgrade"
	"github.com/tradepost-crm/tradepost/internal/atomicfile"
	"github.com/tradepost-crm/tradepost/internal/auth"
	"github.com/tradepost-crm/tradepost/internal/fieldcrypt"
	"github.com/tradepost-crm/tradepost/internal/meter"
	"github.com/tradepost-crm/tradepost/master"
	"github.com/tradepost-crm/tradepost/server/datadir"
)

// An operator is a master with what its node knows and keeps: the httpapi.Masters.
type operator struct {
	*master.Master
	n *Node
}

// Upgrade adds the programs that the nodes have told of.
func (o operator) Upgrade(ctx context.Context) (upgrade.Status, error) {
	programs := map[crm.NodeID]string{o.n.id.Node: o.n.env.Version}
	for _, p := range o.n.fleet.known(o.n.env.Now(), false) {
		programs[p.Node] = p.Vitals.Version
	}
	s, err := o.Master.Upgrade(ctx)
	for i, x := range s.Nodes {
		s.Nodes[i].Program = programs[x.Node]
	}
	return s, err
}

func (o operator) Hold(on bool) error { return HoldUpgrade(o.n.set.Dir, on) }

// HoldUpgrade says whether the master in dir wants upgrades finalized by hand only. The master may run meanwhile,
// also with an earlier program. The error is of code invalid if dir is not a master's.
func HoldUpgrade(dir string, on bool) error {
	id, err := datadir.ReadIdentity(dir)
	if err != nil {
		return err
	}
	if id.Role != auth.RoleMaster {
		return datadir.Errorf("hold upgrade", dir, "the directory is of a replica; only masters finalize upgrades")
	}
	path := filepath.Join(dir, master.HoldFile)
	if on {
		return atomicfile.Write(path, nil, 0o644)
	}
	if err := os.Remove(path); err != nil && !errors.Is(err, fs.ErrNotExist) {
		return err
	}
	return atomicfile.SyncDir(dir)
}

// RotateGossipKey makes a new key now, which then takes the same steps as the monthly one.
func (o operator) RotateGossipKey() error {
	const op = "rotate gossip key"
	// A master that is cut off would begin to seal with a key that nobody could fetch.
	if err := o.Ready(); err != nil {
		return err
	}
	now := o.n.env.Now()
	return o.n.gossipKeys.keys.Change(func(r *fieldcrypt.Ring) (*fieldcrypt.Ring, error) {
		for _, x := range r.Roots() {
			if wait := time.UnixMilli(x.From).Sub(now); wait > 0 {
				return r, &crm.Error{Code: crm.CodeGuard, Op: op, Message: "a new key is on its way already, and becomes the primary in " + wait.Round(time.Second).String()}
			}
		}
		return r.Grow(o.n.env.Rand, now.Add(gossipKeyKnown))
	})
}

// watchAutopilot has the leader tell how the masters are. Followers do not know, and say nothing rather than 0.
func (n *Node) watchAutopilot() {
	healthy := meter.Gauges("autopilot_healthy", "1 if every master keeps up with the leader; only the leader tells.")
	tolerance := meter.Gauges("autopilot_failure_tolerance", "Voters that may still fail before nothing is decided; only the leader tells.")
	scrape := meter.NewScrape(healthy, tolerance)
	scrape.Measure(func() {
		s, err := n.master.OwnHealth(context.Background())
		if err != nil {
			healthy.Reset()
			tolerance.Reset()
			return
		}
		healthy.WithLabelValues().Set(meter.Flag(s.Healthy))
		tolerance.WithLabelValues().Set(float64(s.FailureTolerance))
	})
	n.registry.MustRegister(scrape)
}
