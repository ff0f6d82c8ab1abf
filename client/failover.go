package client

import (
	"cmp"
	"context"
	"maps"
	"net/http"
	"slices"
	"strconv"
	"time"

	"github.com/tradepost-crm/tradepost/client/api"
	"github.com/tradepost-crm/tradepost/crm"
	"github.com/tradepost-crm/tradepost/crm/fleet/discovery"
)

const (
	defaultRefresh  = 30 * time.Second
	defaultPatience = 30 * time.Second
	probeTimeout    = 5 * time.Second // above settleWait
	firstRetry      = 50 * time.Millisecond
	longestRetry    = time.Second
)

// A Failover lets a [Client] read and edit records at the nearest node that serves it, as the
// discovery service names them. What is about one node, such as its status, jobs, files and stream
// of changes, stays at BaseURL.
//
// A read is repeated anywhere. A write goes to another node only if it cannot have been taken; one
// that was sent and not answered is retried at the same node, and may end with
// [api.CodeOutcomeUnknown]. The client changes nodes only when the new
// one shows what it has seen and written at the old, or the old does not answer.
//
// The zero value is ready. It belongs to one Client, which any goroutine may use.
type Failover struct {
	Site string // where the client is; "": at the node of BaseURL
	Key  string // decides when it is shifted; "": the name of its token
	// Tokens are for other nodes, by their URL. The Client's own token goes to others only if it
	// holds there, as a connector's does.
	Tokens   map[string]string
	Refresh  time.Duration // how long an answer of discovery is used, and a node that failed is tried last; 0: 30 s
	Patience time.Duration // how long a request waits while no node serves; 0: 30 s
	// Sticky keeps the client at BaseURL while that serves, and lets it wait only for a node that has
	// said that it restarts: for a command that was given an address.
	Sticky bool
	File   string           // keeps what was discovered from one run to the next; "": none
	Moved  func(url string) // is told when another node answers than before; may be nil
	Now    func() time.Time // nil: time.Now

	book addressBook
}

// At returns the URL of the node that has answered last, "" if none has.
func (f *Failover) At() string {
	f.book.mu.Lock()
	defer f.book.mu.Unlock()
	return f.book.at
}

// passing are the codes that another node, or a later moment, may not answer with.
var passing = []crm.Code{api.CodeNotServing, api.CodeRestarting, crm.CodeUnavailable, crm.CodeNoLeader, crm.CodeStale, crm.CodeLeaseOver, crm.CodeLeaseLocked, crm.CodeRemoved}

func passes(err error) bool { return err != nil && slices.Contains(passing, crm.CodeOf(err)) }

// A trip is one request on its way over the nodes.
type trip struct {
	*Failover
	client *Client
	q      request
	waits  bool // for a node to come back
}

func (f *Failover) open(ctx context.Context, c *Client, q request) (*http.Response, error) {
	f.book.begin(f, c)
	t := &trip{f, c, q, !f.Sticky}
	patience := time.NewTimer(cmp.Or(f.Patience, defaultPatience))
	defer patience.Stop()
	for pause := firstRetry; ; pause = min(2*pause, longestRetry) {
		resp, again, err := t.round(ctx)
		if !again || !t.waits {
			return resp, err
		}
		select {
		case <-ctx.Done():
			return nil, err
		case <-patience.C:
			return nil, err
		case <-time.After(pause):
		}
	}
}

// round tries each node once. If none serves, again is set and the error is that of BaseURL.
func (t *trip) round(ctx context.Context) (resp *http.Response, again bool, err error) {
	failed, probed := map[string]error{}, map[string]bool{}
	for ctx.Err() == nil {
		url, trusted := t.book.next(failed)
		switch {
		case url == "":
			return nil, true, failed[t.client.BaseURL]
		case trusted || probed[url]:
			resp, again, err = t.send(ctx, url)
		default:
			if err = t.probe(ctx, url); err == nil {
				probed[url] = true
				continue // its answer may name a nearer one
			}
			again = passes(err) || url != t.client.BaseURL
		}
		if again || passes(err) || err != nil && crm.CodeOf(err) == api.CodeOutcomeUnknown {
			t.book.fail(url)
		}
		if !again {
			return resp, false, err
		}
		failed[url], t.waits = err, t.waits || crm.CodeOf(err) == api.CodeRestarting
	}
	return nil, false, ctx.Err()
}

// at returns the client of one node.
func (t *trip) at(url string) *Client {
	c := *t.client
	c.BaseURL, c.Token, c.Failover = url, t.book.token(url), nil
	return &c
}

// send sends the request to one node, and reports whether it may be sent again.
func (t *trip) send(ctx context.Context, url string) (resp *http.Response, again bool, err error) {
	q := t.q
	if site := t.book.site(); site != "" && (t.Site != "" || url != t.client.BaseURL) {
		q.header = http.Header{api.HeaderSite: {site}}
		maps.Copy(q.header, t.q.header)
	}
	if q.method == "GET" {
		resp, err = t.at(url).open(ctx, q)
		again = passes(err)
	} else {
		resp, again, err = t.at(url).write(ctx, q)
	}
	if err == nil && t.book.served(url, resp.Header) && t.Moved != nil {
		t.Moved(url)
	}
	if sentElsewhere(err) || err == nil && t.Sticky && t.book.fileIsOld() {
		_, _, _ = t.ask(ctx, url, crm.Mark{}, 0) // without an answer, what was known goes on
	}
	return resp, again, err
}

func sentElsewhere(err error) bool {
	return err != nil && (crm.CodeOf(err) == api.CodeNotServing || crm.CodeOf(err) == api.CodeRestarting)
}

// probe returns nil if the node serves this client and shows what the client has seen elsewhere.
// So no write is the first thing that is sent to a node of which nothing is known.
func (t *trip) probe(ctx context.Context, url string) error {
	for other, seq := range t.book.unsettled(url) {
		_, mark, err := t.ask(ctx, other, crm.Mark{}, seq)
		if err != nil && (crm.CodeOf(err) == crm.CodeStale || ctx.Err() != nil) {
			return err
		}
		t.book.settle(other, seq, mark) // a node that is down sends its edits when it is back
	}
	d, _, err := t.ask(ctx, url, t.book.demand(url), 0)
	switch {
	case err != nil && url == t.client.BaseURL && crm.CodeOf(err) == crm.CodeForbidden:
		// customers may not use discovery
	case err != nil:
		return err
	case d.Refuses != "":
		return &crm.Error{Code: d.Refuses, Item: url, Message: "the node serves no clients now, and no other takes this one; nothing was done"}
	}
	t.book.trust(url)
	return nil
}

// ask has a node answer discovery once it is at seen, and its own edit after is decided.
func (t *trip) ask(ctx context.Context, url string, seen crm.Mark, after crm.Seq) (d api.Directory, at crm.Mark, err error) {
	soon, cancel := context.WithTimeout(ctx, probeTimeout)
	defer cancel()
	q := discoveryRequest(discovery.Platform, t.book.site(), t.Key)
	if seen.Rev != 0 {
		api.SetDemand(q.header, crm.Demand{Level: crm.Session, Session: seen})
	}
	if after != 0 {
		q.query.Set("after", strconv.FormatUint(uint64(after), 10))
	}
	h, err := t.at(url).do(soon, q, &d)
	switch {
	case err == nil:
		t.book.learn(url, d)
	case soon.Err() != nil && ctx.Err() == nil:
		err = &crm.Error{Code: crm.CodeUnavailable, Op: "discover", Item: url, Message: "the node does not answer in time, or is behind"}
	}
	return d, parseFreshness(h).Mark, err
}
