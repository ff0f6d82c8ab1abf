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
	"github.com/tradepost-crm/tradepost/crm/fleet/wan"
)

const (
	clientsPerOffice = 2
	// medianWindow is the number of reads in a median.
	fewReads = 7
	// probeInterval is how often a client group checks for nodes that it has not probed yet.
	probeEvery = 2 * time.Second
	// requestTimeout limits a request, including its retries.
	requestTime = time.Minute
)

// A clientGroup is the set of a Load's clients in one city.
type office struct {
	site   string
	desk   *Desk
	token  string       // API key of the group's service account
	probed []crm.NodeID // used only by the probing goroutine

	mu       sync.Mutex // guards the fields below
	requests int
	failures []error
	made     []crm.RecordID
	reads    []time.Duration
	at       string // URL of the node that served the last read
}

// work repeatedly creates an account and reads it back, until ctx is done.
func (o *office) work(ctx context.Context, name string, pause time.Duration) {
	cl := &client.Client{BaseURL: o.desk.c.Masters()[0].URL(), Token: o.token, HTTP: o.desk.http,
		Failover: &client.Failover{Site: o.site, Key: name, Refresh: 3 * time.Second}}
	every(ctx, pause, func() {
		ctx, cancel := context.WithTimeout(context.WithoutCancel(ctx), requestTime)
		defer cancel()
		var id crm.RecordID
		made, err := cl.Create(ctx, "account", api.Fields{"name": rand.Text()}, 0)
		if err == nil {
			id, err = crm.ParseRecordID(made.Item.ID)
		}
		if o.count(err, func() { o.made = append(o.made, id) }); err != nil {
			return
		}
		began := time.Now()
		_, _, err = cl.Get(ctx, "account", id.String(), client.Asked{})
		o.count(err, func() { o.reads, o.at = append(o.reads, time.Since(began)), cl.Failover.At() })
	})
}

func (o *office) count(err error, succeeded func()) {
	o.mu.Lock()
	defer o.mu.Unlock()
	if o.requests++; err != nil {
		o.failures = append(o.failures, err)
	} else {
		succeeded()
	}
}

// probe does the equivalent of `tradepost wan probe --from-here`, once per node. A failed probe is retried
// on the next call.
func (o *office) probe(ctx context.Context) {
	for _, m := range o.desk.c.Members() {
		if n, err := m.Node(); err == nil && !slices.Contains(o.probed, n.Identity().Node) && o.probeLine(ctx, m, n.Identity().Node) == nil {
			o.probed = append(o.probed, n.Identity().Node)
		}
	}
}

func (o *office) probeLine(ctx context.Context, m *Member, node crm.NodeID) error {
	ctx, cancel := context.WithTimeout(ctx, requestTime)
	defer cancel()
	rtts, err := (&client.Client{BaseURL: m.URL(), HTTP: o.desk.http}).Echo(ctx)
	if err != nil {
		return err
	}
	leader, err := o.desk.c.Leader(ctx)
	if err != nil {
		return err
	}
	admin, err := o.desk.To(leader)
	if err != nil {
		return err
	}
	return admin.RecordWan(ctx, o.site, []wan.Train{wan.NewTrain(uint32(node), rtts)})
}

// stats returns the group's statistics, without Lost and Predicted, and the IDs of the accounts that it
// created.
func (o *office) tally() (Tally, []crm.RecordID) {
	o.mu.Lock()
	defer o.mu.Unlock()
	few := min(fewReads, len(o.reads))
	t := Tally{Site: o.site, Requests: o.requests, Failures: slices.Clone(o.failures), Edits: len(o.made),
		First: wan.Summarize(o.reads[:few]).P50, Last: wan.Summarize(o.reads[len(o.reads)-few:]).P50}
	if m := o.desk.c.memberAt(o.at); m != nil {
		t.At = m.Name
	}
	return t, slices.Clone(o.made)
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
