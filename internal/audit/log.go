package audit

import (
	"cmp"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"log/slog"
	"os"
	"path/filepath"
	"sync"
	"sync/atomic"
	"time"

	"golang.org/x/mod/sumdb/note"
	"golang.org/x/mod/sumdb/tlog"

	"github.com/tradepost-crm/tradepost/crm"
	"github.com/tradepost-crm/tradepost/internal/atomicfile"
)

// Log limits.
const (
	FlushDelay         = time.Second     // delay before entries from Add are flushed
	MaxFlushDelay      = time.Minute     // how long Add keeps accepting entries while disk writes fail
	CheckpointEvery    = 5 * time.Minute // interval between checkpoints; none is signed without new entries
	defaultSegmentSize = 16 << 20        // bytes
	maxEntries         = 1 << 15         // entries per segment; Open reads the last one, at about 10 µs per entry
	maxRecordIDs       = 1 << 18         // distinct records per segment, about 20 MB of memory
	maxTemplates       = 1 << 14         // distinct entry templates per segment; invalid requests can create many
	maxUnflushedBytes  = 64 << 20        // buffered bytes above which new entries are rejected
)

// Config configures a log's location, signer and retention.
type Config struct {
	Dir         string           // created if missing; its parent must exist
	Signer      note.Signer      // signs checkpoints as the node
	Now         func() time.Time // nil means time.Now
	SegmentSize int64            // bytes after which a new segment starts; 0 means 16 MiB
	MaxBytes    int64            // size limit in bytes, above which the oldest entries are deleted; 0 means unlimited
	Logger      *slog.Logger     // reports a corrupt log; nil means slog.Default

	Node       crm.NodeID
	Sign       func(text string) ([]byte, error) // signs excerpts and backups; see auth.NodeCert.SignStatement
	KeepUnsent bool                              // MaxBytes deletes only entries that a master has; see Log.Sent
	KeepSent   time.Duration                     // see Log.ResendableFrom
}

// A Log is the audit log of a running node. It must be the only writer to its directory.
type Log struct {
	cfg       Config
	searcher  *Searcher
	sent      atomic.Int64
	sentMarks atomic.Pointer[[]sentMark]

	mu             sync.Mutex // held only for microseconds; lock order is flushMu, then mu
	tree           tree
	activityEnd    int64 // see HasActivity
	packer         *packer
	segmentStart   int64     // number of the first entry of the active segment
	batch          []byte    // entries encoded since the last flush; empty if none
	unflushedBytes int       // size of the entries that are not durable yet
	unflushedSince time.Time // arrival time of the oldest unflushed entry; zero if none
	timer          *time.Timer
	stats          Stats
	closed         bool

	flushMu          sync.Mutex    // held during disk I/O
	files            []*appendFile // the last is the active segment; earlier ones still have data to sync
	segmentAdded     bool          // a segment was added since the last retention check
	segmentCorrupt   bool          // the active segment must get no further batches
	durableHead      Head
	latestCheckpoint Checkpoint
	checkpoints      appendFile
}

// Stats holds statistics since the log was opened.
type Stats struct {
	Entries, Bytes  int64         // written to disk
	Failures        int64         // failed disk writes
	FlushLag        time.Duration // age of the oldest unflushed entry
	SignedEntries   int64         // number of entries that the last checkpoint covers
	SignedAt        time.Time     // time of that checkpoint, or of Open if later
	QuarantinedLogs int           // quarantined logs still on disk, including those from earlier runs
}

// Open opens the log in cfg.Dir. It truncates any incomplete write left by a crash and logs an entry about
// it. A log with corrupt or missing entries is quarantined, and a new log starts with an entry that
// records this, so that users can keep working during the investigation.
func Open(cfg Config) (*Log, error) {
	if cfg.Now == nil {
		cfg.Now = time.Now
	}
	if cfg.SegmentSize == 0 {
		cfg.SegmentSize = defaultSegmentSize
	}
	l, truncated, err := open(cfg)
	if err != nil {
		movedTo, quarantineErr := quarantine(cfg.Dir)
		if quarantineErr != nil {
			return nil, errors.Join(err, quarantineErr)
		}
		logger := cmp.Or(cfg.Logger, slog.Default())
		logger.Error("audit log is corrupt; quarantined it and started a new one: see docs/administration/audit.md",
			"path", movedTo, "error", err)
		if l, truncated, err = open(cfg); err != nil {
			return nil, err
		}
	}
	quarantined := quarantinedLogs(cfg.Dir)
	l.stats.QuarantinedLogs = len(quarantined)
	var startupEntry Entry
	switch {
	case truncated > 0:
		startupEntry = Entry{Action: "audit.cut", Reason: fmt.Sprintf("the node stopped during a write: truncated %d incomplete bytes", truncated)}
	case l.tree.size == 0 && len(quarantined) > 0:
		startupEntry = quarantineEntry(quarantined[len(quarantined)-1])
	default:
		return l, nil
	}
	startupEntry.Time = cfg.Now()
	return l, l.Add(startupEntry) // use Add so that a full disk does not prevent startup
}

func open(cfg Config) (l *Log, truncated int, err error) {
	err = os.Mkdir(cfg.Dir, 0o700)
	if err == nil {
		err = atomicfile.SyncDir(filepath.Dir(cfg.Dir))
	}
	if err != nil && !errors.Is(err, fs.ErrExist) {
		return nil, 0, fmt.Errorf("open audit log: %w", err)
	}
	l = &Log{cfg: cfg, segmentAdded: true, searcher: &Searcher{Dir: cfg.Dir, Node: cfg.Node}}
	truncated, err = l.resume()
	l.activityEnd = l.tree.size
	l.sent.Store(min(readNumber(cfg.Dir, sentFile, 0), l.tree.size))
	l.sentMarks.Store(new(readSentMarks(cfg.Dir)))
	return l, truncated, err
}

// resume positions the log after the last complete batch and returns the number of bytes that it
// truncated. It changes no file until it has checked that the log is intact.
func (l *Log) resume() (truncated int, err error) {
	segmentStarts, err := listSegments(l.cfg.Dir)
	if err != nil {
		return 0, err
	}
	var emptySegments []string
	for ; len(segmentStarts) > 0 && l.files == nil; segmentStarts = segmentStarts[:len(segmentStarts)-1] {
		l.segmentStart = segmentStarts[len(segmentStarts)-1]
		path := filepath.Join(l.cfg.Dir, segmentName(l.segmentStart))
		s, remaining, err := replay(path)
		if err != nil {
			return 0, err
		}
		if s == nil {
			emptySegments = append(emptySegments, path)
			continue
		}
		l.tree, l.packer, truncated = s.tree, s.toPacker(), remaining
		l.files = []*appendFile{{path: path, size: s.bytesRead, dirSynced: true}}
	}
	if l.files == nil {
		l.startSegment()
	}
	l.durableHead = l.tree.head()
	err = l.resumeCheckpoints()
	for _, path := range emptySegments {
		if err == nil {
			err = os.Remove(path)
		}
	}
	if err == nil && truncated > 0 {
		err = os.Truncate(l.files[0].path, l.files[0].size)
	}
	return truncated, err
}

func (l *Log) resumeCheckpoints() error {
	path := filepath.Join(l.cfg.Dir, checkpointsFile)
	last, size, err := lastCheckpoint(l.cfg.Dir)
	if err != nil {
		return corruptError(path, err.Error())
	}
	if last.Size > l.durableHead.Size || last.Size == l.durableHead.Size && last.Size > 0 && last.Root != l.durableHead.Root {
		return corruptError(l.cfg.Dir, fmt.Sprintf("the %d entries in the log do not match the %d that the node signed", l.durableHead.Size, last.Size))
	}
	l.latestCheckpoint, l.checkpoints = last, appendFile{path: path, size: size, dirSynced: size > 0}
	l.stats.SignedEntries, l.stats.SignedAt = last.Size, l.cfg.Now()
	return nil
}

// replay reads a segment up to its last complete batch and returns the number of bytes after that, which
// belong to an incomplete write. It returns a nil segment if the header was never completely written.
func replay(path string) (s *segmentReader, remaining int, err error) {
	if s, err = openSegment(path); isTorn(err) {
		return nil, 0, nil
	}
	var e Entry
	for err == nil {
		validSize := s.bytesRead
		remaining = len(s.unreadFile)
		if err = s.readBatch(); isTorn(err) || err == io.EOF {
			s.bytesRead = validSize
			return s, remaining, nil
		}
		for err == nil && len(s.unreadBatch) > 0 {
			var h tlog.Hash
			var number int64
			if h, number, err = s.readAndHashEntry(&e); err == nil && number != s.nextNumber-1 {
				err = errMalformedEntry
			}
			s.tree.add(h, nil)
		}
	}
	return nil, 0, corruptError(path, err.Error())
}

// startSegment makes a new, empty segment the active one.
func (l *Log) startSegment() {
	l.segmentStart, l.packer = l.tree.size, newPacker()
	path := filepath.Join(l.cfg.Dir, segmentName(l.segmentStart))
	l.files = append(l.files, &appendFile{path: path, pending: segmentHeader(&l.tree)})
}

// Add appends e, which becomes durable within a second. It fails with CodeUnavailable once disk writes
// have failed for a minute.
func (l *Log) Add(e Entry) error {
	if _, err := l.append(&e); err != nil {
		return err
	}
	l.scheduleFlush()
	return nil
}

// Write appends e and makes it durable before returning. If it fails, with CodeUnavailable, e may still
// reach the log, and the caller must not perform the action that e describes.
func (l *Log) Write(e Entry) error {
	n, err := l.append(&e)
	if err != nil {
		return err
	}
	return l.flushUpTo(n)
}

// Flush makes all entries durable. It does no I/O if they are.
func (l *Log) Flush() error { return l.flushUpTo(l.Size()) }

// Size returns the number of entries, including those that are not durable yet.
func (l *Log) Size() int64 {
	l.mu.Lock()
	defer l.mu.Unlock()
	return l.tree.size
}

func (l *Log) flushUpTo(n int64) error {
	l.flushMu.Lock()
	defer l.flushMu.Unlock()
	if l.durableHead.Size >= n {
		return nil // a concurrent flush already wrote it
	}
	err := l.flush()
	l.scheduleFlush() // to sign a checkpoint and retry a failed write
	return err
}

// append buffers e and returns the new size of the log.
func (l *Log) append(e *Entry) (int64, error) {
	for _, s := range e.texts() {
		*s = (*s)[:min(len(*s), maxEntryText)]
	}
	for ; len(e.Records) > maxEntryRecords; e.Records = e.Records[maxEntryRecords:] {
		part := *e
		part.Records = e.Records[:maxEntryRecords]
		if _, err := l.appendOne(&part); err != nil {
			return 0, err
		}
	}
	return l.appendOne(e)
}

// linePool holds buffers for lines. That of a list names hundreds of records.
var linePool = sync.Pool{New: func() any { return new([]byte) }}

func (l *Log) appendOne(e *Entry) (int64, error) {
	line := linePool.Get().(*[]byte)
	*line = e.AppendLine(append((*line)[:0], 0))
	h := leafHash(*line)
	linePool.Put(line)
	l.mu.Lock()
	defer l.mu.Unlock()
	now := time.Now() // monotonic, unlike cfg.Now, which may jump
	switch {
	case l.closed:
		return 0, unavailableError(errors.New("the node is stopping"))
	case l.unflushedBytes > maxUnflushedBytes || !l.unflushedSince.IsZero() && now.Sub(l.unflushedSince) > MaxFlushDelay:
		return 0, unavailableError(errors.New("disk writes have been failing for too long"))
	case l.unflushedSince.IsZero():
		l.unflushedSince = now
	}
	if len(l.batch) == 0 {
		l.batch = append(l.batch, make([]byte, batchHeaderSize)...)
	}
	before := len(l.batch)
	l.batch = l.packer.append(l.batch, e, fingerprintOf(h, l.tree.size))
	l.unflushedBytes += len(l.batch) - before
	l.tree.add(h, nil)
	if e.Kind != "" || len(e.Records) > 0 {
		l.activityEnd = l.tree.size
	}
	return l.tree.size, nil
}

// scheduleFlush starts the timer that flushes and signs pending entries.
func (l *Log) scheduleFlush() {
	l.mu.Lock()
	defer l.mu.Unlock()
	if l.timer == nil && !l.closed {
		l.timer = time.AfterFunc(FlushDelay, l.tick)
	}
}

// tick flushes and signs the log, and reschedules itself until nothing is pending.
func (l *Log) tick() {
	l.flushMu.Lock()
	defer l.flushMu.Unlock()
	l.mu.Lock()
	l.timer = nil
	l.mu.Unlock()
	if l.flush() == nil && l.expire() == nil && l.checkpointIfDue(false) == nil && l.durableHead.Size == l.latestCheckpoint.Size {
		return
	}
	l.scheduleFlush()
}

// flush writes all buffered entries to disk. The caller must hold l.flushMu.
func (l *Log) flush() error {
	head, at := l.finishBatch()
	written, err := l.sync()
	l.mu.Lock()
	defer l.mu.Unlock()
	l.stats.Bytes += written
	if err != nil {
		l.stats.Failures++
		return unavailableError(err)
	}
	l.stats.Entries += head.Size - l.durableHead.Size
	l.durableHead = head
	l.unflushedBytes, l.unflushedSince = len(l.batch), at
	if l.unflushedBytes == 0 {
		l.unflushedSince = time.Time{}
	}
	return nil
}

// finishBatch closes the current batch and starts a new segment if needed. It returns the tree head that
// will be durable after the next sync, and the current time.
func (l *Log) finishBatch() (Head, time.Time) {
	l.mu.Lock()
	defer l.mu.Unlock()
	f := l.files[len(l.files)-1]
	if len(l.batch) > 0 {
		f.pending = append(f.pending, fillBatchHeader(l.batch)...)
		l.batch = l.batch[:0]
	}
	full := f.size+int64(len(f.pending)) > l.cfg.SegmentSize || l.tree.size-l.segmentStart > maxEntries ||
		len(l.packer.idIndexes) > maxRecordIDs || len(l.packer.templateIndexes) > maxTemplates
	if full || l.segmentCorrupt {
		l.segmentCorrupt, l.segmentAdded = false, true
		l.startSegment()
	}
	return l.tree.head(), time.Now()
}

// endSegment starts a new segment if the one that starts at first is still active, and has entries.
func (l *Log) endSegment(first int64) error {
	l.flushMu.Lock()
	defer l.flushMu.Unlock()
	l.segmentCorrupt = l.Size() > first && l.segmentStart == first
	return l.flush()
}

// sync writes the pending data of all segment files and closes the finished ones.
func (l *Log) sync() (written int64, err error) {
	for {
		n, err := l.files[0].sync()
		written += n
		if err != nil || len(l.files) == 1 {
			return written, err
		}
		if err := l.files[0].close(); err != nil {
			return written, err
		}
		l.files = l.files[1:]
	}
}

// checkpointIfDue signs the durable tree head if a checkpoint is due or the log is closing. The caller
// must hold l.flushMu.
func (l *Log) checkpointIfDue(closing bool) error {
	now := l.cfg.Now()
	if age := now.Sub(l.latestCheckpoint.Time); l.durableHead.Size == l.latestCheckpoint.Size || !closing && age >= 0 && age < CheckpointEvery {
		return nil
	}
	text, err := signCheckpoint(l.durableHead, now, l.cfg.Signer)
	if err == nil {
		l.checkpoints.pending = append(append(l.checkpoints.pending[:0], text...), '\n')
		_, err = l.checkpoints.sync()
	}
	l.mu.Lock()
	defer l.mu.Unlock()
	if err != nil {
		l.stats.Failures++
		return fmt.Errorf("sign audit log: %w", err)
	}
	l.latestCheckpoint = Checkpoint{Head: l.durableHead, Time: now}
	l.stats.SignedEntries, l.stats.SignedAt = l.durableHead.Size, now
	return nil
}

// Head returns the tree head of the durable entries.
func (l *Log) Head() Head {
	l.mu.Lock()
	defer l.mu.Unlock()
	return l.durableHead
}

// Stats returns the log's current statistics.
func (l *Log) Stats() Stats {
	l.mu.Lock()
	defer l.mu.Unlock()
	s := l.stats
	if !l.unflushedSince.IsZero() {
		s.FlushLag = time.Since(l.unflushedSince)
	}
	return s
}

// Close flushes pending entries, signs a final checkpoint and closes the log.
func (l *Log) Close() error {
	l.mu.Lock()
	l.closed = true
	if l.timer != nil {
		l.timer.Stop()
	}
	l.mu.Unlock()
	l.flushMu.Lock() // also waits for a running tick
	defer l.flushMu.Unlock()
	err := l.flush()
	if err == nil {
		err = l.checkpointIfDue(true)
	}
	for _, f := range append(l.files, &l.checkpoints) {
		err = errors.Join(err, f.close())
	}
	return err
}
