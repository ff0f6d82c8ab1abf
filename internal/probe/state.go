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

	"github.com/tradepost-crm/tradepost/crm/fleet/wan"
)

const (
	day = 24 * time.Hour
	// kept is how long a measurement or a count has a bearing.
	kept = 7 * day
	// maxHistory is how many probes a node remembers, its own and others' together.
	maxHistory = 20_000
	// maxLocations bounds the locations of clients that a node tells apart: clients name them.
	maxLocations = 256
	// maxError bounds the text of a link's error, in bytes.
	maxError = 200
)

// A report is what one node has measured and counted.
type report struct {
	Node   uint32     `json:"node"`
	At     time.Time  `json:"at"`
	Links  []wan.Link `json:"links,omitempty"` // without the locations of nodes, which are the directory's to say
	Since  time.Time  `json:"since,omitzero"`  // when the first of Counts was counted
	Counts []count    `json:"counts,omitempty"`
	Below  bool       `json:"below,omitempty"` // it came from a replica, and is to be passed on
}

// A state is what a node knows. All times are by its own clock.
type state struct {
	Directory Directory         `json:"directory"`
	Links     []wan.Link        `json:"links"`   // its own
	Reports   map[uint32]report `json:"reports"` // of the others; never changed, only replaced
	History   []wan.Link        `json:"history"` // in the order of arrival
	Import    imported          `json:"import"`
}

// A line is what a link is about.
type line struct {
	from   string // location of clients; "": the node that reports
	to     uint32
	source wan.Source
}

func lineOf(l wan.Link) line { return line{l.From, l.ToNode, l.Source} }

// find returns the node's own link on a line, nil if there is none.
func (s *state) find(on line) *wan.Link {
	if i := slices.IndexFunc(s.Links, func(l wan.Link) bool { return lineOf(l) == on }); i >= 0 {
		return &s.Links[i]
	}
	return nil
}

// note takes a probe in which sent echoes left and rtts came back. A line that is down keeps the figures that it had.
func (s *state) note(on line, sent int, rtts []time.Duration, now time.Time) *wan.Link {
	if s.find(on) == nil {
		s.Links = append(s.Links, wan.Link{From: on.from, ToNode: on.to, Source: on.source})
	}
	l := s.find(on)
	l.Probes++
	l.Probed, l.Loss, l.Error = now.UTC(), float64(sent-len(rtts))/float64(sent), ""
	if len(rtts) > 0 {
		l.Stats, l.Measured = wan.Summarize(rtts), l.Probed
	}
	return l
}

// located returns a link of a node's report with the locations at both ends.
func (s *state) located(node uint32, l wan.Link) wan.Link {
	if l.FromNode = 0; l.From == "" {
		l.From, l.FromNode = s.Directory.Nodes[node].Location, node
	}
	l.To = s.Directory.Nodes[l.ToNode].Location
	return l
}

func (s *state) remember(node uint32, l wan.Link) {
	if l.Loss == 1 {
		l.Stats, l.Measured = wan.Stats{}, time.Time{}
	}
	s.History = append(s.History[max(0, len(s.History)+1-maxHistory):], s.located(node, l))
}

// learn takes another node's report, unless a newer one is known.
func (s *state) learn(r report) {
	old := s.Reports[r.Node]
	if r.At.Before(old.At) {
		return
	}
	probes := make(map[line]int, len(old.Links))
	for _, l := range old.Links {
		probes[lineOf(l)] = l.Probes
	}
	for _, l := range r.Links {
		if probes[lineOf(l)] != l.Probes {
			s.remember(r.Node, l)
		}
	}
	r.Below = r.Below || old.Below
	s.Reports[r.Node] = r
}

func (s *state) forget(now time.Time) {
	stale := func(node uint32, at time.Time) bool {
		_, there := s.Directory.Nodes[node]
		return !there || now.Sub(at).Abs() > kept
	}
	maps.DeleteFunc(s.Reports, func(node uint32, r report) bool { return stale(node, r.At) || r.At.After(now) })
	s.Links = slices.DeleteFunc(s.Links, func(l wan.Link) bool { return stale(l.ToNode, l.Probed) })
}

// A file is what outlives the process, as JSON in gzip.
type file struct {
	State  state    `json:"state"`
	Demand []bucket `json:"demand"`
}

func (p *Prober) load() error {
	p.known.Reports = map[uint32]report{}
	b, err := os.ReadFile(p.cfg.File)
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
	var text bytes.Buffer
	if _, err := text.ReadFrom(z); err != nil { // to the end, where the checksum is
		return err
	}
	f := file{State: state{Reports: map[uint32]report{}}}
	if err := errors.Join(json.Unmarshal(text.Bytes(), &f), f.State.Import.parse()); err != nil {
		return err
	}
	p.known, p.demand.days = f.State, f.Demand
	return nil
}

func (p *Prober) save() error {
	p.saving.Lock()
	defer p.saving.Unlock()
	p.mu.Lock()
	s := p.known
	s.Links, s.Reports = slices.Clone(s.Links), maps.Clone(s.Reports)
	p.mu.Unlock()
	var b bytes.Buffer
	z := gzip.NewWriter(&b)
	if err := errors.Join(json.NewEncoder(z).Encode(file{s, p.demand.buckets(p.cfg.Now())}), z.Close()); err != nil {
		return err
	}
	return p.cfg.Replace(p.cfg.File, b.Bytes())
}
