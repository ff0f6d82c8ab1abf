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
	"github.com/tradepost-crm/tradepost/fleet/discovery"
)

const (
	defaultRefresh     = 30 * time.Second
	defaultWaitTimeout = 30 * time.Second
	probeTimeout       = 5 * time.Second // longer than the server's wait for an edit to commit
	minRetryDelay      = 50 * time.Millisecond
	maxRetryDelay      = time.Second
)

// A Failover lets a [Client] read and edit records at the nearest available node, as listed by the
// discovery service. Requests about one node, such as its status, jobs, files and change stream, always go
// to BaseURL. The change feed prefers BaseURL, and fails over only to masters.
//
// A read may be retried at any node. A write goes to another node only if it certainly had no effect. A
// write that got no response is retried at the same node, and may fail with [api.CodeOutcomeUnknown]. The
// client switches nodes only once the new node has everything that the client read and wrote at the old
// one, or if the old one is unreachable.
//
// The zero value is ready to use. A Failover belongs to one Client and is safe for concurrent use.
type Failover struct {
	Site string // the client's location; "" is the site of the node at BaseURL
	Key  string // identifies the client, which determines the step of a traffic shift at which it moves to another node; "" uses the name of the token's owner
	// Tokens holds bearer tokens for other nodes, by URL. The Client's own token is sent to other nodes only
	// if it is valid there, like a service account's.
	Tokens      map[string]string
	Refresh     time.Duration // how long discovery results are cached, and how long a node that failed is tried only after all others; default 30s
	WaitTimeout time.Duration // how long a request waits for a node to become available; default 30s
	// Sticky keeps the client at BaseURL while that node is serving, and waits only for a node that reports
	// that it is restarting. It is for commands that were given an explicit address.
	Sticky   bool
	File     string           // caches discovery results between runs; "" disables the cache
	OnSwitch func(url string) // called when the client switches nodes; may be nil
	Now      func() time.Time // nil: time.Now

	book     addressBook
	feedBook addressBook // separate, so that the change feed does not move other requests to a master
}

// CurrentURL returns the URL of the node that responded last, or "" if none has.
func (f *Failover) CurrentURL() string {
	f.book.mu.Lock()
	defer f.book.mu.Unlock()
	return f.book.currentURL
}

// transientCodes are the errors after which the request might succeed at another node, or later.
var transientCodes = []crm.Code{
	api.CodeNotServing, api.CodeRestarting, crm.CodeUnavailable, crm.CodeNoLeader,
	crm.CodeStale, crm.CodeLeaseExpired, crm.CodeLeaseLocked, crm.CodeRemoved,
}

func isTransient(err error) bool {
	return err != nil && slices.Contains(transientCodes, crm.CodeOf(err))
}

// A failoverCall is one request being tried across the nodes.
type failoverCall struct {
	*Failover
	book        *addressBook
	client      *Client
	q           request
	waitForNode bool // if no node is available, keep retrying until WaitTimeout
}

func (f *Failover) open(ctx context.Context, c *Client, q request) (*http.Response, error) {
	call := &failoverCall{f, &f.book, c, q, !f.Sticky}
	if q.anyMaster {
		call.book = &f.feedBook
	}
	call.book.initOnce(f, c)
	deadline := time.NewTimer(cmp.Or(f.WaitTimeout, defaultWaitTimeout))
	defer deadline.Stop()
	for pause := minRetryDelay; ; pause = min(2*pause, maxRetryDelay) {
		resp, retry, err := call.tryNodes(ctx)
		if !retry || !call.waitForNode {
			return resp, err
		}
		select {
		case <-ctx.Done():
			return nil, err
		case <-deadline.C:
			return nil, err
		case <-time.After(pause):
		}
	}
}

// tryNodes tries each node once. If none is available, retry is true and err is the error from BaseURL.
func (call *failoverCall) tryNodes(ctx context.Context) (resp *http.Response, retry bool, err error) {
	failed, probed := map[string]error{}, map[string]bool{}
	for ctx.Err() == nil {
		url, skipProbe := call.book.nextURL(failed)
		switch {
		case url == "":
			return nil, true, failed[call.client.BaseURL]
		case skipProbe || probed[url]:
			resp, retry, err = call.send(ctx, url)
		default:
			if err = call.probe(ctx, url); err == nil {
				probed[url] = true
				continue // the probe's response may list a nearer node
			}
			retry = isTransient(err) || url != call.client.BaseURL
		}
		if retry || isTransient(err) || err != nil && crm.CodeOf(err) == api.CodeOutcomeUnknown {
			call.book.markFailed(url)
		}
		if !retry {
			return resp, false, err
		}
		failed[url], call.waitForNode = err, call.waitForNode || crm.CodeOf(err) == api.CodeRestarting
	}
	return nil, false, ctx.Err()
}

// clientFor returns a client for one node.
func (call *failoverCall) clientFor(url string) *Client {
	c := *call.client
	c.BaseURL, c.Token, c.Failover = url, call.book.token(url), nil
	return &c
}

// send sends the request to one node, and reports whether it is safe to retry.
func (call *failoverCall) send(ctx context.Context, url string) (resp *http.Response, retry bool, err error) {
	q := call.q
	if site := call.book.site(); site != "" && (call.Site != "" || url != call.client.BaseURL) {
		q.header = http.Header{api.HeaderSite: {site}}
		maps.Copy(q.header, call.q.header)
	}
	if q.method == "GET" {
		resp, err = call.clientFor(url).open(ctx, q)
		retry = isTransient(err)
	} else {
		resp, retry, err = call.clientFor(url).write(ctx, q)
	}
	if err == nil && call.book.recordResponse(url, resp.Header) && call.OnSwitch != nil {
		call.OnSwitch(url)
	}
	if isNotServing(err) || err == nil && call.Sticky && call.book.isCacheStale() {
		_, _, _ = call.discover(ctx, url, crm.SessionToken{}, 0) // best effort: on failure, the cached results stay in use
	}
	return resp, retry, err
}

func isNotServing(err error) bool {
	return err != nil && (crm.CodeOf(err) == api.CodeNotServing || crm.CodeOf(err) == api.CodeRestarting)
}

// probe returns nil if the node serves this client and has everything that the client has read or written
// at other nodes. Probing first ensures that a write is never sent to a node whose state is unknown.
func (call *failoverCall) probe(ctx context.Context, url string) error {
	for other, seq := range call.book.pendingElsewhere(url) {
		_, token, err := call.discover(ctx, other, crm.SessionToken{}, seq)
		if err != nil && (crm.CodeOf(err) == crm.CodeStale || ctx.Err() != nil) {
			return err
		}
		call.book.clearPending(other, seq, token) // even if that node is unreachable: it pushes the edits when it recovers
	}
	d, _, err := call.discover(ctx, url, call.book.requiredPosition(url), 0)
	switch {
	case err != nil && url == call.client.BaseURL && crm.CodeOf(err) == crm.CodeForbidden:
		// portal customers may not use discovery, so this response still shows that the node is up
	case err != nil:
		return err
	case d.Refusal != "":
		return &crm.Error{Code: d.Refusal, Item: url, Message: "the node is not serving clients and no other node is available; the request had no effect"}
	}
	call.book.markHealthy(url)
	return nil
}

// discover sends a discovery request to a node. The node responds once it has reached minPosition and its
// own edit with sequence number afterSeq is committed.
func (call *failoverCall) discover(
	ctx context.Context, url string, minPosition crm.SessionToken, afterSeq crm.Seq,
) (d api.DiscoveryResponse, position crm.SessionToken, err error) {
	probeCtx, cancel := context.WithTimeout(ctx, probeTimeout)
	defer cancel()
	q := discoveryRequest(discovery.Platform, call.book.site(), call.Key)
	if minPosition.Rev != 0 {
		api.SetConsistency(q.header, crm.Consistency{Level: crm.Session, Session: minPosition})
	}
	if afterSeq != 0 {
		q.query.Set("after", strconv.FormatUint(uint64(afterSeq), 10))
	}
	h, err := call.clientFor(url).do(probeCtx, q, &d)
	switch {
	case err == nil:
		call.book.recordDiscovery(url, d)
	case probeCtx.Err() != nil && ctx.Err() == nil:
		err = &crm.Error{Code: crm.CodeUnavailable, Op: "discover", Item: url, Message: "the node timed out or is lagging"}
	}
	return d, parseFreshness(h).SessionToken, err
}
