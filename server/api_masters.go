package server

import (
	"context"
	"time"

	"github.com/tradepost-crm/tradepost/crm"
	"github.com/tradepost-crm/tradepost/fleet/upgrade"
	"github.com/tradepost-crm/tradepost/internal/fieldcrypt"
	"github.com/tradepost-crm/tradepost/master"
	"github.com/tradepost-crm/tradepost/server/datadir"
)

// An operator implements httpapi.Masters. It extends a master with state that belongs to the node.
type operator struct {
	*master.Master
	n *Node
}

// UpgradeStatus returns the upgrade status, with the binary version that each node has reported.
func (o operator) UpgradeStatus(ctx context.Context) (upgrade.Status, error) {
	versions := map[crm.NodeID]string{o.n.id.Node: o.n.env.Version}
	for _, report := range o.n.nodeReports.List(o.n.env.Now(), false) {
		versions[report.Node] = report.Health.Version
	}
	s, err := o.Master.UpgradeStatus(ctx)
	for i, node := range s.Nodes {
		s.Nodes[i].Version = versions[node.Node]
	}
	return s, err
}

func (o operator) Hold(hold bool) error { return datadir.HoldUpgrade(o.n.settings.Dir, hold) }

// RotateGossipKey creates a new gossip key now. The key goes through the same phases as in a monthly
// rotation.
func (o operator) RotateGossipKey() error {
	const op = "rotate gossip key"
	// A partitioned master would start to encrypt with a key that no other node could fetch.
	if err := o.Ready(); err != nil {
		return err
	}
	now := o.n.env.Now()
	return o.n.gossipKeys.keys.Update(func(r *fieldcrypt.Ring) (*fieldcrypt.Ring, error) {
		for _, root := range r.Roots() {
			if wait := time.UnixMilli(root.ActiveFrom).Sub(now); wait > 0 {
				remaining := wait.Round(time.Second).String()
				return r, &crm.Error{Code: crm.CodeGuard, Op: op,
					Message: "a rotation is already in progress; the new key becomes the primary in " + remaining}
			}
		}
		return r.AddRoot(o.n.env.Rand, now.Add(gossipKeyActivationDelay))
	})
}
