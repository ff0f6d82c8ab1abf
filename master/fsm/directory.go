package fsm

import (
	"cmp"
	"slices"

	"github.com/tradepost-crm/tradepost/crm"
	"github.com/tradepost-crm/tradepost/crm/decide"
	"github.com/tradepost-crm/tradepost/store"
)

// A directory holds each node's write permissions. It is rebuilt from the node and site records whenever
// one of them may have changed.
type directory map[crm.NodeID]*member

type member struct {
	removed  bool
	lost     bool // see crm.IsLostNode
	master   bool
	site     string
	home     crm.TerritoryID            // territory for new records that do not belong to an account
	writable func(crm.TerritoryID) bool // nil means all territories
}

// A site holds the default territory and the granted territories from a site record.
type site struct {
	home    crm.TerritoryID
	granted []crm.TerritoryID
}

// env returns the decide.Env for a mutation from this member: everything that the decision depends on
// except the records.
func (m *member) env(tx *store.Tx, business decide.MatchingBusiness, rev crm.Rev, hlc crm.HLC) (e decide.Env, err error) {
	e = decide.Env{Rev: rev, HLC: hlc, Site: m.site, Home: m.home, Writable: m.writable, AtMaster: m.master}
	if m.master {
		e.LastNumber = func(entity *crm.Entity, f *crm.Field) (int64, error) { return lastNumber(tx, entity, f) }
	}
	e.Lineage, err = tx.Lineage()
	e.Business, e.Matcher = business, business
	return e, err
}

// member returns the node's directory entry, or nil if there is no such node.
func (f *FSM) member(n crm.NodeID) (*member, error) {
	if f.directory == nil {
		d, err := readDirectory(f.tx)
		if err != nil {
			return nil, err
		}
		f.directory = d
	}
	return f.directory[n], nil
}

func readDirectory(tx *store.Tx) (directory, error) {
	sites, err := readSites(tx)
	if err != nil {
		return nil, err
	}
	d := directory{}
	for r, err := range tx.Scan(crm.EntityNode) {
		if err != nil {
			return nil, err
		}
		d[crm.NodeID(r.Value(crm.NodeNumber).Int())] = newMember(r, sites[r.Value(crm.NodeSite).Str()])
	}
	return d, nil
}

func newMember(r *crm.Record, s site) *member {
	m := &member{
		site:    r.Value(crm.NodeSite).Str(),
		removed: r.Value(crm.NodeStatus).Str() == "removed",
		lost:    crm.IsLostNode(r),
		master:  r.Value(crm.NodeRole).Str() == "master",
		home:    s.home,
	}
	if m.home == 0 && len(s.granted) > 0 && !m.master { // a grant to head office must not send its new records to a branch
		m.home = s.granted[0]
	}
	if m.home == 0 {
		m.home = crm.HeadOffice
	}
	if !m.master {
		m.writable = func(t crm.TerritoryID) bool { return t == crm.Shared || slices.Contains(s.granted, t) }
	}
	return m
}

// MasterHome returns the territory of the records that a master at the named site creates outside any account.
func MasterHome(tx *store.Tx, siteName string) (crm.TerritoryID, error) {
	r, err := crm.SiteByName(tx, siteName)
	if r == nil {
		return crm.HeadOffice, err
	}
	s, err := readSite(tx, r)
	return cmp.Or(s.home, crm.HeadOffice), err
}

func readSites(tx *store.Tx) (map[string]site, error) {
	sites := map[string]site{}
	for r, err := range tx.Scan(crm.EntitySite) {
		if err != nil {
			return nil, err
		}
		s, err := readSite(tx, r)
		if err != nil {
			return nil, err
		}
		sites[r.Value(crm.SiteName).Str()] = s
	}
	return sites, nil
}

func readSite(tx *store.Tx, r *crm.Record) (s site, err error) {
	if s.home, _, err = tx.TerritoryByCode(r.Value(crm.SiteHome).Str()); err != nil {
		return s, err
	}
	for _, code := range r.Value(crm.SiteTerritories).Set() {
		t, known, err := tx.TerritoryByCode(code)
		if err != nil {
			return s, err
		}
		if known {
			s.granted = append(s.granted, t)
		}
	}
	return s, nil
}
