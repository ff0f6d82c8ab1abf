package audit

import (
	"cmp"
	"crypto/x509"
	"errors"
	"fmt"
	"log/slog"
	"maps"
	"math"
	"os"
	"path/filepath"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"github.com/tradepost-crm/tradepost/crm"
	"github.com/tradepost-crm/tradepost/internal/atomicfile"
	"github.com/tradepost-crm/tradepost/internal/platform"
)

const (
	// maxCopies limits the copies of one node's log, of which each rollback or gap adds one.
	maxCopies = 64
	// spaceFactor is how much more space must remain free than one node's entries use.
	spaceFactor = 4
	// minRetention is how long after their arrival entries are kept, even at a limit.
	minRetention = 365 * 24 * time.Hour
)

// ArchiveConfig configures an [Archive].
type ArchiveConfig struct {
	LogDir     string            // directory of the master's own log; the archive is next to it
	CA         *x509.Certificate // verifies the nodes' signatures
	NodeBytes  int64             // limit for the entries of one node; 0 means none
	TotalBytes int64             // limit for all entries; 0 means the free space of the disk
	// OnFork is called when a node sends other entries under numbers that it has used before. It may be nil.
	OnFork func(node crm.NodeID, entry int64)
	Logger *slog.Logger // nil means slog.Default
}

// An Archive holds a master's copies of other nodes' logs. If a node contradicts what it has sent, the archive keeps
// both versions. At a limit, it deletes the node's entries that arrived over a year ago, and then refuses further ones.
// It is safe for concurrent use, and keeps no files open.
type Archive struct {
	cfg   ArchiveConfig
	bytes atomic.Int64 // sum over the nodes

	lastTail atomic.Pointer[copyTail] // only of the latest append, because a tail takes up to a few megabytes

	mu    sync.Mutex // protects the map
	nodes map[crm.NodeID]*nodeArchive
}

// A nodeArchive holds the copies of one node's log. No entry is in two of them.
type nodeArchive struct {
	mu        sync.Mutex
	node      crm.NodeID
	unopened  []Source // opened on first use, because that reads a segment of each
	copies    []*Copy
	lastIndex int
	bytes     int64
}

// OpenArchive opens the archive. It creates no files until there are entries.
func OpenArchive(cfg ArchiveConfig) (*Archive, error) {
	cfg.Logger = cmp.Or(cfg.Logger, slog.Default())
	a := &Archive{cfg: cfg, nodes: map[crm.NodeID]*nodeArchive{}}
	sources, err := listCopies(archiveDir(cfg.LogDir))
	for _, s := range sources {
		n, bytes := a.node(s.Node), chargedBytes(s.Dir)
		n.unopened, n.lastIndex, n.bytes = append(n.unopened, s), s.Index, n.bytes+bytes
		a.bytes.Add(bytes)
	}
	return a, err
}

func archiveDir(logDir string) string { return logDir + "-archive" }

// Bytes returns the approximate size of the archive.
func (a *Archive) Bytes() int64 { return a.bytes.Load() }

func (a *Archive) node(id crm.NodeID) *nodeArchive {
	a.mu.Lock()
	defer a.mu.Unlock()
	if a.nodes[id] == nil {
		a.nodes[id] = &nodeArchive{node: id}
	}
	return a.nodes[id]
}

// with calls fn with the locked copies of a node. It quarantines a corrupt one, whose entries can then be sent again.
func (a *Archive) with(id crm.NodeID, fn func(*nodeArchive) error) error {
	n := a.node(id)
	n.mu.Lock()
	defer n.mu.Unlock()
	for ; len(n.unopened) > 0; n.unopened = n.unopened[1:] {
		c, err := openCopy(n.unopened[0])
		if c != nil {
			n.copies = append(n.copies, c)
		} else if crm.CodeOf(err) == crm.CodeCorrupt {
			a.cfg.Logger.Error("the copy of a node's audit log is corrupt; quarantining it", "error", err)
			_, err = quarantine(n.unopened[0].Dir)
		}
		if err != nil {
			return err
		}
	}
	return fn(n)
}

// Copies returns the current state of all copies.
func (a *Archive) Copies() (out []Copy, err error) {
	a.mu.Lock()
	ids := slices.Sorted(maps.Keys(a.nodes))
	a.mu.Unlock()
	for _, id := range ids {
		err = errors.Join(err, a.with(id, func(n *nodeArchive) error {
			for _, c := range n.copies {
				out = append(out, *c)
			}
			return nil
		}))
	}
	return out, err
}

// Add durably stores excerpts that node has signed, and returns how many of their entries were new. They may overlap
// with stored entries or leave gaps. The error has code audit_tampered for a forged excerpt, and disk_full at a limit.
func (a *Archive) Add(node crm.NodeID, excerpts ...[]byte) (added int, err error) {
	var batch *excerpt // consecutive excerpts, which share one fsync
	flush := func() error {
		return a.with(node, func(n *nodeArchive) error {
			count, err := a.store(n, batch, a.cfg.OnFork)
			added += count
			return err
		})
	}
	for _, data := range excerpts {
		x, err := decodeExcerpt(data)
		if err == nil {
			err = x.verify(node, a.cfg.CA)
		}
		if err == nil && batch != nil {
			if batch.weight < targetWeight && batch.end() == x.heads[0] {
				batch.entries, batch.leaves = append(batch.entries, x.entries...), append(batch.leaves, x.leaves...)
				batch.heads, batch.statement, batch.weight = append(batch.heads, x.heads[1:]...), x.statement, batch.weight+x.weight
				continue
			}
			err = flush()
		}
		if batch = x; err != nil {
			return added, err
		}
	}
	if batch != nil {
		err = flush()
	}
	return added, err
}

// Receive is like [Archive.Add] for an excerpt from [Reader.Send], and returns the number of the entry to send next.
// If the archive lacks earlier entries that the sender has, it stores nothing and asks for those. fromMaster says that
// another master has verified the entries.
func (a *Archive) Receive(node crm.NodeID, data []byte, fromMaster bool) (next int64, err error) {
	var onFork func(crm.NodeID, int64)
	x, err := decodeExcerpt(data)
	if err == nil && !fromMaster {
		onFork, err = a.cfg.OnFork, x.verify(node, a.cfg.CA)
	}
	if err != nil {
		return 0, err
	}
	err = a.with(node, func(n *nodeArchive) (err error) {
		if next, err = n.resumeAt(x); err == nil && next == x.before.size {
			next = x.end().Size
			_, err = a.store(n, x, onFork)
		}
		return err
	})
	return next, err
}

// resumeAt returns the start of x if all earlier entries of its sender are stored, and otherwise a lower number to try.
func (n *nodeArchive) resumeAt(x *excerpt) (int64, error) {
	start, gap, earlierEnd := x.before.size, x.oldest, x.oldest
	if start <= x.oldest {
		return start, nil
	}
	for _, c := range slices.SortedFunc(slices.Values(n.copies), func(a, b *Copy) int { return cmp.Compare(a.origin, b.origin) }) {
		if c.origin <= gap {
			gap = max(gap, c.Head.Size)
		}
		if c.Head.Size < start {
			earlierEnd = max(earlierEnd, c.Head.Size)
		}
	}
	if gap < start {
		return gap, nil
	}
	stored, err := n.find(x.heads[:1])
	if stored[0] {
		return start, err
	}
	return earlierEnd, err
}

// find reports for each of some consecutive tree heads whether the last entry that it covers is stored.
func (n *nodeArchive) find(heads []Head) (stored []bool, err error) {
	stored = make([]bool, len(heads))
	for _, c := range n.copies {
		err = errors.Join(err, c.find(heads, stored))
	}
	return stored, err
}

// store appends each range of new entries to the copy that it continues, or starts a copy with it.
func (a *Archive) store(n *nodeArchive, x *excerpt, onFork func(crm.NodeID, int64)) (added int, err error) {
	stored, err := n.find(x.heads[1:])
	for from, to := 0, 0; from < len(stored) && err == nil; from = to {
		for to < len(stored) && stored[to] == stored[from] {
			to++
		}
		if stored[from] {
			continue
		}
		first := x.heads[from].Size
		c := n.endingAt(x.heads[from])
		if err := a.makeRoom(n, c == nil); err != nil {
			return added, err
		}
		if c == nil {
			isFork := slices.ContainsFunc(n.copies, func(c *Copy) bool { return c.first <= first && first < c.Head.Size })
			if c, err = a.addCopy(n, x, from); err != nil {
				return added, err
			}
			if isFork && onFork != nil {
				onFork(n.node, first)
			}
		}
		var bytes int64
		if bytes, err = c.append(&a.lastTail, x.entries[from:to], x.leaves[from:to]); err == nil {
			added, n.bytes = added+to-from, n.bytes+bytes
			a.bytes.Add(bytes)
		}
	}
	if c := n.endingAt(x.end()); c != nil && err == nil {
		err = c.saveStatement(x.statement)
	}
	return added, err
}

func (n *nodeArchive) endingAt(h Head) *Copy {
	for _, c := range n.copies {
		if c.Head == h && c.Index > 0 {
			return c
		}
	}
	return nil
}

// addCopy creates an empty copy that starts before x.entries[from].
func (a *Archive) addCopy(n *nodeArchive, x *excerpt, from int) (*Copy, error) {
	t, parent := x.before.clone(), archiveDir(a.cfg.LogDir)
	for _, h := range x.leaves[:from] {
		t.add(h, nil)
	}
	c := &Copy{Source: Source{Node: n.node, Index: n.lastIndex + 1}, Head: t.head(), first: t.size, origin: t.size}
	c.Dir = filepath.Join(parent, c.name())
	err := cmp.Or(os.MkdirAll(c.Dir, 0o700), atomicfile.SyncDir(parent), atomicfile.SyncDir(filepath.Dir(parent)), c.addSegment(&t))
	if err != nil {
		return nil, errors.Join(err, os.RemoveAll(c.Dir))
	}
	n.copies, n.lastIndex = append(n.copies, c), c.Index
	return c, nil
}

// makeRoom deletes expired segments of a node until it is within its limits on size.
func (a *Archive) makeRoom(n *nodeArchive, needsCopy bool) error {
	for i := 0; i < len(n.copies) && crm.CodeOf(a.checkLimits(n, false)) == crm.CodeDiskFull; {
		freed, err := n.copies[i].expireSegment(time.Now().Add(-minRetention))
		if err != nil {
			return err
		}
		if freed == 0 {
			i++
			continue
		}
		n.bytes -= freed
		a.bytes.Add(-freed)
		a.cfg.Logger.Info("deleted expired audit entries", "of_node", n.node, "before_entry", n.copies[i].first)
	}
	return a.checkLimits(n, needsCopy)
}

func (a *Archive) checkLimits(n *nodeArchive, needsCopy bool) error {
	free, err := platform.FreeBytes(filepath.Dir(a.cfg.LogDir))
	var message string
	switch {
	case err != nil:
		return err
	case needsCopy && len(n.copies) >= maxCopies:
		message = fmt.Sprintf("the node has sent %d different logs; remove it, and join its site again", maxCopies)
	case a.cfg.NodeBytes > 0 && n.bytes >= a.cfg.NodeBytes:
		message = "the node's entries have reached the limit; raise audit_mb at the masters"
	case n.bytes*spaceFactor >= min(free, cmp.Or(a.cfg.TotalBytes, math.MaxInt64)-a.Bytes()):
		message = "the master has too little space for more entries of this node; free disk space or raise the storage quota"
	default:
		return nil
	}
	return &crm.Error{Code: crm.CodeDiskFull, Op: "receive audit entries", Item: fmt.Sprintf("node %d", n.node), Message: message}
}
