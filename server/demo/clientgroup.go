package demo

import (
	"context"
	"crypto/rand"
	"slices"
	"sync"
	"time"

	"github.com/tradepost-crm/tradepost/client"
	"github.com/tradepost-crm/tradepost/client/api"
	"github.com/tradepost-crm/tradepost/crm"
	"github.com/tradepost-crm/tradepost/fleet/wan"
)

const (
	clientsPerGroup = 2
	// medianWindow is the number of reads from which each median latency is computed.
	medianWindow = 7
	// probeInterval is how often a client group checks for nodes that it has not probed yet.
	probeInterval = 2 * time.Second
	// requestTimeout limits a request, including its retries.
	requestTimeout = time.Minute
)

// A clientGroup is the set of a Load's clients in one city.
type clientGroup struct {
	site        string
	workstation *Workstation
	token       string       // API key of the group's service account
	probedNodes []crm.NodeID // used only by the probing goroutine

	mu            sync.Mutex // guards the fields below
	requests      int
	failures      []error
	created       []crm.RecordID
	readLatencies []time.Duration
	lastURL       string // URL of the node that served the last read
}

// runClient repeatedly creates an account and reads it back, until ctx is done.
func (g *clientGroup) runClient(ctx context.Context, name string, pause time.Duration) {
	cl := &client.Client{BaseURL: g.workstation.c.Masters()[0].URL(), Token: g.token, HTTP: g.workstation.http,
		Failover: &client.Failover{Site: g.site, Key: name, Refresh: 3 * time.Second}}
	repeatUntilDone(ctx, pause, func() {
		ctx, cancel := context.WithTimeout(context.WithoutCancel(ctx), requestTimeout)
		defer cancel()
		var id crm.RecordID
		created, err := cl.Records().Create(ctx, "account", api.Fields{"name": rand.Text()}, 0)
		if err == nil {
			id, err = crm.ParseRecordID(created.Item.ID)
		}
		if g.recordRequest(err, func() { g.created = append(g.created, id) }); err != nil {
			return
		}
		start := time.Now()
		_, _, err = cl.Records().Get(ctx, "account", id.String(), client.ReadOptions{})
		g.recordRequest(err, func() {
			g.readLatencies, g.lastURL = append(g.readLatencies, time.Since(start)), cl.Failover.CurrentURL()
		})
	})
}

func (g *clientGroup) recordRequest(err error, onSuccess func()) {
	g.mu.Lock()
	defer g.mu.Unlock()
	if g.requests++; err != nil {
		g.failures = append(g.failures, err)
	} else {
		onSuccess()
	}
}

// probe does the equivalent of `tradepost wan probe --from-here`, once per node. A failed probe is retried
// on the next call.
func (g *clientGroup) probe(ctx context.Context) {
	for _, m := range g.workstation.c.Members() {
		if n, err := m.Node(); err == nil && !slices.Contains(g.probedNodes, n.Identity().Node) && g.probeNode(ctx, m, n.Identity().Node) == nil {
			g.probedNodes = append(g.probedNodes, n.Identity().Node)
		}
	}
}

func (g *clientGroup) probeNode(ctx context.Context, m *Member, node crm.NodeID) error {
	ctx, cancel := context.WithTimeout(ctx, requestTimeout)
	defer cancel()
	rtts, err := (&client.Client{BaseURL: m.URL(), HTTP: g.workstation.http}).WAN().Echo(ctx)
	if err != nil {
		return err
	}
	leader, err := g.workstation.c.Leader(ctx)
	if err != nil {
		return err
	}
	admin, err := g.workstation.Client(leader)
	if err != nil {
		return err
	}
	return admin.WAN().Submit(ctx, g.site, []wan.Train{wan.NewTrain(uint32(node), rtts)})
}

// stats returns the group's statistics, without Lost and Predicted, and the IDs of the accounts that it
// created.
func (g *clientGroup) stats() (LoadStats, []crm.RecordID) {
	g.mu.Lock()
	defer g.mu.Unlock()
	window := min(medianWindow, len(g.readLatencies))
	stats := LoadStats{Site: g.site, Requests: g.requests, Failures: slices.Clone(g.failures), Edits: len(g.created),
		InitialMedianMillis: wan.Summarize(g.readLatencies[:window]).P50, RecentMedianMillis: wan.Summarize(g.readLatencies[len(g.readLatencies)-window:]).P50}
	if m := g.workstation.c.memberAt(g.lastURL); m != nil {
		stats.ServedBy = m.Name
	}
	return stats, slices.Clone(g.created)
}

// memberAt returns the running node with that URL, or nil.
func (c *Cluster) memberAt(url string) *Member {
	for _, m := range c.Members() {
		if url != "" && m.URL() == url {
			return m
		}
	}
	return nil
}
