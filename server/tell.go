package server

import (
	"compress/gzip"
	"context"
	"crypto/tls"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"maps"
	"net"
	"path/filepath"
	"slices"
	"time"

	"github.com/tradepost-crm/tradepost/app/jobs"
	"github.com/tradepost-crm/tradepost/client/api"
	"github.com/tradepost-crm/tradepost/crm"
	"github.com/tradepost-crm/tradepost/internal/auth"
	"github.com/tradepost-crm/tradepost/store"
)

// The conversation under auth.ALPNFleet: the caller says how it is, and how the nodes are that it
// serves; the answer is how all others are. Each is a list of pulses, as JSON in gzip.

const (
	// tellTime bounds a conversation.
	tellTime = 20 * time.Second
	// maxTold bounds what one side says, in bytes of JSON.
	maxTold = 8 << 20
	// maxPulse bounds one pulse, in bytes of JSON. Longer ones are left out, so that what is passed on stays short.
	maxPulse = 4 << 10
)

// A fleetSync exchanges status reports with other nodes.
type fleetSync struct{ node *Node }

// Run tells the node above, or the other masters, how this node is, until ctx ends.
func (f *fleetSync) Run(ctx context.Context) error {
	n := f.node
	config := auth.ClientTLS(n.cert, n.ca, n.env.Now, nil, auth.ALPNFleet)
	tick := time.NewTicker(time.Second)
	defer tick.Stop()
	var last time.Time
	var pause time.Duration
	var of, waited string
	for {
		if waits := n.orders.waitsFor(); waits != waited { // an admin is waiting for this drain
			waited, pause = waits, 0
		}
		if above := n.above(); above != of || n.env.Now().Sub(last) >= pause {
			if above != of {
				pause = 0
			}
			of, last, pause = above, n.env.Now(), n.fleet.pause(n.master == nil, pause)
			addrs := []string{above}
			if n.master != nil {
				addrs = n.otherMasters(ctx)
			}
			for _, addr := range addrs {
				if addr == "" {
					continue
				}
				if err := f.tell(ctx, addr, config); err != nil {
					n.log().Debug("another node was not told how this one is", "address", addr, "error", err)
				}
			}
		}
		select {
		case <-ctx.Done():
			return nil
		case <-tick.C:
		}
	}
}

// tell has the conversation with the node at addr.
func (f *fleetSync) tell(ctx context.Context, addr string, config *tls.Config) error {
	ctx, cancel := context.WithTimeout(ctx, tellTime)
	defer cancel()
	return converse(ctx, addr, config, f.node.env, func(c *tls.Conn) error {
		id, err := auth.PeerIdentity(c.ConnectionState())
		if err != nil {
			return err
		}
		if err := f.say(ctx, c, true); err != nil {
			return err
		}
		return f.hear(ctx, c, crm.NodeID(id.Node), false)
	})
}

// answer has the conversation with a node that calls.
func (f *fleetSync) answer(ctx context.Context, c net.Conn, from crm.NodeID) error {
	if err := c.SetDeadline(time.Now().Add(tellTime)); err != nil {
		return err
	}
	if err := f.hear(ctx, c, from, true); err != nil {
		return err
	}
	return f.say(ctx, c, false)
}

func (f *fleetSync) say(ctx context.Context, c io.Writer, below bool) error {
	n := f.node
	own, err := n.vitals(ctx)
	if err != nil {
		return err
	}
	now := n.env.Now()
	z := gzip.NewWriter(c)
	err = json.NewEncoder(z).Encode(append(n.fleet.known(now, below), pulse{Node: n.id.Node, At: now.UnixMilli(), Vitals: own}))
	return errors.Join(err, z.Close())
}

func (f *fleetSync) hear(ctx context.Context, c io.Reader, from crm.NodeID, below bool) error {
	n := f.node
	known, err := f.recorded(ctx)
	if err != nil {
		return err
	}
	known[from] = true
	list, err := readPulses(c, known)
	if err != nil {
		return fmt.Errorf("hear how nodes are: %w", err)
	}
	n.fleet.learn(list, from, n.id.Node, below, n.env.Now())
	return nil
}

// recorded returns the nodes that there are, as far as this one can tell.
func (f *fleetSync) recorded(ctx context.Context) (map[crm.NodeID]bool, error) {
	known := map[crm.NodeID]bool{}
	if f.node.bare().Ready() != nil {
		return known, nil
	}
	_, err := f.node.bare().Read(ctx, crm.Demand{Level: crm.Local}, func(r *store.Reader) error {
		for rec, err := range r.Scan(r.Schema().EntityByID(crm.EntityNode)) {
			if err != nil {
				return err
			}
			known[crm.NodeID(rec.Value(crm.NodeNumber).Int())] = true
		}
		return nil
	})
	return known, err
}

// readPulses reads what a node says, one by one: it may make up any number of nodes. Only one pulse
// of each that is known is kept, the last.
func readPulses(c io.Reader, known map[crm.NodeID]bool) ([]pulse, error) {
	z, err := gzip.NewReader(c)
	if err != nil {
		return nil, err
	}
	z.Multistream(false) // or it would wait for another one
	d := json.NewDecoder(io.LimitReader(z, maxTold))
	if _, err := d.Token(); err != nil {
		return nil, err
	}
	found := map[crm.NodeID]pulse{}
	for d.More() {
		var text json.RawMessage
		if err := d.Decode(&text); err != nil {
			return nil, err
		}
		if len(text) > maxPulse {
			continue
		}
		var t pulse
		if err := json.Unmarshal(text, &t); err != nil {
			return nil, err
		}
		if known[t.Node] {
			found[t.Node] = t
		}
	}
	_, err = d.Token()
	return slices.Collect(maps.Values(found)), err
}

// vitals says how this node is.
func (n *Node) vitals(ctx context.Context) (api.Vitals, error) {
	s, err := n.Status(ctx)
	if err != nil {
		return api.Vitals{}, err
	}
	v := api.Vitals{Version: s.Version, NotReady: s.NotReady, LagSeconds: s.LagSeconds, CertificateEnds: n.cert.Ends().UTC()}
	v.Clock = n.env.Now().UTC().Truncate(time.Second)
	v.DrainWaits = n.orders.waitsFor()
	if r := s.ReplicaStatus; r != nil {
		v.Connected, v.Above, v.AboveMillis, v.Trouble = r.Connected, r.Master, r.RTTMillis, string(r.Code)
		v.Unsent, v.Oldest, v.Differs = r.Outbox.Entries, r.Outbox.Oldest, len(r.Suspect) > 0
		v.Verified = r.Verified
		if r.Lease != nil {
			v.Lease, v.LeaseSeconds = r.Lease.State, r.Lease.LeftSeconds
		}
	} else {
		v.Leads = s.Leads
		if marks := n.master.Marks(); len(marks) > 0 {
			v.MarkIndex, v.MarkSum = marks[len(marks)-1].RaftIndex, marks[len(marks)-1].Sum
		}
	}
	v.Requests = n.prober.RequestRate()
	if v.DiskFree, err = jobs.FreeBytes(n.set.Dir); err != nil {
		return v, err
	}
	err = filepath.WalkDir(n.set.Dir, func(_ string, d fs.DirEntry, err error) error {
		if err == nil && d.Type().IsRegular() {
			if info, gone := d.Info(); gone == nil {
				v.DiskUsed += info.Size()
			}
		}
		return nil // files come and go
	})
	if err != nil || n.bare().Ready() != nil {
		return v, err
	}
	_, err = n.bare().Read(ctx, crm.Demand{Level: crm.Local}, func(r *store.Reader) error {
		v.Records = 0
		for _, e := range r.Schema().Entities {
			if e.System {
				continue
			}
			count, err := r.Count(e.ID)
			if err != nil {
				return err
			}
			v.Records += count
		}
		return nil
	})
	return v, err
}
