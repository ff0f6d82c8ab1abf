package demo

import (
	"bytes"
	"context"
	"crypto/sha256"
	"errors"
	"fmt"
	"slices"

	"github.com/tradepost-crm/tradepost/crm"
	"github.com/tradepost-crm/tradepost/internal/auth"
	"github.com/tradepost-crm/tradepost/store"
)

// Converge waits until every running node has no pending edits, is at the leader's revision and holds only
// the territories granted to it. It then compares the nodes; see [Cluster.Compare].
func (c *Cluster) Converge(ctx context.Context) error {
	var views []View
	err := c.await(ctx, "the cluster to converge", func() (err error) {
		if _, err = c.checkCaughtUp(ctx); err != nil {
			return err
		}
		if views, err = c.views(ctx); err != nil {
			return err
		}
		return checkPurged(views)
	})
	if err != nil {
		return err
	}
	return compareViews(views)
}

// checkCaughtUp returns the leader's revision if every running node has reached it and has no pending
// edits. Otherwise the error names a node that is behind. It uses the leader's committed revision, which
// can be ahead of the leader's store.
func (c *Cluster) checkCaughtUp(ctx context.Context) (crm.Rev, error) {
	leader := c.currentLeader()
	if leader == nil {
		return 0, errNoLeader
	}
	head, err := readFreshness(ctx, leader, crm.Leader)
	if err != nil {
		return 0, err
	}
	for _, m := range c.Members() {
		if !m.Up() {
			continue
		}
		f, err := readFreshness(ctx, m, crm.Local)
		if err != nil {
			return 0, err
		}
		if f.Rev != head.Rev || f.Pending > 0 {
			return 0, fmt.Errorf("%s is at revision %d with %d pending edits; the leader %s is at revision %d", m.Name, f.Rev, f.Pending, leader.Name, head.Rev)
		}
	}
	return head.Rev, nil
}

func readFreshness(ctx context.Context, m *Member, level crm.Level) (crm.Freshness, error) {
	api, err := m.API()
	if err != nil {
		return crm.Freshness{}, err
	}
	return api.Read(ctx, crm.Consistency{Level: level}, func(*store.Reader) error { return nil })
}

// Compare checks every running node against the leader. The error names the first node and territory that
// differ, or a territory that a branch holds without a grant. Checksums are computed from the records,
// independently of the digests that the nodes maintain. The cluster must be idle.
func (c *Cluster) Compare(ctx context.Context) error {
	views, err := c.views(ctx)
	if err != nil {
		return err
	}
	return compareViews(views)
}

var errNoLeader = errors.New("no cluster leader")

// A View summarizes the data of one node.
type View struct {
	Member       *Member
	PendingEdits int
	Timeline     uint64
	Rev          crm.Rev // within the timeline
	Checksums    map[crm.TerritoryID]TerritoryChecksum
	Granted      []crm.TerritoryID // a branch's territories, including Shared; nil for a master, which holds all
}

// A TerritoryChecksum is the checksum and count of a territory's live records.
type TerritoryChecksum struct {
	Hash    [sha256.Size]byte
	Records int
}

// views reads all running nodes, the leader first. It fails unless all are at the same revision.
func (c *Cluster) views(ctx context.Context) ([]View, error) {
	leader := c.currentLeader()
	if leader == nil {
		return nil, errNoLeader
	}
	members := slices.DeleteFunc(c.Members(), func(m *Member) bool { return m == leader || !m.Up() })
	var views []View
	for _, m := range slices.Insert(members, 0, leader) {
		v, err := c.View(ctx, m)
		if err != nil {
			return nil, err
		}
		views = append(views, v)
		if v.Timeline != views[0].Timeline {
			return nil, fmt.Errorf("%s has not switched to the timeline of %s since the restore", m.Name, leader.Name)
		}
		if v.Rev != views[0].Rev || v.PendingEdits > 0 {
			return nil, fmt.Errorf("%s is at revision %d with %d pending edits; the leader %s is at revision %d",
				m.Name, v.Rev, v.PendingEdits, leader.Name, views[0].Rev)
		}
	}
	return views, nil
}

// View returns a summary of m's data.
func (c *Cluster) View(ctx context.Context, m *Member) (View, error) {
	v := View{Member: m}
	api, err := m.API()
	if err != nil {
		return v, err
	}
	f, err := api.Read(ctx, crm.Consistency{Level: crm.Local}, func(r *store.Reader) (err error) {
		if v.Checksums, err = territoryChecksums(r); err != nil || m.Role == auth.RoleMaster {
			return err
		}
		v.Granted, err = grantedTerritories(r, m.Site)
		return err
	})
	v.PendingEdits, v.Timeline, v.Rev = f.Pending, f.Timeline, f.Rev
	return v, err
}

// territoryChecksums hashes the records of each territory, ordered by entity and ID.
func territoryChecksums(r *store.Reader) (map[crm.TerritoryID]TerritoryChecksum, error) {
	hashes := map[crm.TerritoryID][]byte{}
	counts := map[crm.TerritoryID]int{}
	var b []byte
	for _, e := range r.Schema().Entities {
		for rec, err := range r.Scan(e) {
			if err != nil {
				return nil, err
			}
			b = append(append(b[:0], byte(e.ID>>8), byte(e.ID)), rec.ID[:]...)
			sum := sha256.Sum256(append(crm.AppendRecord(b, rec), hashes[rec.Territory]...))
			hashes[rec.Territory] = append(hashes[rec.Territory][:0], sum[:]...)
			counts[rec.Territory]++
		}
	}
	out := map[crm.TerritoryID]TerritoryChecksum{}
	for t, h := range hashes {
		out[t] = TerritoryChecksum{[sha256.Size]byte(h), counts[t]}
	}
	return out, nil
}

// grantedTerritories returns the territories that the site's record grants it, including Shared.
func grantedTerritories(r *store.Reader, site string) ([]crm.TerritoryID, error) {
	e := r.Schema().EntityByID(crm.EntitySite)
	id, ok, err := r.Lookup(e, e.FieldByID(crm.SiteName), crm.TextValue(site))
	if err != nil || !ok {
		return []crm.TerritoryID{crm.Shared}, err
	}
	rec, err := r.Record(crm.EntitySite, id)
	if err != nil {
		return nil, err
	}
	credentials, err := crm.CredentialGrants(r, rec)
	if err != nil {
		return nil, err
	}
	out := []crm.TerritoryID{crm.Shared}
	for _, g := range credentials {
		out = append(out, g.Territory)
	}
	for _, code := range rec.Value(crm.SiteTerritories).Set() {
		t, known, err := r.TerritoryByCode(code)
		if err != nil {
			return nil, err
		}
		if known {
			out = append(out, t)
		}
	}
	return out, nil
}

// checkPurged returns an error if a branch still holds a territory that was revoked.
func checkPurged(views []View) error {
	for _, v := range views {
		for t := range v.Checksums {
			if v.Granted != nil && !slices.Contains(v.Granted, t) {
				return fmt.Errorf("%s still holds territory %d", v.Member.Name, t)
			}
		}
	}
	return nil
}

// compareViews compares every view with the first one, which is the leader's.
func compareViews(views []View) error {
	compareTerritory := func(v View, t crm.TerritoryID) error {
		got, want := v.Checksums[t], views[0].Checksums[t]
		if got.Records == want.Records && bytes.Equal(got.Hash[:], want.Hash[:]) {
			return nil
		}
		return &crm.Error{
			Code: crm.CodeCorrupt, Op: "compare nodes", Item: v.Member.Name,
			Message: fmt.Sprintf("territory %d has %d records (hash %x), but %d records (hash %x) at %s",
				t, got.Records, got.Hash[:4], want.Records, want.Hash[:4], views[0].Member.Name),
		}
	}
	for _, v := range views[1:] {
		territories := v.Granted
		if territories == nil {
			for t := range views[0].Checksums {
				territories = append(territories, t)
			}
		}
		for _, t := range territories {
			if err := compareTerritory(v, t); err != nil {
				return err
			}
		}
		for t := range v.Checksums {
			if !slices.Contains(territories, t) {
				return &crm.Error{
					Code: crm.CodeCorrupt, Op: "compare nodes", Item: v.Member.Name,
					Message: fmt.Sprintf("the node holds %d records of territory %d without a grant", v.Checksums[t].Records, t),
				}
			}
		}
	}
	return nil
}
