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

	"github.com/tradepost-crm/tradepost/fleet/wan"
	"github.com/tradepost-crm/tradepost/internal/gzippool"
)

// Size limits, in bytes of JSON.
const (
	maxMessageBytes = 64 << 20
	maxReportBytes  = 1 << 20
)

// A messageHeader is the first line of a message; each further line is a report. Each message is
// compressed separately, as one gzip member (RFC 1952).
type messageHeader struct {
	Now          time.Time  `json:"now"`              // by the sender's clock, like all times in the message
	Fetch        bool       `json:"fetch,omitempty"`  // requests all of the receiver's reports
	Complete     bool       `json:"full,omitempty"`   // in the reply to a fetch: the sender is a master, or has just fetched the reports from one
	ImportSerial int64      `json:"serial,omitempty"` // serial number of the sender's current RTT import
	Import       *rttImport `json:"import,omitempty"`
}

// A trustLevel determines which data is accepted from a sender.
type trustLevel int

const (
	trustSelf       trustLevel = iota // a replica: only its own report
	trustDownstream                   // a relay: also the reports of the replicas that it may serve
	trustAll                          // a master or the upstream node: all reports, and the import
)

// errMastersUnreachable means that a fetch was incomplete, because the upstream node cannot reach a master
// either.
var errMastersUnreachable = errors.New("upstream node cannot reach the masters")

// Fetch refreshes this node's reports from upstream, and reports whether they are now as complete as a
// master's.
func (p *Prober) Fetch(ctx context.Context) (complete bool, err error) {
	dir, err := p.reloadDirectory(ctx)
	if err != nil || dir.Nodes[p.cfg.Node].Master {
		return err == nil, err
	}
	ctx, cancel := context.WithTimeout(ctx, fetchTimeout)
	defer cancel()
	return slices.ContainsFunc(p.cfg.Uplinks(ctx), func(addr string) bool { return p.exchange(ctx, addr, true) == nil }), nil
}

// exchange sends this node's report and those of its downstream nodes to the uplink at addr. If fetch is
// true, it also requests all of the uplink's reports. An RTT import is large, so a master sends it only if
// the reply shows that the peer lacks it.
func (p *Prober) exchange(ctx context.Context, addr string, fetch bool) error {
	return p.withConn(ctx, addr, func(c net.Conn) error {
		r := bufio.NewReader(c)
		roundTrip := func(h messageHeader, reports []report) (messageHeader, error) {
			if _, err := c.Write([]byte{requestExchange}); err != nil {
				return messageHeader{}, err
			}
			if err := p.send(c, h, reports); err != nil {
				return messageHeader{}, err
			}
			return p.receive(r, 0, trustAll)
		}
		fromUplink := func(r report) bool { return !r.FromDownstream && r.Node != p.cfg.Node }
		reply, err := roundTrip(messageHeader{Fetch: fetch}, slices.DeleteFunc(p.reports(), fromUplink))
		if err == nil && fetch && !reply.Complete {
			return errMastersUnreachable
		}
		if newer := p.importNewerThan(reply.ImportSerial); err == nil && newer != nil && p.peer(p.cfg.Node).Master {
			_, err = roundTrip(messageHeader{Import: newer}, nil)
		}
		return err
	})
}

func (p *Prober) answerExchange(ctx context.Context, r *bufio.Reader, w io.Writer, from uint32) error {
	dir, err := p.reloadDirectory(ctx)
	if err != nil {
		return err
	}
	level := trustSelf
	if peer := dir.Nodes[from]; peer.Master {
		level = trustAll
	} else if peer.SyncAddr != "" {
		level = trustDownstream
	}
	request, err := p.receive(r, from, level)
	if err != nil {
		return err
	}
	var reply messageHeader
	var reports []report
	if request.Fetch {
		if reply.Complete, err = p.Fetch(ctx); err != nil {
			return err
		}
		reports = p.reports()
	}
	if request.Fetch || level == trustAll {
		reply.Import = p.importNewerThan(request.ImportSerial)
	}
	return p.send(w, reply, reports)
}

func (p *Prober) peer(node uint32) Peer {
	p.mu.Lock()
	defer p.mu.Unlock()
	return p.state.Directory.Nodes[node]
}

// reports returns this node's report and all stored reports of other nodes.
func (p *Prober) reports() []report {
	own := report{Node: p.cfg.Node, At: p.cfg.Now().UTC(), Links: p.ownLinks()}
	own.Since, own.Counts = p.demand.total(own.At)
	out := []report{own}
	p.mu.Lock()
	defer p.mu.Unlock()
	for _, r := range p.state.Reports {
		out = append(out, r)
	}
	slices.SortFunc(out, func(a, b report) int { return cmp.Compare(a.Node, b.Node) })
	return out
}

func (p *Prober) send(w io.Writer, h messageHeader, reports []report) error {
	h.Now = p.cfg.Now().UTC()
	if current := p.importNewerThan(0); current != nil {
		h.ImportSerial = current.Serial
	}
	buffered := bufio.NewWriter(w) // gzip makes many small writes, and each would become a packet
	lines := []any{h}
	for _, r := range reports {
		lines = append(lines, r)
	}
	return cmp.Or(gzippool.WriteJSON(buffered, lines...), buffered.Flush())
}

// receive reads a message from a node and stores the parts that its trust level permits.
func (p *Prober) receive(r *bufio.Reader, from uint32, level trustLevel) (h messageHeader, err error) {
	z, err := gzip.NewReader(r)
	if err != nil {
		return h, err
	}
	z.Multistream(false) // otherwise the reader waits for another gzip member
	lines := bufio.NewScanner(io.LimitReader(z, maxMessageBytes))
	if lines.Buffer(nil, maxReportBytes); level == trustAll {
		lines.Buffer(nil, 2*MaxImportBytes)
	}
	lines.Scan()
	if err := cmp.Or(lines.Err(), json.Unmarshal(lines.Bytes(), &h)); err != nil {
		return h, fmt.Errorf("read WAN measurements: %w", err)
	}
	now := p.cfg.Now().UTC()
	toLocalTime := func(remoteTime time.Time) time.Time { // use only the age of a timestamp, so that clocks need not agree
		if remoteTime.IsZero() {
			return remoteTime
		}
		return now.Add(-max(0, h.Now.Sub(remoteTime)))
	}
	for lines.Scan() {
		p.acceptReport(lines.Bytes(), from, level, toLocalTime)
	}
	if h.Import != nil && level == trustAll {
		h.Import.At = toLocalTime(h.Import.At)
		err = p.storeImport(*h.Import)
	}
	return h, cmp.Or(lines.Err(), err)
}

// acceptReport decodes one report and stores it if the sender's trust level permits.
func (p *Prober) acceptReport(line []byte, from uint32, level trustLevel, toLocalTime func(time.Time) time.Time) {
	p.decodeMu.Lock()
	defer p.decodeMu.Unlock()
	var r report
	if len(line) > maxReportBytes || json.Unmarshal(line, &r) != nil || r.Node == p.cfg.Node {
		return
	}
	p.updateState(func(s *state) {
		author, ok := s.Directory.Nodes[r.Node]
		sender := s.Directory.Nodes[from]
		if ok && (level == trustAll || r.Node == from || level == trustDownstream && sender.mayServe(author)) {
			r.FromDownstream = level != trustAll
			s.mergeReport(r.sanitized(s.Directory, toLocalTime))
		}
	})
}

// sanitized returns the report without implausible entries and with its times converted to this node's
// clock.
func (r report) sanitized(dir Directory, toLocalTime func(time.Time) time.Time) report {
	r.At, r.Since = toLocalTime(r.At), toLocalTime(r.Since)
	hasInvalidLocation := func(c requestCount) bool { return c.Location != "" && !wan.ValidLocation(c.Location) }
	r.Counts = slices.Clone(slices.DeleteFunc(r.Counts[:min(len(r.Counts), maxLocations)], hasInvalidLocation))
	reported, seen, browsers := r.Links, map[linkKey]bool{}, 0
	r.Links = nil
	for _, l := range reported {
		if l.Source == wan.Browser {
			if browsers++; browsers > maxLocations {
				continue
			}
		}
		if !seen[keyOf(l)] && isValidLink(l, r.Node, dir) {
			l.Probed, l.Measured, l.Sampled = toLocalTime(l.Probed), toLocalTime(l.Measured), toLocalTime(l.Sampled)
			l.To, l.Error = "", strings.Clone(l.Error[:min(maxErrorBytes, len(l.Error))]) // a substring would keep the whole string in memory
			seen[keyOf(l)], r.Links = true, append(r.Links, l)
		}
	}
	return r
}

// isValidLink reports whether a node could have measured l. A replica may report only links that start or
// end at itself.
func isValidLink(l wan.Link, node uint32, dir Directory) bool {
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
