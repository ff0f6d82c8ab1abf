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
	"github.com/tradepost-crm/tradepost/crm/fleet/discovery"
)

// An addressBook is what a Failover knows of the nodes, each by its URL.
type addressBook struct {
	once      sync.Once // sets the next four
	of        *Failover
	home      string // BaseURL
	homeToken string
	now       func() time.Time

	mu      sync.Mutex // protects the rest
	known   discovered
	at      string               // which has answered last
	seen    crm.Mark             // Timeline and Rev that the client has reached
	written map[string]crm.Seq   // its last edit at a node, if that was not decided then
	probed  map[string]time.Time // when a node was found to serve
	failed  map[string]time.Time // when it was found not to
}

// discovered is what Failover.File holds.
type discovered struct {
	api.Directory           // Nodes as any node has said last, the rest as the one at home has
	At            time.Time `json:"at"`
}

func (b *addressBook) begin(f *Failover, c *Client) {
	b.once.Do(func() {
		b.of, b.home, b.homeToken, b.now = f, c.BaseURL, c.Token, f.Now
		if b.now == nil {
			b.now = time.Now
		}
		b.written, b.probed, b.failed = map[string]crm.Seq{}, map[string]time.Time{}, map[string]time.Time{}
		if text, err := os.ReadFile(f.File); err != nil || json.Unmarshal(text, &b.known) != nil {
			b.known = discovered{}
		}
	})
}

func (b *addressBook) recent(t time.Time) bool {
	return b.now().Sub(t).Abs() < cmp.Or(b.of.Refresh, defaultRefresh)
}

// learn takes a node's answer. Only the node that has the client's token anyway may say that it
// holds elsewhere: another could have it sent to itself.
func (b *addressBook) learn(from string, d api.Directory) {
	b.mu.Lock()
	defer b.mu.Unlock()
	if from == b.home {
		b.known.Directory = d
	}
	b.known.Nodes, b.known.At = d.Nodes, b.now()
	if b.of.File == "" {
		return
	}
	if text, err := json.Marshal(b.known); err == nil && os.MkdirAll(filepath.Dir(b.of.File), 0o700) == nil {
		_ = os.WriteFile(b.of.File, text, 0o600) // a cache: one that is missing or torn is asked for again
	}
}

func (b *addressBook) fileIsOld() bool {
	b.mu.Lock()
	defer b.mu.Unlock()
	return b.of.File != "" && !b.recent(b.known.At)
}

func (b *addressBook) site() string {
	b.mu.Lock()
	defer b.mu.Unlock()
	return cmp.Or(b.of.Site, b.known.Site)
}

func (b *addressBook) token(url string) string {
	b.mu.Lock()
	defer b.mu.Unlock()
	if url == b.home || b.known.Portable {
		return b.homeToken
	}
	return b.of.Tokens[url]
}

// urls returns where the client can show a token, in order; home is always among them. The caller holds mu.
func (b *addressBook) urls() (out []string) {
	if b.of.Sticky {
		out = append(out, b.home)
	}
	for _, e := range b.known.Nodes {
		downgrade := strings.HasPrefix(b.home, "https:") && !strings.HasPrefix(e.URL, "https:")
		if e.Node == b.known.Node {
			out = append(out, b.home)
		} else if (b.known.Portable || b.of.Tokens[e.URL] != "") && !downgrade && discovery.CheckURL(e.URL) == nil {
			out = append(out, e.URL)
		}
	}
	return append(out, b.home)
}

// next returns the best node that was not tried, "" if there is none, and whether it needs no probe.
func (b *addressBook) next(tried map[string]error) (url string, trusted bool) {
	b.mu.Lock()
	defer b.mu.Unlock()
	left := slices.DeleteFunc(b.urls(), func(url string) bool { return tried[url] != nil })
	if len(left) == 0 {
		return "", false
	}
	url = left[max(0, slices.IndexFunc(left, func(url string) bool { return !b.recent(b.failed[url]) }))]
	stays := url == cmp.Or(b.at, b.home) && len(b.elsewhere(url)) == 0
	return url, stays && b.failed[url].IsZero() && (b.of.Sticky || b.recent(b.probed[url]))
}

func (b *addressBook) fail(url string) {
	b.mu.Lock()
	defer b.mu.Unlock()
	b.failed[url] = b.now()
}

func (b *addressBook) trust(url string) {
	b.mu.Lock()
	defer b.mu.Unlock()
	b.probed[url] = b.now()
	delete(b.failed, url)
}

// served notes an answer, and reports whether the one before was another node's.
func (b *addressBook) served(url string, h http.Header) (moved bool) {
	mark := parseFreshness(h).Mark
	b.mu.Lock()
	defer b.mu.Unlock()
	b.reach(mark)
	if h.Get("Tradepost-Saved") == "here" {
		b.written[url] = max(b.written[url], mark.Seq)
	}
	moved, b.at = url != cmp.Or(b.at, b.home), url
	return moved
}

// reach notes how far the client has seen. The caller holds mu.
func (b *addressBook) reach(m crm.Mark) {
	if m.Rev != 0 && (m.Timeline != b.seen.Timeline || m.Rev > b.seen.Rev) {
		b.seen = crm.Mark{Timeline: m.Timeline, Rev: m.Rev}
	}
}

// demand returns what a node must show before the client goes there.
func (b *addressBook) demand(url string) crm.Mark {
	b.mu.Lock()
	defer b.mu.Unlock()
	if url == b.at && !b.failed[url].IsZero() {
		return crm.Mark{} // it has shown that, and after a restore of the masters it never will again
	}
	return b.seen
}

// unsettled returns the client's last edits at other nodes than this one.
func (b *addressBook) unsettled(url string) map[string]crm.Seq {
	b.mu.Lock()
	defer b.mu.Unlock()
	return b.elsewhere(url)
}

// elsewhere is unsettled for a caller who holds mu.
func (b *addressBook) elsewhere(url string) map[string]crm.Seq {
	out := maps.Clone(b.written)
	delete(out, url)
	return out
}

// settle notes that the mark covers a node's edits up to seq.
func (b *addressBook) settle(url string, seq crm.Seq, m crm.Mark) {
	b.mu.Lock()
	defer b.mu.Unlock()
	b.reach(m)
	if b.written[url] == seq {
		delete(b.written, url)
	}
}
