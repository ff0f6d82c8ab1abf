package syncserver

import (
	"cmp"
	"maps"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/tradepost-crm/tradepost/crm"
	"github.com/tradepost-crm/tradepost/internal/auth"
	"github.com/tradepost-crm/tradepost/store"
)

// A Membership is an immutable snapshot of the cluster's nodes, sites and grants, read from committed
// records.
type Membership struct {
	Timeline uint64
	Rev      crm.Rev
	Nodes    map[crm.NodeID]NodeInfo
	Sites    map[string]SiteInfo // by name
}

// NodeInfo holds the fields of a node's record.
type NodeInfo struct {
	Record        crm.RecordID
	RecordVersion crm.Version
	Node          crm.NodeID
	Site          string
	City          string
	Role          auth.Role
	Active        bool
	SyncAddr      string // host:port
	URL           string
	RaftAddr      string
	Voter         bool    // masters only: it should be a Raft voter
	ChangedRev    crm.Rev // when the record last changed

	AuditHead       string    // tree head of its audit log
	AuditReportedAt time.Time // when the node reported AuditHead; zero if never
	Lease           string    // the last lease that this node signed, in the format of auth.ReadLease

	MaxProtocol uint16 // the newest protocol version that it supports; 0 if not reported yet
}

// SiteInfo holds the fields of a site's record.
type SiteInfo struct {
	Name       string
	City       string
	Grants     []Grant // in the order of the territory set, then the credential territories; excludes Shared
	ChangedRev crm.Rev // when the record last changed

	LeaseHours int64 // length of the site's offline lease; 0 if not set
}

// A Grant lets a site hold a territory.
type Grant struct {
	Territory crm.TerritoryID
	Rev       crm.Rev // start of the uninterrupted grant; a replica with a lower cursor needs a full copy
}

// A MembershipCache holds the latest Membership, which every batch needs and which rarely changes. The
// zero value is ready and safe for concurrent use.
type MembershipCache struct {
	mu        sync.Mutex // protects the rest
	newest    *Membership
	validUpTo crm.Rev // newest is known to be current up to this revision of its timeline
}

// At returns the membership at the transaction's revision.
func (c *MembershipCache) At(tx *store.Tx) (*Membership, error) {
	rev, err := tx.Rev()
	if err != nil {
		return nil, err
	}
	timeline, err := tx.Timeline()
	if err != nil {
		return nil, err
	}
	c.mu.Lock()
	cached, validUpTo := c.newest, c.validUpTo
	c.mu.Unlock()
	if cached != nil && cached.Timeline == timeline && cached.Rev <= rev {
		same, err := rev <= validUpTo, error(nil)
		if !same {
			same, err = membershipUnchanged(tx, validUpTo)
		}
		if err != nil {
			return nil, err
		}
		if same {
			c.put(cached, rev)
			return cached, nil
		}
	}
	m, err := readMembership(tx, timeline, rev)
	if err != nil {
		return nil, err
	}
	c.put(m, rev)
	return m, nil
}

// put caches m as valid at rev, unless a newer membership of the same timeline is cached.
func (c *MembershipCache) put(m *Membership, rev crm.Rev) {
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.newest == nil || c.newest.Timeline != m.Timeline || c.validUpTo < rev {
		c.newest, c.validUpTo = m, rev
	}
}

// membershipUnchanged reports whether no node, site or territory record changed after since.
func membershipUnchanged(tx *store.Tx, since crm.Rev) (bool, error) {
	for entry, err := range tx.Feed(crm.Shared, since) {
		if err != nil {
			return false, err
		}
		switch entry.Entity {
		case crm.EntityTerritory, crm.EntitySite, crm.EntityNode:
			return false, nil
		}
	}
	return true, nil
}

func readMembership(tx *store.Tx, timeline uint64, rev crm.Rev) (*Membership, error) {
	m := &Membership{Timeline: timeline, Rev: rev, Nodes: map[crm.NodeID]NodeInfo{}, Sites: map[string]SiteInfo{}}
	for rec, err := range tx.Scan(crm.EntityNode) {
		if err != nil {
			return nil, err
		}
		n, err := nodeInfoOf(tx, rec)
		if err != nil {
			return nil, err
		}
		m.Nodes[n.Node] = n
	}
	for rec, err := range tx.Scan(crm.EntitySite) {
		if err != nil {
			return nil, err
		}
		s, err := siteInfoOf(tx, rec)
		if err != nil {
			return nil, err
		}
		m.Sites[s.Name] = s
	}
	return m, nil
}

func nodeInfoOf(tx *store.Tx, rec *crm.Record) (NodeInfo, error) {
	version, err := tx.Version(rec)
	text := func(f crm.FieldID) string { return rec.Value(f).Str() }
	var reportedAt time.Time
	if c := rec.Cell(crm.NodeAuditHead); c != nil && !c.Value.IsNull() {
		reportedAt = c.Stamp.HLC.Time()
	}
	return NodeInfo{
		Record:          rec.ID,
		RecordVersion:   version,
		Node:            crm.NodeID(rec.Value(crm.NodeNumber).Int()),
		Site:            text(crm.NodeSite),
		City:            text(crm.NodeCity),
		Role:            auth.Role(text(crm.NodeRole)),
		Active:          text(crm.NodeStatus) != "removed",
		SyncAddr:        text(crm.NodeSyncAddr),
		URL:             text(crm.NodeURL),
		RaftAddr:        text(crm.NodeRaftAddr),
		Voter:           text(crm.NodeSuffrage) != "nonvoter",
		AuditHead:       text(crm.NodeAuditHead),
		AuditReportedAt: reportedAt,
		Lease:           text(crm.NodeLease),
		ChangedRev:      rec.Stamp.Rev,
		MaxProtocol:     uint16(rec.Value(crm.NodeProtocol).Int()),
	}, err
}

func siteInfoOf(tx *store.Tx, rec *crm.Record) (SiteInfo, error) {
	s := SiteInfo{
		Name:       rec.Value(crm.SiteName).Str(),
		City:       rec.Value(crm.SiteCity).Str(),
		ChangedRev: rec.Stamp.Rev,
		LeaseHours: rec.Value(crm.SiteLeaseHours).Int(),
	}
	c := rec.Cell(crm.SiteTerritories)
	for i, code := range rec.Value(crm.SiteTerritories).Set() {
		t, since, err := lookUpTerritory(tx, code)
		if err != nil {
			return s, err
		}
		if t != 0 && t != crm.Shared && t != crm.HeadOffice {
			s.Grants = append(s.Grants, Grant{t, max(c.Elems[i].Rev, rec.Entered, since)})
		}
	}
	credentials, err := crm.CredentialGrants(tx, rec)
	for _, g := range credentials {
		s.Grants = append(s.Grants, Grant(g))
	}
	return s, err
}

// lookUpTerritory returns the territory with the given code, or 0 if there is none, and the revision at
// which its record was created or last restored. No replica held the territory before that revision.
func lookUpTerritory(tx *store.Tx, code string) (crm.TerritoryID, crm.Rev, error) {
	e := tx.Schema().EntityByID(crm.EntityTerritory)
	id, ok, err := tx.Lookup(e, e.FieldByID(crm.TerritoryCode), crm.TextValue(code))
	if err != nil || !ok {
		return 0, 0, err
	}
	rec, err := tx.Record(crm.EntityTerritory, id)
	if err != nil {
		return 0, 0, err
	}
	return crm.TerritoryID(rec.Value(crm.TerritoryNumber).Int()), rec.Entered, nil
}

// maxWelcomeAddresses is how many addresses a Welcome may carry.
const maxWelcomeAddresses = 64

// MasterAddresses returns the sync addresses of the active masters, leader first, at most as many as a
// Welcome may carry.
func (m *Membership) MasterAddresses(leader crm.NodeID) []string {
	var out []string
	if n := m.Nodes[leader]; n.Active && n.SyncAddr != "" {
		out = append(out, n.SyncAddr)
	}
	for _, id := range sortedKeys(m.Nodes) {
		n := m.Nodes[id]
		if id != leader && n.Active && n.Role == auth.RoleMaster && n.SyncAddr != "" && len(out) < maxWelcomeAddresses {
			out = append(out, n.SyncAddr)
		}
	}
	return out
}

// MasterURLs returns the URLs of the active masters by sync address. It omits those without HTTPS, at which a replica
// cannot sync.
func (m *Membership) MasterURLs() map[string]string {
	urls := map[string]string{}
	for _, id := range sortedKeys(m.Nodes) {
		if n := m.Nodes[id]; n.Active && n.Role == auth.RoleMaster && n.SyncAddr != "" && strings.HasPrefix(n.URL, "https://") {
			urls[n.SyncAddr] = n.URL
		}
	}
	return urls
}

// ReplicaOf returns the active replica of a site.
func (m *Membership) ReplicaOf(site string) (NodeInfo, bool) {
	for _, id := range sortedKeys(m.Nodes) {
		n := m.Nodes[id]
		if n.Site == site && n.Role == auth.RoleReplica && n.Active {
			return n, true
		}
	}
	return NodeInfo{}, false
}

func sortedKeys[K cmp.Ordered, V any](m map[K]V) []K { return slices.Sorted(maps.Keys(m)) }
