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
	"time"

	"golang.org/x/mod/sumdb/note"
	"golang.org/x/mod/sumdb/tlog"

	"github.com/tradepost-crm/tradepost/internal/atomicfile"
)

// Limits of a log.
const (
	Late            = time.Second     // after which an entry of Add is on the disk
	MaxLate         = time.Minute     // for which Add takes entries while the disk does not
	CheckpointEvery = 5 * time.Minute // in which there were entries
	defaultSegment  = 16 << 20        // bytes
	maxNamed        = 1 << 18         // records that one segment tells apart, about 10 MB of memory
	maxKinds        = 1 << 14         // of entries, which whoever asks for nonsense can make many of
	maxWaiting      = 64 << 20        // bytes that are not on the disk
)

// Config says where a log is and who vouches for it.
type Config struct {
	Dir         string           // made if it is missing, but not those above it
	Signer      note.Signer      // of the checkpoints: the node
	Now         func() time.Time // nil: the clock
	SegmentSize int64            // bytes after which a new file is begun; 0: 16 MiB
	Keep        int64            // bytes of entries, behind which the oldest are taken away; 0: all are kept
	Logger      *slog.Logger     // is told of a log that is damaged; nil: the default
}

// A Log is the log of a running node. It is the only one that writes to its directory.
type Log struct {
	cfg Config

	mu      sync.Mutex // held for microseconds; taken after flushing
	tree    tree
	packer  *packer
	batch   []byte    // of the entries since the last flush; empty: there are none
	waiting int       // bytes that are not on the disk
	since   time.Time // when the first of them came; zero: there are none
	ticking *time.Timer
	stats   Stats
	closed  bool

	flushing sync.Mutex // held while the disk works
	files    []*file    // the last one is written to, those before it wait for the disk
	grown    bool       // by a segment, since the oldest were looked at
	durable  Head
	signed   Checkpoint
	notes    file
}

// Stats counts since the log was opened.
type Stats struct {
	Entries, Bytes int64         // that are on the disk
	Failures       int64         // writes that the disk did not take
	Late           time.Duration // how long the oldest entry has been waiting for the disk
	Signed         int64         // size of the log at its last checkpoint
	SignedAt       time.Time     // of that checkpoint, or of Open if that is later
	Damaged        int           // logs that were put aside, by this start or one before, and are still there
}

// Open opens the log in cfg.Dir. What a crash has left unfinished is cut off, which
// becomes an entry. A log of which entries are damaged or gone is put aside, and a new one
// begins with an entry that says so: people have to work while somebody looks into it.
func Open(cfg Config) (*Log, error) {
	if cfg.Now == nil {
		cfg.Now = time.Now
	}
	if cfg.SegmentSize == 0 {
		cfg.SegmentSize = defaultSegment
	}
	l, cut, err := open(cfg)
	if err != nil {
		aside, failed := putAside(cfg.Dir)
		if failed != nil {
			return nil, errors.Join(err, failed)
		}
		cmp.Or(cfg.Logger, slog.Default()).Error("the witness is damaged; it was put aside, and a new one begins: see docs/audit.md", "kept", aside, "error", err)
		if l, cut, err = open(cfg); err != nil {
			return nil, err
		}
	}
	damaged := asides(cfg.Dir)
	l.stats.Damaged = len(damaged)
	var note Entry
	switch {
	case cut > 0:
		note = Entry{Action: "audit.cut", Reason: fmt.Sprintf("the node ended while it wrote: %d bytes were not finished", cut)}
	case l.tree.size == 0 && len(damaged) > 0:
		note = follows(damaged[len(damaged)-1])
	default:
		return l, nil
	}
	note.Time = cfg.Now()
	return l, l.Add(note) // a full disk must not keep the node from starting
}

func open(cfg Config) (l *Log, cut int, err error) {
	err = os.Mkdir(cfg.Dir, 0o700)
	if err == nil {
		err = atomicfile.SyncDir(filepath.Dir(cfg.Dir))
	}
	if err != nil && !errors.Is(err, fs.ErrExist) {
		return nil, 0, fmt.Errorf("open audit log: %w", err)
	}
	l = &Log{cfg: cfg, grown: true}
	cut, err = l.resume()
	return l, cut, err
}

// resume goes on behind the last whole batch, and says how many bytes were behind it. It
// changes no file before it knows that the log is whole.
func (l *Log) resume() (cut int, err error) {
	firsts, err := segmentsOf(l.cfg.Dir)
	if err != nil {
		return 0, err
	}
	var empty []string
	for ; len(firsts) > 0 && l.files == nil; firsts = firsts[:len(firsts)-1] {
		path := filepath.Join(l.cfg.Dir, segmentName(firsts[len(firsts)-1]))
		s, left, err := replay(path)
		if err != nil {
			return 0, err
		}
		if s == nil {
			empty = append(empty, path)
			continue
		}
		l.tree, l.packer, cut = s.tree, s.remember(), left
		l.files = []*file{{path: path, size: s.size, named: true}}
	}
	if l.files == nil {
		l.files, l.packer = []*file{l.begin()}, newPacker()
	}
	l.durable = l.tree.head()
	err = l.resumeCheckpoints()
	for _, path := range empty {
		if err == nil {
			err = os.Remove(path)
		}
	}
	if err == nil && cut > 0 {
		err = os.Truncate(l.files[0].path, l.files[0].size)
	}
	return cut, err
}

func (l *Log) resumeCheckpoints() error {
	path := filepath.Join(l.cfg.Dir, checkpointsFile)
	last, size, err := lastSigned(l.cfg.Dir)
	if err != nil {
		return damaged(path, err.Error())
	}
	if last.Size > l.durable.Size || last.Size == l.durable.Size && last.Size > 0 && last.Root != l.durable.Root {
		return damaged(l.cfg.Dir, fmt.Sprintf("the %d entries in the log are not the %d that the node has signed", l.durable.Size, last.Size))
	}
	l.signed, l.notes = last, file{path: path, size: size, named: size > 0}
	l.stats.Signed, l.stats.SignedAt = last.Size, l.cfg.Now()
	return nil
}

// replay reads a segment up to where a crash has left it, and says how many bytes
// are behind that. A segment that was not even begun is nil.
func replay(path string) (s *segment, left int, err error) {
	torn := func(err error) bool {
		broken, ok := errors.AsType[*batchError](err)
		return ok && broken.torn
	}
	if s, err = openSegment(path); torn(err) {
		return nil, 0, nil
	}
	var e Entry
	for err == nil {
		whole := s.size
		left = len(s.rest)
		if err = s.batch(); torn(err) || err == io.EOF {
			s.size = whole
			return s, left, nil
		}
		for err == nil && len(s.bytes) > 0 {
			var h tlog.Hash
			var number int64
			if h, number, err = s.entry(&e); err == nil && number != s.at-1 {
				err = errPacked
			}
			s.tree.add(h, nil)
		}
	}
	return nil, 0, damaged(path, err.Error())
}

func (l *Log) begin() *file {
	return &file{path: filepath.Join(l.cfg.Dir, segmentName(l.tree.size)), rest: beginSegment(&l.tree)}
}

// Add puts e on record within a second. It fails, with CodeUnavailable, when the
// disk has taken nothing for a minute.
func (l *Log) Add(e Entry) error {
	if _, err := l.append(&e); err != nil {
		return err
	}
	l.later()
	return nil
}

// Write puts e on record before it returns. If it fails, with CodeUnavailable, e
// may still come into the log, and what e tells of must not be done.
func (l *Log) Write(e Entry) error {
	n, err := l.append(&e)
	if err != nil {
		return err
	}
	l.flushing.Lock()
	defer l.flushing.Unlock()
	if l.durable.Size >= n {
		return nil // somebody else's flush took it along
	}
	err = l.flush()
	l.later() // for the checkpoint, and for what the disk did not take
	return err
}

// append returns the size of the log with e.
func (l *Log) append(e *Entry) (int64, error) {
	var room [1 << 10]byte
	h := leafHash(e.AppendLine(append(room[:0], 0)))
	l.mu.Lock()
	defer l.mu.Unlock()
	now := time.Now() // which measures a time well also while cfg.Now is set anew
	switch {
	case l.closed:
		return 0, unavailable(errors.New("the node is stopping"))
	case l.waiting > maxWaiting || !l.since.IsZero() && now.Sub(l.since) > MaxLate:
		return 0, unavailable(errors.New("the disk has taken nothing for too long"))
	case l.since.IsZero():
		l.since = now
	}
	if len(l.batch) == 0 {
		l.batch = append(l.batch, make([]byte, batchHeader)...)
	}
	before := len(l.batch)
	l.batch = l.packer.append(l.batch, e, printOf(h, l.tree.size))
	l.waiting += len(l.batch) - before
	l.tree.add(h, nil)
	return l.tree.size, nil
}

// later has what waits written and signed in a while.
func (l *Log) later() {
	l.mu.Lock()
	defer l.mu.Unlock()
	if l.ticking == nil && !l.closed {
		l.ticking = time.AfterFunc(Late, l.tick)
	}
}

// tick comes again until all is written and signed.
func (l *Log) tick() {
	l.flushing.Lock()
	defer l.flushing.Unlock()
	l.mu.Lock()
	l.ticking = nil
	l.mu.Unlock()
	if l.flush() == nil && l.expire() == nil && l.checkpoint(false) == nil && l.durable.Size == l.signed.Size {
		return
	}
	l.later()
}

// flush writes all entries so far to the disk. The caller holds l.flushing.
func (l *Log) flush() error {
	head, at := l.seal()
	written, err := l.sync()
	l.mu.Lock()
	defer l.mu.Unlock()
	l.stats.Bytes += written
	if err != nil {
		l.stats.Failures++
		return unavailable(err)
	}
	l.stats.Entries += head.Size - l.durable.Size
	l.durable = head
	l.waiting, l.since = len(l.batch), at
	if l.waiting == 0 {
		l.since = time.Time{}
	}
	return nil
}

// seal ends the batch, and perhaps the segment. It returns the head that the disk
// will have, and the time.
func (l *Log) seal() (Head, time.Time) {
	l.mu.Lock()
	defer l.mu.Unlock()
	f := l.files[len(l.files)-1]
	if len(l.batch) > 0 {
		f.rest = append(f.rest, closeBatch(l.batch)...)
		l.batch = l.batch[:0]
	}
	if f.size+int64(len(f.rest)) > l.cfg.SegmentSize || len(l.packer.ids) > maxNamed || len(l.packer.kinds) > maxKinds {
		l.files, l.packer, l.grown = append(l.files, l.begin()), newPacker(), true
	}
	return l.tree.head(), time.Now()
}

// sync writes what waits in the files, and closes those that have come to their end.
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

// checkpoint signs the head on the disk, if the last one is long ago or if the log
// ends. The caller holds l.flushing.
func (l *Log) checkpoint(last bool) error {
	now := l.cfg.Now()
	if age := now.Sub(l.signed.Time); l.durable.Size == l.signed.Size || !last && age >= 0 && age < CheckpointEvery {
		return nil
	}
	text, err := sign(l.durable, now, l.cfg.Signer)
	if err == nil {
		l.notes.rest = append(append(l.notes.rest[:0], text...), '\n')
		_, err = l.notes.sync()
	}
	l.mu.Lock()
	defer l.mu.Unlock()
	if err != nil {
		l.stats.Failures++
		return fmt.Errorf("sign audit log: %w", err)
	}
	l.signed = Checkpoint{Head: l.durable, Time: now}
	l.stats.Signed, l.stats.SignedAt = l.durable.Size, now
	return nil
}

// Head returns the head of what is on the disk.
func (l *Log) Head() Head {
	l.mu.Lock()
	defer l.mu.Unlock()
	return l.durable
}

// Stats returns how the log does.
func (l *Log) Stats() Stats {
	l.mu.Lock()
	defer l.mu.Unlock()
	s := l.stats
	if !l.since.IsZero() {
		s.Late = time.Since(l.since)
	}
	return s
}

// Close writes what waits, signs it, and ends the log.
func (l *Log) Close() error {
	l.mu.Lock()
	l.closed = true
	if l.ticking != nil {
		l.ticking.Stop()
	}
	l.mu.Unlock()
	l.flushing.Lock() // also waits for a tick that has begun
	defer l.flushing.Unlock()
	err := l.flush()
	if err == nil {
		err = l.checkpoint(true)
	}
	for _, f := range append(l.files, &l.notes) {
		err = errors.Join(err, f.close())
	}
	return err
}
