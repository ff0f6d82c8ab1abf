package planfile

import (
	"bytes"
	"cmp"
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

	"gopkg.in/yaml.v3"

	"github.com/tradepost-crm/tradepost/crm"
	"github.com/tradepost-crm/tradepost/crm/fleet/placement"
	"github.com/tradepost-crm/tradepost/crm/fleet/wan"
)

// A Wish is what is wanted of a fleet. Money is of one currency, and a month's.
type Wish struct {
	Currency string   `yaml:"currency"`
	Worth    float64  `yaml:"worth"`  // of one millisecond less for one request a second
	Budget   float64  `yaml:"budget"` // 0: no limit
	Count    int      `yaml:"count"`  // of sites; 0: as many as pay
	Masters  int      `yaml:"masters"`
	Roles    []Role   `yaml:"roles"`
	Sites    []Site   `yaml:"sites"`
	Clients  []Client `yaml:"clients"`

	digest  string
	cluster *Cluster        // that was adopted; nil: the file says what stands
	hosts   map[string]Host // of its nodes, and of all sites
}

// A Role is a kind of work that nodes do; times are in milliseconds.
type Role struct {
	Name    string  `yaml:"name"`
	Within  float64 `yaml:"within"`
	Wanted  float64 `yaml:"wanted"`
	Reserve float64 `yaml:"reserve"`
	AtLeast int     `yaml:"at_least"`
}

// A Site is where a node stands or may stand.
type Site struct {
	Name   string             `yaml:"name"`
	City   string             `yaml:"city"` // of the round trips; empty: the name
	Zone   string             `yaml:"zone"`
	Rent   float64            `yaml:"rent"`
	Price  map[string]float64 `yaml:"price"` // by role
	Must   []string           `yaml:"must"`
	Never  []string           `yaml:"never"`
	Now    []string           `yaml:"now"`    // roles that it has
	Master string             `yaml:"master"` // now: it is one; leads: it leads; never: it must not become one
	Node   crm.NodeID         `yaml:"node"`   // of a running cluster, where name and city do not tell which is meant
	URL    string             `yaml:"url"`    // where clients will reach its node
}

// A Client is where people work.
type Client struct {
	Name   string             `yaml:"name"`
	City   string             `yaml:"city"`
	Zones  []string           `yaml:"zones"`
	Demand map[string]float64 `yaml:"demand"` // by role: requests a second
	Edits  float64            `yaml:"edits"`  // a second
}

// maxWish bounds the file of a Wish, in bytes.
const maxWish = 4 << 20

// Read reads a Wish from YAML.
func Read(r io.Reader) (*Wish, error) {
	b, err := io.ReadAll(io.LimitReader(r, maxWish+1))
	if err != nil {
		return nil, err
	}
	if len(b) > maxWish {
		return nil, fmt.Errorf("the file has more than %d bytes", maxWish)
	}
	var w Wish
	d := yaml.NewDecoder(bytes.NewReader(b))
	d.KnownFields(true)
	if err := d.Decode(&w); err != nil && !errors.Is(err, io.EOF) {
		return nil, errors.New(strings.TrimPrefix(err.Error(), "yaml: "))
	}
	sum := sha256.Sum256(b)
	w.digest = hex.EncodeToString(sum[:])
	return &w, w.check()
}

func (w *Wish) check() error {
	seen := map[string]bool{}
	for i, name := range slices.Concat(names(w.Sites, func(s Site) string { return "site " + s.Name }), names(w.Clients, func(c Client) string { return "client " + c.Name }),
		names(w.Roles, func(r Role) string { return "role " + r.Name })) {
		if strings.HasSuffix(name, " ") {
			return fmt.Errorf("%sneeds a name (entry %d)", name, i+1)
		}
		if seen[name] {
			return fmt.Errorf("%s is there twice", name)
		}
		seen[name] = true
	}
	known := func(item string, roles []string) error {
		for _, r := range roles {
			if r == "*" {
				return fmt.Errorf(`%s: "*" stands for all roles only in must and never: name each role`, item)
			}
			if !seen["role "+r] {
				return fmt.Errorf("%s: there is no role %q", item, r)
			}
		}
		return nil
	}
	for _, s := range w.Sites {
		ruled := slices.DeleteFunc(slices.Concat(s.Must, s.Never), func(r string) bool { return r == "*" })
		if err := known("site "+s.Name, slices.Concat(ruled, s.Now, slices.Sorted(maps.Keys(s.Price)))); err != nil {
			return err
		}
		if !slices.Contains([]string{"", "now", "leads", "never"}, s.Master) {
			return fmt.Errorf("site %s: master is %q, want now, leads or never", s.Name, s.Master)
		}
	}
	if w.Masters < 0 {
		return fmt.Errorf("masters is %d, want an odd number, or none to leave them where they are", w.Masters)
	}
	for _, c := range w.Clients {
		if !(c.Edits >= 0) || math.IsInf(c.Edits, 1) {
			return fmt.Errorf("client %s: edits is %v, want a number, not below 0", c.Name, c.Edits)
		}
		if err := known("client "+c.Name, slices.Sorted(maps.Keys(c.Demand))); err != nil {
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

// Problem is what the planner is to solve, with the round trips of m. A city that m does not know is an error; a
// pair that was not measured is nobody's way.
func (w *Wish) Problem(m *wan.Matrix) (*placement.Problem, error) {
	p := &placement.Problem{Worth: w.Worth, Budget: w.Budget, Count: w.Count}
	for _, r := range w.Roles {
		p.Roles = append(p.Roles, placement.Role{Name: r.Name, Within: r.Within, Wanted: r.Wanted, Reserve: r.Reserve, AtLeast: r.AtLeast})
	}
	places, err := w.places(m)
	if err != nil {
		return nil, err
	}
	staying := w.stayingMasters()
	for _, s := range w.Sites {
		p.Sites = append(p.Sites, placement.Site{Name: s.Name, Zone: s.Zone, Rent: s.Rent, Sunk: slices.Contains(staying, s.Name),
			Price: w.byRole(s.Price), Must: s.Must, Never: s.Never})
	}
	for _, c := range w.Clients {
		at, err := m.Index(cmp.Or(c.City, c.Name))
		if err != nil {
			return nil, fmt.Errorf("client %s: %w", c.Name, err)
		}
		p.Clients = append(p.Clients, placement.Client{Name: c.Name, Zones: c.Zones, Demand: w.byRole(c.Demand)})
		p.RTT = append(p.RTT, row(m, at, places))
	}
	return p, nil
}

// places are the sites' indices in m.
func (w *Wish) places(m *wan.Matrix) ([]int, error) {
	out := make([]int, 0, len(w.Sites))
	for _, s := range w.Sites {
		at, err := m.Index(cmp.Or(s.City, s.Name))
		if err != nil {
			return nil, fmt.Errorf("site %s: %w", s.Name, err)
		}
		out = append(out, at)
	}
	return out, nil
}

func (w *Wish) byRole(of map[string]float64) []float64 {
	out := make([]float64, len(w.Roles))
	for i, r := range w.Roles {
		out[i] = of[r.Name]
	}
	return out
}

// row is the round trips in milliseconds from one place to others; NaN: not known.
func row(m *wan.Matrix, from int, to []int) []float64 {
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

// Now is the fleet that there is.
func (w *Wish) Now() placement.Fleet {
	if w.cluster != nil {
		return w.cluster.Fleet(w.hosts)
	}
	f := placement.Fleet{Sites: map[string][]string{}}
	for _, s := range w.Sites {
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
