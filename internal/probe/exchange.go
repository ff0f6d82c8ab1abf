package probe

import (
	"bufio"
	"cmp"
	"compress/gzip"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"net"
	"slices"
	"strings"
	"time"

	"github.com/tradepost-crm/tradepost/crm/fleet/wan"
)

// Bounds of a message, in bytes of JSON.
const (
	maxMessage = 64 << 20
	maxReport  = 1 << 20
)

// A header is the first line of a message; each further line is a report. All of it is one gzip member.
type header struct {
	Now    time.Time `json:"now"`              // by the sender's clock, as all times of the message
	Fetch  bool      `json:"fetch,omitempty"`  // the caller wants all that the other knows
	Whole  bool      `json:"whole,omitempty"`  // of the answer to that: a master has just told it
	Serial int64     `json:"serial,omitempty"` // of the import that the sender has
	Import *imported `json:"import,omitempty"`
}

// A trust says what a sender is believed in.
type trust int

const (
	ownName  trust = iota // a branch: its own report
	replicas              // a relay: those of the replicas that it may serve
	all                   // a master, or the node above: all reports, and the import
)

// errPartial says that the node above cannot reach a master either.
var errPartial = errors.New("the node above is cut off from the masters")

// Fetch brings what this node knows up to date, and reports whether that is now what a master knows.
func (p *Prober) Fetch(ctx context.Context) (whole bool, err error) {
	dir, err := p.directory(ctx)
	if err != nil || dir.Nodes[p.cfg.Node].Master {
		return err == nil, err
	}
	ctx, cancel := context.WithTimeout(ctx, 2*answerTime)
	defer cancel()
	return slices.ContainsFunc(p.cfg.Uplinks(ctx), func(addr string) bool { return p.exchange(ctx, addr, true) == nil }), nil
}

// exchange hands this node's report and those from below to an uplink. An import is large, so a master sends it only
// after the answer has shown that the other lacks it.
func (p *Prober) exchange(ctx context.Context, addr string, fetch bool) error {
	return p.call(ctx, addr, func(c net.Conn) error {
		r := bufio.NewReader(c)
		ask := func(h header, reports []report) (header, error) {
			if _, err := c.Write([]byte{askExchange}); err != nil {
				return header{}, err
			}
			if err := p.send(c, h, reports); err != nil {
				return header{}, err
			}
			return p.receive(r, 0, all)
		}
		answer, err := ask(header{Fetch: fetch}, slices.DeleteFunc(p.reports(), func(r report) bool { return !r.Below && r.Node != p.cfg.Node }))
		if err == nil && fetch && !answer.Whole {
			return errPartial
		}
		if newer := p.importAfter(answer.Serial); err == nil && newer != nil && p.peer(p.cfg.Node).Master {
			_, err = ask(header{Import: newer}, nil)
		}
		return err
	})
}

func (p *Prober) answerExchange(ctx context.Context, r *bufio.Reader, w io.Writer, from uint32) error {
	dir, err := p.directory(ctx)
	if err != nil {
		return err
	}
	believed := ownName
	if peer := dir.Nodes[from]; peer.Master {
		believed = all
	} else if peer.Sync != "" {
		believed = replicas
	}
	asked, err := p.receive(r, from, believed)
	if err != nil {
		return err
	}
	var answer header
	var reports []report
	if asked.Fetch {
		if answer.Whole, err = p.Fetch(ctx); err != nil {
			return err
		}
		reports = p.reports()
	}
	if asked.Fetch || believed == all {
		answer.Import = p.importAfter(asked.Serial)
	}
	return p.send(w, answer, reports)
}

func (p *Prober) peer(node uint32) Peer {
	p.mu.Lock()
	defer p.mu.Unlock()
	return p.known.Directory.Nodes[node]
}

// reports returns this node's report and all that it has of others.
func (p *Prober) reports() []report {
	own := report{Node: p.cfg.Node, At: p.cfg.Now().UTC(), Links: p.own()}
	own.Since, own.Counts = p.demand.total(own.At)
	out := []report{own}
	p.mu.Lock()
	defer p.mu.Unlock()
	for _, r := range p.known.Reports {
		out = append(out, r)
	}
	slices.SortFunc(out, func(a, b report) int { return cmp.Compare(a.Node, b.Node) })
	return out
}

func (p *Prober) send(w io.Writer, h header, reports []report) error {
	h.Now = p.cfg.Now().UTC()
	if have := p.importAfter(0); have != nil {
		h.Serial = have.Serial
	}
	buffered := bufio.NewWriter(w) // gzip writes in small pieces, and each would be a packet
	z := gzip.NewWriter(buffered)
	lines := json.NewEncoder(z)
	err := lines.Encode(h)
	for _, r := range reports {
		err = cmp.Or(err, lines.Encode(r))
	}
	return cmp.Or(err, z.Close(), buffered.Flush())
}

// receive reads a message of the node from, and learns of it what that is believed in.
func (p *Prober) receive(r *bufio.Reader, from uint32, believed trust) (h header, err error) {
	z, err := gzip.NewReader(r)
	if err != nil {
		return h, err
	}
	z.Multistream(false) // or it would wait for another one
	lines := bufio.NewScanner(io.LimitReader(z, maxMessage))
	if lines.Buffer(nil, maxReport); believed == all {
		lines.Buffer(nil, 2*MaxImport)
	}
	lines.Scan()
	if err := cmp.Or(lines.Err(), json.Unmarshal(lines.Bytes(), &h)); err != nil {
		return h, fmt.Errorf("read measurements of the WAN: %w", err)
	}
	now := p.cfg.Now().UTC()
	ours := func(theirs time.Time) time.Time { // only ages are believed, so clocks need not agree
		if theirs.IsZero() {
			return theirs
		}
		return now.Add(-max(0, h.Now.Sub(theirs)))
	}
	for lines.Scan() {
		p.take(lines.Bytes(), from, believed, ours)
	}
	if h.Import != nil && believed == all {
		h.Import.At = ours(h.Import.At)
		err = p.adopt(*h.Import)
	}
	return h, cmp.Or(lines.Err(), err)
}

// take learns the report in a line of the node from, if that is believed in it.
func (p *Prober) take(line []byte, from uint32, believed trust, ours func(time.Time) time.Time) {
	p.reading.Lock()
	defer p.reading.Unlock()
	var r report
	if len(line) > maxReport || json.Unmarshal(line, &r) != nil || r.Node == p.cfg.Node {
		return
	}
	p.change(func(s *state) {
		if author, ok := s.Directory.Nodes[r.Node]; ok && (believed == all || r.Node == from || believed == replicas && s.Directory.Nodes[from].mayServe(author)) {
			r.Below = believed != all
			s.learn(r.checked(s.Directory, ours))
		}
	})
}

// checked returns the report without what its node cannot have measured, and with its times by this node's clock.
func (r report) checked(dir Directory, ours func(time.Time) time.Time) report {
	r.At, r.Since = ours(r.At), ours(r.Since)
	r.Counts = slices.Clone(slices.DeleteFunc(r.Counts[:min(len(r.Counts), maxLocations)], func(c count) bool { return c.Location != "" && !wan.ValidLocation(c.Location) }))
	told, seen, browsers := r.Links, map[line]bool{}, 0
	r.Links = nil
	for _, l := range told {
		if l.Source == wan.Browser {
			if browsers++; browsers > maxLocations {
				continue
			}
		}
		if !seen[lineOf(l)] && plausible(l, r.Node, dir) {
			l.Probed, l.Measured, l.Sampled = ours(l.Probed), ours(l.Measured), ours(l.Sampled)
			l.To, l.Error = "", strings.Clone(l.Error[:min(maxError, len(l.Error))]) // a part would keep the whole in memory
			seen[lineOf(l)], r.Links = true, append(r.Links, l)
		}
	}
	return r
}

// plausible reports whether a node can have measured l. A replica speaks only of lines that end at itself.
func plausible(l wan.Link, node uint32, dir Directory) bool {
	if _, ok := dir.Nodes[l.ToNode]; !ok || !l.Valid() || l.Loss < 0 || l.Loss > 1 || l.Throughput < 0 {
		return false
	}
	switch l.Source {
	case wan.TCP, wan.UDP:
		return l.From == ""
	case wan.Browser:
		return wan.ValidLocation(l.From) && l.ToNode == node
	case wan.HTTP:
		return wan.ValidLocation(l.From) && dir.Nodes[node].Master
	}
	return false
}
