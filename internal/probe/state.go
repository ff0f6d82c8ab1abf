package probe

import (
	"bytes"
	"compress/gzip"
	"encoding/json"
	"errors"
	"io/fs"
	"maps"
	"os"
	"slices"
	"time"

	"github.com/tradepost-crm/tradepost/fleet/wan"
	"github.com/tradepost-crm/tradepost/internal/gzippool"
)

const (
	day = 24 * time.Hour
	// retention is how long measurements and counts are used.
	retention = 7 * day
	// maxHistory is how many probe results a node keeps, including those of other nodes.
	maxHistory = 20_000
	// maxLocations limits the distinct client locations per node, because clients choose the names.
	maxLocations = 256
	// maxErrorBytes is the maximum length of a link's error text.
	maxErrorBytes = 200
)

// A report is what one node has measured and counted.
type report struct {
	Node           uint32         `json:"node"`
	At             time.Time      `json:"at"`
	Links          []wan.Link     `json:"links,omitempty"` // without node locations, which come from the directory
	Since          time.Time      `json:"since,omitzero"`  // start of the period that Counts covers
	Counts         []requestCount `json:"counts,omitempty"`
	FromDownstream bool           `json:"from_downstream,omitempty"` // it came from a downstream replica and must be forwarded
}

// A state holds all of a node's measurements and reports. All times are by its own clock.
type state struct {
	Directory Directory         `json:"directory"`
	Links     []wan.Link        `json:"links"`   // measured by this node
	Reports   map[uint32]report `json:"reports"` // from other nodes; replaced, never modified
	History   []wan.Link        `json:"history"` // in the order of arrival
	Import    rttImport         `json:"import"`
}

// A linkKey identifies a link.
type linkKey struct {
	from   string // client location; "" means the reporting node
	to     uint32
	source wan.Source
}

func keyOf(l wan.Link) linkKey { return linkKey{l.From, l.ToNode, l.Source} }

// findLink returns this node's link with the given key, or nil.
func (s *state) findLink(key linkKey) *wan.Link {
	if i := slices.IndexFunc(s.Links, func(l wan.Link) bool { return keyOf(l) == key }); i >= 0 {
		return &s.Links[i]
	}
	return nil
}

// recordProbe records the result of a probe: sent is the number of echoes, and rtts has one round-trip
// time per reply. A link with no replies keeps its previous statistics.
func (s *state) recordProbe(key linkKey, sent int, rtts []time.Duration, now time.Time) *wan.Link {
	if s.findLink(key) == nil {
		s.Links = append(s.Links, wan.Link{From: key.from, ToNode: key.to, Source: key.source})
	}
	l := s.findLink(key)
	l.Probes++
	l.Probed, l.Loss, l.Error = now.UTC(), float64(sent-len(rtts))/float64(sent), ""
	if len(rtts) > 0 {
		l.Stats, l.Measured = wan.Summarize(rtts), l.Probed
	}
	return l
}

// withLocations returns a link from a node's report with the locations of both ends filled in.
func (s *state) withLocations(node uint32, l wan.Link) wan.Link {
	if l.FromNode = 0; l.From == "" {
		l.From, l.FromNode = s.Directory.Nodes[node].Location, node
	}
	l.To = s.Directory.Nodes[l.ToNode].Location
	return l
}

func (s *state) addHistory(node uint32, l wan.Link) {
	if l.Loss == 1 {
		l.Stats, l.Measured = wan.Stats{}, time.Time{}
	}
	s.History = append(s.History[max(0, len(s.History)+1-maxHistory):], s.withLocations(node, l))
}

// mergeReport stores another node's report, unless a newer one is known.
func (s *state) mergeReport(r report) {
	old := s.Reports[r.Node]
	if r.At.Before(old.At) {
		return
	}
	probes := make(map[linkKey]int, len(old.Links))
	for _, l := range old.Links {
		probes[keyOf(l)] = l.Probes
	}
	for _, l := range r.Links {
		if probes[keyOf(l)] != l.Probes {
			s.addHistory(r.Node, l)
		}
	}
	r.FromDownstream = r.FromDownstream || old.FromDownstream
	s.Reports[r.Node] = r
}

func (s *state) prune(now time.Time) {
	stale := func(node uint32, at time.Time) bool {
		_, exists := s.Directory.Nodes[node]
		return !exists || now.Sub(at).Abs() > retention
	}
	maps.DeleteFunc(s.Reports, func(node uint32, r report) bool { return stale(node, r.At) || r.At.After(now) })
	s.Links = slices.DeleteFunc(s.Links, func(l wan.Link) bool { return stale(l.ToNode, l.Probed) })
}

// A stateFile is the persisted state, stored as gzipped JSON.
type stateFile struct {
	State  state       `json:"state"`
	Demand []dayBucket `json:"demand"`
}

func (p *Prober) load() error {
	p.state.Reports = map[uint32]report{}
	b, err := os.ReadFile(p.cfg.StateFile)
	if errors.Is(err, fs.ErrNotExist) {
		return nil
	}
	if err != nil {
		return err
	}
	z, err := gzip.NewReader(bytes.NewReader(b))
	if err != nil {
		return err
	}
	var data bytes.Buffer
	if _, err := data.ReadFrom(z); err != nil { // read to the end to verify the checksum
		return err
	}
	f := stateFile{State: state{Reports: map[uint32]report{}}}
	if err := errors.Join(json.Unmarshal(data.Bytes(), &f), f.State.Import.parse()); err != nil {
		return err
	}
	p.state, p.demand.days = f.State, f.Demand
	return nil
}

func (p *Prober) save() error {
	p.saveMu.Lock()
	defer p.saveMu.Unlock()
	p.mu.Lock()
	s := p.state
	s.Links, s.Reports = slices.Clone(s.Links), maps.Clone(s.Reports)
	p.mu.Unlock()
	var b bytes.Buffer
	if err := gzippool.WriteJSON(&b, stateFile{s, p.demand.buckets(p.cfg.Now())}); err != nil {
		return err
	}
	return p.cfg.WriteFileAtomic(p.cfg.StateFile, b.Bytes())
}
