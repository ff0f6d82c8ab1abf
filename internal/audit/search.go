package audit

import (
	"cmp"
	"errors"
	"fmt"
	"io/fs"
	"iter"
	"maps"
	"math"
	"os"
	"path/filepath"
	"slices"
	"sync"
	"time"

	"github.com/tradepost-crm/tradepost/crm"
	"github.com/tradepost-crm/tradepost/crm/privacy/disclosure"
	"github.com/tradepost-crm/tradepost/internal/auth"
)

// A Source is a directory of entries: a node's own log, or a [Copy].
type Source struct {
	Node  crm.NodeID
	Index int // 0 for the own log; the copies of each node's log count from 1
	Dir   string
}

func (s Source) name() string { return fmt.Sprintf("%d-%d", s.Node, s.Index) }

// listCopies returns the sources in an archive's directory, ordered by node and index.
func listCopies(dir string) (out []Source, err error) {
	list, err := os.ReadDir(dir)
	if errors.Is(err, fs.ErrNotExist) {
		return nil, nil
	}
	for _, d := range list {
		s := Source{Dir: filepath.Join(dir, d.Name())}
		if _, err := fmt.Sscanf(d.Name(), "%d-%d", &s.Node, &s.Index); err == nil && s.name() == d.Name() {
			out = append(out, s)
		}
	}
	slices.SortFunc(out, func(a, b Source) int { return cmp.Or(cmp.Compare(a.Node, b.Node), cmp.Compare(a.Index, b.Index)) })
	return out, err
}

// A Searcher reads a node's own log together with its archive, if it has one. Set the exported fields before use. It
// only reads files, and is safe for concurrent use.
type Searcher struct {
	Dir  string // of the own log
	Node crm.NodeID

	spans sync.Map // of each segment, by path
}

// Searcher returns the Searcher of the log's node.
func (l *Log) Searcher() *Searcher { return l.searcher }

func (s *Searcher) copies() ([]Source, error) { return listCopies(archiveDir(s.Dir)) }

// sources returns the sources of a node, or of all if node is 0. The own log is the first.
func (s *Searcher) sources(node crm.NodeID) ([]Source, error) {
	all, err := s.copies()
	if _, statErr := os.Stat(s.Dir); len(all) == 0 || !errors.Is(statErr, fs.ErrNotExist) { // a restored master has none until it starts
		all = slices.Insert(all, 0, Source{Node: s.Node, Dir: s.Dir})
	}
	return slices.DeleteFunc(all, func(s Source) bool { return node != 0 && s.Node != node }), err
}

// A Match is an entry with its source.
type Match struct {
	NumberedEntry
	Source Source
}

// AppendExport appends the entry's line. An entry from the archive starts with the additional member "node".
func (m *Match) AppendExport(dst []byte) []byte {
	if m.Source.Index == 0 {
		return m.AppendLine(dst)
	}
	dst = fmt.Appendf(dst, `{"node":%d`, m.Source.Node)
	brace := len(dst)
	dst = m.AppendLine(dst)
	dst[brace] = ','
	return dst
}

// Read is like the function [Read], for one source after another.
func (s *Searcher) Read(q Query) iter.Seq2[*Match, error] {
	return func(yield func(*Match, error) bool) {
		sources, err := s.sources(q.Node)
		if err != nil {
			yield(nil, err)
			return
		}
		for _, source := range sources {
			m := Match{Source: source}
			for e, err := range Read(source.Dir, q) {
				if err != nil {
					yield(nil, err)
					return
				}
				if m.NumberedEntry = *e; !yield(&m, nil) {
					return
				}
			}
		}
	}
}

// A Position orders the entries of all sources by Unix milliseconds, node, index and number.
type Position [4]int64

const positionFormat = "%d.%d.%d.%d"

// Position returns the position of the entry.
func (m *Match) Position() Position {
	return Position{m.Time.UnixMilli(), int64(m.Source.Node), int64(m.Source.Index), m.Number}
}

func (p Position) String() string { return fmt.Sprintf(positionFormat, p[0], p[1], p[2], p[3]) }

func (p Position) compare(other Position) int { return slices.Compare(p[:], other[:]) }

// ParsePosition parses the output of [Position.String], or "" for the zero value.
func ParsePosition(text string) (p Position, ok bool) {
	_, err := fmt.Sscanf(text, positionFormat, &p[0], &p[1], &p[2], &p[3])
	return p, text == "" || err == nil && p.String() == text
}

// A span describes a segment. Clocks jump, so its times can overlap with those of any other.
type span struct {
	source           Source
	first, end       int64 // entry numbers
	earliest, latest int64 // Unix milliseconds
	bytes            int64
}

// spansOf describes the segments of some sources. It reads only those that have changed since the last call.
func (s *Searcher) spansOf(sources ...Source) (out []span, err error) {
	for _, source := range sources {
		starts, err := listSegments(source.Dir)
		if err != nil {
			return nil, err
		}
		for i, first := range starts {
			p := span{source: source, first: first, earliest: math.MinInt64, latest: math.MaxInt64}
			if source.Index > 0 || i < len(starts)-1 { // every request changes the last segment of the own log
				p, err = s.measure(source, first)
			}
			if err == nil {
				out = append(out, p)
			} else if err = ignoreExpired(err); err != nil {
				return nil, err
			}
		}
	}
	return out, nil
}

func ignoreExpired(err error) error {
	if errors.Is(err, fs.ErrNotExist) {
		return nil
	}
	return err
}

func (s *Searcher) measure(source Source, first int64) (span, error) {
	path := filepath.Join(source.Dir, segmentName(first))
	info, err := os.Stat(path)
	if err != nil {
		return span{}, err
	}
	if cached, ok := s.spans.Load(path); ok && cached.(span).bytes == info.Size() {
		return cached.(span), nil
	}
	p := span{source: source, first: first, end: first, earliest: math.MaxInt64, latest: math.MinInt64, bytes: info.Size()}
	for e, err := range readSegments(source.Dir, []int64{first}, Query{}) {
		if err != nil { // reported by the searches that reach the segment
			p.earliest, p.latest = math.MinInt64, max(p.latest, info.ModTime().UnixMilli())
			break
		}
		p.end, p.earliest, p.latest = e.Number+1, min(p.earliest, e.Time.UnixMilli()), max(p.latest, e.Time.UnixMilli())
	}
	s.spans.Store(path, p)
	return p, nil
}

// Last returns the newest n entries that match q, newest first. Unless before is zero, they precede it.
func (s *Searcher) Last(q Query, before Position, n int) (out []Match, err error) {
	sources, err := s.sources(q.Node)
	if err != nil {
		return nil, err
	}
	spans, err := s.spansOf(sources...)
	if err != nil {
		return nil, err
	}
	slices.SortFunc(spans, func(a, b span) int { return cmp.Compare(b.latest, a.latest) })
	before = cmp.Or(before, Position{math.MaxInt64})
	after := Position{math.MinInt64}
	trim := func() {
		slices.SortFunc(out, func(a, b Match) int { return b.Position().compare(a.Position()) })
		if len(out) >= n {
			out, after = out[:n], out[n-1].Position()
		}
	}
	for _, p := range spans {
		excluded := !q.From.IsZero() && p.latest < q.From.UnixMilli() || !q.To.IsZero() && p.earliest > q.To.UnixMilli()
		if excluded || p.latest < after[0] || p.earliest > before[0] {
			continue
		}
		for e, err := range readSegments(p.source.Dir, []int64{p.first}, q) {
			if err != nil {
				return nil, err
			}
			if m := (Match{*e, p.source}); m.Position().compare(before) < 0 && m.Position().compare(after) > 0 {
				m.Records = slices.Clone(m.Records)
				if out = append(out, m); len(out)/2 >= n {
					trim()
				}
			}
		}
		trim()
	}
	return out, nil
}

// Coverage says how much of each node's log is in the archive, ordered by node. sites gives the site of each node that
// should be there, and may be nil.
func (s *Searcher) Coverage(sites map[crm.NodeID]string) (list []disclosure.LogCoverage, err error) {
	copies, err := s.copies()
	if err != nil {
		return nil, err
	}
	byNode := map[crm.NodeID][]Source{}
	for node := range sites {
		if node != s.Node {
			byNode[node] = nil
		}
	}
	for _, source := range copies {
		byNode[source.Node] = append(byNode[source.Node], source)
	}
	for _, node := range slices.Sorted(maps.Keys(byNode)) {
		c, nodeErr := s.nodeCoverage(node, byNode[node])
		c.Node, c.Site = int64(node), sites[node]
		list, err = append(list, c), cmp.Or(err, nodeErr)
	}
	return list, err
}

func (s *Searcher) nodeCoverage(node crm.NodeID, copies []Source) (c disclosure.LogCoverage, _ error) {
	var signedAt []time.Time
	isMaster := false
	for _, source := range copies {
		_, signed := readStatement(source.Dir)
		if signedAt = append(signedAt, signed.Time); signed.Time.After(c.CompleteUntil) {
			c.CompleteUntil = signed.Time
		}
		signer, err := auth.ParseIdentity(signed.Origin)
		isMaster = isMaster || err == nil && signer.Role == auth.RoleMaster
	}
	sources := slices.Clone(copies)
	if node == s.Node {
		sources = append(sources, Source{Node: node, Dir: s.Dir})
	}
	for _, source := range sources {
		if gap := gapBefore(source, signedAt); !gap.From.IsZero() {
			c.Gaps = append(c.Gaps, gap)
		}
	}
	slices.SortFunc(c.Gaps, func(a, b disclosure.LogGap) int { return a.To.Compare(b.To) })

	// A restored master numbers its entries from 0 again, so each gap starts another log. A replica has no reason to.
	logs := make([][]Source, len(c.Gaps)+1)
	for i, source := range copies {
		n := 0
		for isMaster && n < len(c.Gaps) && signedAt[i].After(c.Gaps[n].From) {
			n++
		}
		logs[n] = append(logs[n], source)
	}
	for _, log := range logs {
		spans, err := s.spansOf(log...)
		if err != nil {
			return c, err
		}
		slices.SortFunc(spans, func(a, b span) int { return cmp.Compare(a.first, b.first) })
		end := int64(0)
		for _, p := range spans {
			c.Entries, c.Missing = c.Entries+p.end-p.first, c.Missing+max(0, p.first-end)
			c.Forked, end = c.Forked || p.first < min(end, p.end), max(end, p.end)
		}
	}
	return c, nil
}

// gapBefore returns the period between the start of a new log and the end of its node's previous one, or the zero value.
// signedAt has the times up to which the copies of that node's logs are complete.
func gapBefore(source Source, signedAt []time.Time) (gap disclosure.LogGap) {
	if len(signedAt) == 0 || len(signedAt) == 1 && source.Index > 0 {
		return gap
	}
	for first, err := range readSegments(source.Dir, []int64{0}, Query{}) {
		for _, t := range signedAt { // they have whole seconds; a search reports err
			if err == nil && t.Before(first.Time.Truncate(time.Second)) && t.After(gap.From) {
				gap = disclosure.LogGap{From: t, To: first.Time}
			}
		}
		break
	}
	return gap
}
