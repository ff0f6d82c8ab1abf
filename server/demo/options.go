package demo

import (
	"fmt"
	"os"
	"slices"
	"strings"
	"time"
	"unicode"

	"github.com/tradepost-crm/tradepost/crm"
	"github.com/tradepost-crm/tradepost/fleet/wan"
	"github.com/tradepost-crm/tradepost/internal/auth"
	"github.com/tradepost-crm/tradepost/server/config"
)

// Defaults and limits for Options.
const (
	DefaultSites    = 3
	DefaultMasters  = 3
	DefaultAccounts = 90
	maxMasters      = 7
	maxAccounts     = 1_000_000
)

// Options configures a cluster. The zero value gives 3 masters in Europe and 3 branches far from each
// other, with no data.
type Options struct {
	Configure func(*config.Settings) // adjusts each node's settings; may be nil

	Sites       int                // number of branches; 0 means len(Cities), or 3 if Cities is empty
	Cities      []string           // branch locations, chosen from the WAN's cities; empty: cities far from each other
	WAN         string             // "world" (the default), or the path of a CSV file of round-trip times
	Matrix      *wan.Matrix        // overrides WAN if not nil
	Masters     int                // number of masters, at most 7; 0 means 3
	Accounts    int                // number of sample accounts; 0: no sample data
	Dir         string             // parent of the nodes' data directories; empty: a temporary directory
	KeepTempDir bool               // keeps the temporary directory after Close
	HTTPPort    int                // first node's port on 127.0.0.1, incremented for each further node; 0: any free ports
	Seed        uint64             // random seed for the sample data and for packet loss
	Bandwidth   int64              // bytes per second in each direction between two cities; 0: unlimited
	Loss        float64            // fraction of packets lost between cities, in [0, 1)
	Story       bool               // makes Run execute [Story] and return
	Progress    func(accounts int) // called concurrently with the number of sample accounts loaded so far; may be nil
	Virtual     bool               // runs in a synctest bubble, and opens no port outside the simulated WAN

	HTTPSOnly bool // with Virtual: the masters serve HTTPS, and a firewall drops the branches' connections to other ports

	Clients       []string      // cities in which Run generates a [Load]
	ProbeInterval time.Duration // interval between each node's WAN probes; 0: only on request

	Mail              bool   // starts a mail server for all nodes, and with Accounts adds mailboxes and sample email; not with Virtual
	SignInLinks       bool   // serves sign-in links for the sample users, and the web app's WAN switch; needs Accounts and loopback addresses
	ContextsFile      string // where Run registers the nodes as CLI contexts while they run; empty: nowhere
	AlwaysPassContext bool   // the commands that Run suggests pass --context even if the branch is the current context
	Command           string // how the user runs this binary, such as ./tradepost; empty: tradepost
}

func badOption(item, format string, args ...any) error {
	return &crm.Error{Code: crm.CodeInvalid, Op: "start dev cluster", Item: item, Message: fmt.Sprintf(format, args...)}
}

func (o Options) withDefaults() Options {
	if o.Sites == 0 {
		o.Sites = DefaultSites
		if len(o.Cities) > 0 {
			o.Sites = len(o.Cities)
		}
	}
	if o.Masters == 0 {
		o.Masters = DefaultMasters
	}
	if o.WAN == "" {
		o.WAN = "world"
	}
	return o
}

func (o Options) validate() error {
	switch {
	case o.Sites < 0:
		return badOption("sites", "the number of branches must be at least 1, got %d", o.Sites)
	case len(o.Cities) > 0 && len(o.Cities) != o.Sites:
		return badOption("cities", "got %d cities for %d branches; specify one city per branch", len(o.Cities), o.Sites)
	case o.Masters < 1 || o.Masters > maxMasters:
		return badOption("masters", "got %d masters; must be between 1 and %d", o.Masters, maxMasters)
	case o.Accounts < 0 || o.Accounts > maxAccounts:
		return badOption("accounts", "got %d accounts; must be between 0 and %d", o.Accounts, maxAccounts)
	case o.HTTPPort < 0 || o.HTTPPort+o.Masters+o.Sites > 1<<16:
		return badOption("http-port", "port %d is out of range: the cluster needs %d consecutive ports below 65536", o.HTTPPort, o.Masters+o.Sites)
	case o.Bandwidth < 0:
		return badOption("bandwidth", "must not be negative, got %d bytes per second", o.Bandwidth)
	case !(o.Loss >= 0 && o.Loss < 1):
		return badOption("loss", "must be at least 0 and less than 1, got %v", o.Loss)
	case o.Story && o.Sites < 3:
		return badOption("sites", "the story needs at least 3 branches: one that goes offline and two that keep syncing")
	case o.Story && o.Masters < 3:
		return badOption("masters", "the story needs at least 3 masters to keep a quorum when it kills the leader")
	}
	return nil
}

// matrix returns the round-trip times that Matrix or WAN selects.
func (o Options) matrix() (*wan.Matrix, error) {
	if o.Matrix != nil {
		return o.Matrix, nil
	}
	if o.WAN == "world" {
		return wan.World(), nil
	}
	f, err := os.Open(o.WAN)
	if err != nil {
		return nil, badOption("wan", "%v; specify world or the path of a CSV file of round-trip times", err)
	}
	defer f.Close()
	m, err := wan.ParseMatrix(f, o.WAN)
	if err == nil {
		err = m.CheckComplete()
	}
	if err != nil {
		return nil, badOption("wan", "%v", err)
	}
	return m, nil
}

// A layout holds the location of each node.
type layout struct {
	masters  []wan.Site
	branches []wan.Site
}

// layout assigns a city to each node. Masters are spread round-robin over the cities of one region. Each
// branch gets its own city, so that disconnecting a city affects exactly one branch.
func (o Options) layout(m *wan.Matrix) (l layout, err error) {
	region := m.ClosestThree()
	for i := range o.Masters {
		location, err := m.Find(region[i%len(region)])
		if err != nil {
			return l, badOption("wan", "%v", err)
		}
		l.masters = append(l.masters, location)
	}
	cities := o.Cities
	if len(cities) == 0 {
		cities = m.Spread(len(m.Sites))
		cities = slices.DeleteFunc(cities, l.isOccupied)
		if len(cities) < o.Sites {
			return l, badOption("sites", "the WAN has only %d cities without a master, too few for %d branches", len(cities), o.Sites)
		}
		cities = cities[:o.Sites]
	}
	return l, l.addBranches(m, cities)
}

func (l *layout) addBranches(m *wan.Matrix, cities []string) error {
	names := map[string]bool{}
	for _, city := range cities {
		location, err := m.Find(city)
		if err != nil {
			return badOption("cities", "%v", err)
		}
		name := siteName(location.City)
		switch {
		case l.isOccupied(location.Name):
			return badOption("cities", "%s already has a master or a branch; choose another city", location.City)
		case auth.ValidateSite(name) != nil || names[name] || name == headOfficeSite:
			return badOption("cities", "cannot derive a valid, unique site name from %s; choose another city", location.City)
		}
		names[name] = true
		l.branches = append(l.branches, location)
	}
	return nil
}

// isOccupied reports whether the named location already has a node.
func (l *layout) isOccupied(location string) bool {
	return slices.ContainsFunc(slices.Concat(l.masters, l.branches), func(s wan.Site) bool { return s.Name == location })
}

// siteName converts a city name to a site name, such as "São Paulo" to "sao-paulo".
func siteName(city string) string {
	fields := strings.FieldsFunc(crm.FoldText(city), func(r rune) bool { return !unicode.IsLetter(r) && !unicode.IsDigit(r) })
	return strings.Join(fields, "-")
}
