package planner

import (
	"bytes"
	"crypto/sha256"
	"encoding/hex"
	"errors"
	"fmt"
	"io"
	"maps"
	"math"
	"slices"
	"strings"
	"time"

	"go.yaml.in/yaml/v3"

	"github.com/tradepost-crm/tradepost/crm"
	"github.com/tradepost-crm/tradepost/fleet/placement"
	"github.com/tradepost-crm/tradepost/fleet/planfile"
	"github.com/tradepost-crm/tradepost/fleet/topology"
	"github.com/tradepost-crm/tradepost/fleet/wan"
)

// A Spec is a placement spec: the requirements for a fleet. All amounts are monthly and in one currency.
type Spec struct {
	Currency string   `yaml:"currency"`
	Worth    float64  `yaml:"worth"`  // monthly value of a 1 ms lower latency for a load of one request per second
	Budget   float64  `yaml:"budget"` // 0: no limit
	Count    int      `yaml:"count"`  // required number of sites; 0 means any
	Masters  int      `yaml:"masters"`
	Roles    []Role   `yaml:"roles"`
	Sites    []Site   `yaml:"sites"`
	Clients  []Client `yaml:"clients"`
	Digest   string   `yaml:"-"` // SHA-256 of the file that the spec came from

	cluster *planfile.Cluster        // set by Adopt; if nil, the file describes the current fleet
	hosts   map[string]planfile.Host // the host of each site and of each node of the cluster
}

// A Role is a kind of service that nodes provide. Its fields map to those of [placement.Role]: Within is
// LimitMillis, Wanted is TargetMillis, Reserve is FailoverMillis, and AtLeast is MinSites.
type Role struct {
	Name    string  `yaml:"name"`
	Within  float64 `yaml:"within"`
	Wanted  float64 `yaml:"wanted"`
	Reserve float64 `yaml:"reserve"`
	AtLeast int     `yaml:"at_least"`
}

// A Site is a current or candidate location for a node.
type Site struct {
	Name   string             `yaml:"name"`
	City   string             `yaml:"city"` // location in the round-trip matrix; defaults to Name
	Zone   string             `yaml:"zone"`
	Rent   float64            `yaml:"rent"`
	Price  map[string]float64 `yaml:"price"` // by role
	Must   []string           `yaml:"must"`
	Never  []string           `yaml:"never"`
	Now    []string           `yaml:"now"`    // its current roles
	Master string             `yaml:"master"` // "now": is a master; "leads": is the leader; "allowed" or "never": may become one, or not
	Node   crm.NodeID         `yaml:"node"`   // node number in a running cluster, if name and city are ambiguous
	URL    string             `yaml:"url"`    // the node's address for clients

	Unreliable bool `yaml:"unreliable"` // its WAN link often fails: it gets a replica, which serves only its city
	NAT        bool `yaml:"nat"`        // other locations cannot connect to it: a node there is a replica and serves only its city
	Cloud      bool `yaml:"cloud"`      // a cloud region or data center, even if a client is in the same city
}

// A Client is a location where users work.
type Client struct {
	Name   string             `yaml:"name"`
	City   string             `yaml:"city"`
	Zones  []string           `yaml:"zones"`
	Demand map[string]float64 `yaml:"demand"` // by role: requests per second
	Edits  float64            `yaml:"edits"`  // per second

	ServedBy string `yaml:"-"` // if set, the only site that may serve it
}

// maxSpecSize limits the size of a spec file, in bytes.
const maxSpecSize = 4 << 20

// Read parses and validates a YAML placement spec.
func Read(r io.Reader) (*Spec, error) {
	b, err := io.ReadAll(io.LimitReader(r, maxSpecSize+1))
	if err != nil {
		return nil, err
	}
	if len(b) > maxSpecSize {
		return nil, fmt.Errorf("the file has more than %d bytes", maxSpecSize)
	}
	var spec Spec
	d := yaml.NewDecoder(bytes.NewReader(b))
	d.KnownFields(true)
	if err := d.Decode(&spec); err != nil && !errors.Is(err, io.EOF) {
		return nil, errors.New(strings.TrimPrefix(err.Error(), "yaml: "))
	}
	sum := sha256.Sum256(b)
	spec.Digest = hex.EncodeToString(sum[:])
	return &spec, spec.check()
}

func (spec *Spec) check() error {
	seen := map[string]bool{}
	siteNames := names(spec.Sites, func(s Site) string { return "site " + s.Name })
	clientNames := names(spec.Clients, func(c Client) string { return "client " + c.Name })
	roleNames := names(spec.Roles, func(r Role) string { return "role " + r.Name })
	for i, name := range slices.Concat(siteNames, clientNames, roleNames) {
		if strings.HasSuffix(name, " ") {
			return fmt.Errorf("%sneeds a name (entry %d)", name, i+1)
		}
		if seen[name] {
			return fmt.Errorf("%s is defined twice", name)
		}
		seen[name] = true
	}
	checkRoles := func(item string, roles []string) error {
		for _, r := range roles {
			if r == "*" {
				return fmt.Errorf(`%s: "*" is allowed only in must and never: list each role`, item)
			}
			if !seen["role "+r] {
				return fmt.Errorf("%s: unknown role %q", item, r)
			}
		}
		return nil
	}
	for _, s := range spec.Sites {
		namedRoles := slices.DeleteFunc(slices.Concat(s.Must, s.Never), func(r string) bool { return r == "*" })
		if err := checkRoles("site "+s.Name, slices.Concat(namedRoles, s.Now, slices.Sorted(maps.Keys(s.Price)))); err != nil {
			return err
		}
		if !slices.Contains([]string{"", "now", "leads", "allowed", "never"}, s.Master) {
			return fmt.Errorf("site %s: master is %q, want now, leads, allowed or never", s.Name, s.Master)
		}
	}
	if spec.Masters < 0 {
		return fmt.Errorf("masters is %d, want an odd number, or omit it to keep the current masters", spec.Masters)
	}
	for _, c := range spec.Clients {
		if !(c.Edits >= 0) || math.IsInf(c.Edits, 1) {
			return fmt.Errorf("client %s: edits is %v, want a non-negative number", c.Name, c.Edits)
		}
		if err := checkRoles("client "+c.Name, slices.Sorted(maps.Keys(c.Demand))); err != nil {
			return err
		}
	}
	return nil
}

func names[T any](list []T, name func(T) string) []string {
	out := make([]string, 0, len(list))
	for _, item := range list {
		out = append(out, name(item))
	}
	return out
}

// Problem converts the spec to a solver problem, using the round-trip times in m. A city missing from m is
// an error. No client is served over an unmeasured link.
func (spec *Spec) Problem(m *wan.Matrix) (*placement.Problem, error) {
	p := &placement.Problem{Worth: spec.Worth, Budget: spec.Budget, Count: spec.Count}
	for _, r := range spec.Roles {
		p.Roles = append(p.Roles, placement.Role{Name: r.Name, LimitMillis: r.Within, TargetMillis: r.Wanted, FailoverMillis: r.Reserve, MinSites: r.AtLeast})
	}
	siteIndexes, err := spec.siteIndexes(m)
	if err != nil {
		return nil, err
	}
	staying, current := spec.stayingMasters(), spec.CurrentFleet()
	for _, s := range spec.Sites {
		if err := s.checkMarks(current); err != nil {
			return nil, err
		}
		if s.Unreliable {
			s.Must = names(spec.Roles, func(r Role) string { return r.Name })
		}
		p.Sites = append(p.Sites, placement.Site{Name: s.Name, Zone: s.Zone, Rent: s.Rent, Sunk: slices.Contains(staying, s.Name),
			Price: spec.byRole(s.Price), Must: s.Must, Never: s.Never})
	}
	for _, c := range spec.Clients {
		index, err := m.Index(c.city())
		if err != nil {
			return nil, fmt.Errorf("client %s: %w", c.Name, err)
		}
		p.Clients = append(p.Clients, placement.Client{Name: c.Name, Zones: c.Zones, Demand: spec.byRole(c.Demand),
			Excluded: spec.excludedSites(c)})
		p.RTT = append(p.RTT, rttRow(m, index, siteIndexes))
	}
	return p, nil
}

// Cities returns the locations of the sites and clients, sorted and without duplicates.
func (spec *Spec) Cities() []string {
	siteCities := names(spec.Sites, Site.city)
	clientCities := names(spec.Clients, Client.city)
	return topology.Union(siteCities, clientCities)
}

// siteIndexes returns each site's index in m.
func (spec *Spec) siteIndexes(m *wan.Matrix) ([]int, error) {
	out := make([]int, 0, len(spec.Sites))
	for _, s := range spec.Sites {
		index, err := m.Index(s.city())
		if err != nil {
			return nil, fmt.Errorf("site %s: %w", s.Name, err)
		}
		out = append(out, index)
	}
	return out, nil
}

func (spec *Spec) byRole(values map[string]float64) []float64 {
	out := make([]float64, len(spec.Roles))
	for i, r := range spec.Roles {
		out[i] = values[r.Name]
	}
	return out
}

// rttRow returns the round-trip times from one location to others, in milliseconds, with NaN for unknown
// ones.
func rttRow(m *wan.Matrix, from int, to []int) []float64 {
	out := make([]float64, 0, len(to))
	for _, j := range to {
		ms := math.NaN()
		if d := m.At(from, j); d != wan.Unknown {
			ms = float64(d) / float64(time.Millisecond)
		}
		out = append(out, ms)
	}
	return out
}

// CurrentFleet returns the fleet as it is before the plan runs: the running cluster passed to Adopt, or
// else the fleet that the file describes.
func (spec *Spec) CurrentFleet() topology.Fleet {
	if spec.cluster != nil {
		return spec.cluster.Fleet(spec.hosts)
	}
	f := topology.Fleet{Sites: map[string][]string{}}
	for _, s := range spec.Sites {
		master := s.Master == "now" || s.Master == "leads"
		if master {
			f.Masters = append(f.Masters, s.Name)
		}
		if s.Master == "leads" {
			f.Leader = s.Name
		}
		if master || s.Now != nil {
			f.Sites[s.Name] = s.Now
		}
	}
	return f
}
