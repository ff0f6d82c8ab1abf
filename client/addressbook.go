package client

import (
	"cmp"
	"encoding/json"
	"maps"
	"net/http"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/tradepost-crm/tradepost/client/api"
	"github.com/tradepost-crm/tradepost/crm"
	"github.com/tradepost-crm/tradepost/fleet/nodeurl"
)

// An addressBook holds a Failover's state for each node, keyed by URL. The home node is the node at the
// client's BaseURL.
type addressBook struct {
	once      sync.Once // initializes the next four fields
	failover  *Failover
	homeURL   string // the client's BaseURL
	homeToken string
	now       func() time.Time

	mu          sync.Mutex // protects the fields below
	cache       discoveryCache
	currentURL  string               // the node that responded last
	position    crm.SessionToken     // the timeline and latest revision that the client has seen at any node
	pendingSeqs map[string]crm.Seq   // by node, the sequence number of the client's last edit that the masters had not committed when the node responded
	probedAt    map[string]time.Time // when each node last passed a probe
	failedAt    map[string]time.Time // when each node last failed
}

// discoveryCache is the content of Failover.File.
type discoveryCache struct {
	api.DiscoveryResponse           // Nodes comes from the node that answered discovery last; the other fields come from the home node
	FetchedAt             time.Time `json:"at"`
}

func (b *addressBook) initOnce(f *Failover, c *Client) {
	b.once.Do(func() {
		b.failover, b.homeURL, b.homeToken, b.now = f, c.BaseURL, c.Token, f.Now
		if b.now == nil {
			b.now = time.Now
		}
		b.pendingSeqs, b.probedAt, b.failedAt = map[string]crm.Seq{}, map[string]time.Time{}, map[string]time.Time{}
		if text, err := os.ReadFile(f.File); err != nil || json.Unmarshal(text, &b.cache) != nil {
			b.cache = discoveryCache{}
		}
	})
}

func (b *addressBook) isForFeed() bool { return b == &b.failover.feedBook }

func (b *addressBook) isRecent(t time.Time) bool {
	return b.now().Sub(t).Abs() < cmp.Or(b.failover.Refresh, defaultRefresh)
}

// recordDiscovery records a discovery response. Only the home node, which already has the client's token,
// may declare that the token is valid at every node. Otherwise a malicious node could make the client send
// it the token.
func (b *addressBook) recordDiscovery(from string, d api.DiscoveryResponse) {
	b.mu.Lock()
	defer b.mu.Unlock()
	if from == b.homeURL {
		b.cache.DiscoveryResponse = d
	}
	b.cache.Nodes, b.cache.FetchedAt = d.Nodes, b.now()
	if b.failover.File == "" {
		return
	}
	if text, err := json.Marshal(b.cache); err == nil && os.MkdirAll(filepath.Dir(b.failover.File), 0o700) == nil {
		_ = os.WriteFile(b.failover.File, text, 0o600) // only a cache: if it is missing or corrupt, discovery runs again
	}
}

func (b *addressBook) isCacheStale() bool {
	b.mu.Lock()
	defer b.mu.Unlock()
	return b.failover.File != "" && !b.isRecent(b.cache.FetchedAt)
}

func (b *addressBook) site() string {
	b.mu.Lock()
	defer b.mu.Unlock()
	return cmp.Or(b.failover.Site, b.cache.Site)
}

func (b *addressBook) token(url string) string {
	b.mu.Lock()
	defer b.mu.Unlock()
	if url == b.homeURL || b.cache.Portable {
		return b.homeToken
	}
	return b.failover.Tokens[url]
}

// urls returns the nodes for which the client has a token, in order of preference. The home node is always
// included. The caller must hold mu.
func (b *addressBook) urls() (out []string) {
	if b.failover.Sticky || b.isForFeed() {
		out = append(out, b.homeURL)
	}
	for _, e := range b.cache.Nodes {
		if b.isForFeed() && !e.Master {
			continue
		}
		downgrade := strings.HasPrefix(b.homeURL, "https:") && !strings.HasPrefix(e.URL, "https:")
		if e.Node == b.cache.Node {
			out = append(out, b.homeURL)
		} else if (b.cache.Portable || b.failover.Tokens[e.URL] != "") && !downgrade && nodeurl.Check(e.URL) == nil {
			out = append(out, e.URL)
		}
	}
	return append(out, b.homeURL)
}

// nextURL returns the most preferred node that is not in tried, or "" if there is none. Nodes that failed
// recently come last. skipProbe means that the request may be sent without probing the node first.
func (b *addressBook) nextURL(tried map[string]error) (url string, skipProbe bool) {
	b.mu.Lock()
	defer b.mu.Unlock()
	candidates := slices.DeleteFunc(b.urls(), func(url string) bool { return tried[url] != nil })
	if len(candidates) == 0 {
		return "", false
	}
	url = candidates[max(0, slices.IndexFunc(candidates, func(url string) bool { return !b.isRecent(b.failedAt[url]) }))]
	staysOnNode := url == cmp.Or(b.currentURL, b.homeURL) && len(b.pendingElsewhereLocked(url)) == 0
	return url, staysOnNode && b.failedAt[url].IsZero() && (b.failover.Sticky || b.isRecent(b.probedAt[url]))
}

func (b *addressBook) markFailed(url string) {
	b.mu.Lock()
	defer b.mu.Unlock()
	b.failedAt[url] = b.now()
}

func (b *addressBook) markHealthy(url string) {
	b.mu.Lock()
	defer b.mu.Unlock()
	b.probedAt[url] = b.now()
	delete(b.failedAt, url)
}

// recordResponse records a response from url, and reports whether the previous one came from another node.
func (b *addressBook) recordResponse(url string, h http.Header) (switched bool) {
	token := parseFreshness(h).SessionToken
	b.mu.Lock()
	defer b.mu.Unlock()
	b.updatePosition(token)
	if h.Get("Tradepost-Saved") == "local" {
		b.pendingSeqs[url] = max(b.pendingSeqs[url], token.Seq)
	}
	switched, b.currentURL = url != cmp.Or(b.currentURL, b.homeURL), url
	return switched
}

// updatePosition records the latest revision that the client has seen. A token from another timeline
// replaces the position, even if its revision is lower. The caller must hold mu.
func (b *addressBook) updatePosition(token crm.SessionToken) {
	if token.Rev != 0 && (token.Timeline != b.position.Timeline || token.Rev > b.position.Rev) {
		b.position = crm.SessionToken{Timeline: token.Timeline, Rev: token.Rev}
	}
}

// requiredPosition returns the position that a node must have reached before the client switches to it.
func (b *addressBook) requiredPosition(url string) crm.SessionToken {
	b.mu.Lock()
	defer b.mu.Unlock()
	if b.isForFeed() {
		return crm.SessionToken{} // the cursor holds the position
	}
	if url == b.currentURL && !b.failedAt[url].IsZero() {
		// The client saw its position at this node, so a check is needless. After a restore of the masters from a
		// backup, it would never pass.
		return crm.SessionToken{}
	}
	return b.position
}

// pendingElsewhere returns the client's last uncommitted edits at nodes other than url.
func (b *addressBook) pendingElsewhere(url string) map[string]crm.Seq {
	b.mu.Lock()
	defer b.mu.Unlock()
	return b.pendingElsewhereLocked(url)
}

// pendingElsewhereLocked is pendingElsewhere for a caller that holds mu.
func (b *addressBook) pendingElsewhereLocked(url string) map[string]crm.Seq {
	out := maps.Clone(b.pendingSeqs)
	delete(out, url)
	return out
}

// clearPending stops tracking the client's pending edit at url if seq is still the latest one there, and
// updates the position from token.
func (b *addressBook) clearPending(url string, seq crm.Seq, token crm.SessionToken) {
	b.mu.Lock()
	defer b.mu.Unlock()
	b.updatePosition(token)
	if b.pendingSeqs[url] == seq {
		delete(b.pendingSeqs, url)
	}
}
