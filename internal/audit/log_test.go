package audit

import (
	"bytes"
	"errors"
	"fmt"
	"log/slog"
	"math/rand/v2"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/google/go-cmp/cmp"
	"golang.org/x/mod/sumdb/note"
	"golang.org/x/mod/sumdb/tlog"

	"github.com/tradepost-crm/tradepost/crm"
)

var start = time.Date(2026, 3, 2, 8, 0, 0, 0, time.UTC)

// newKey generates a node's signing key.
func newKey(tb testing.TB) (note.Signer, note.Verifiers) {
	tb.Helper()
	private, public, err := note.GenerateKey(nil, "node-4.example")
	must(tb, err)
	signer, err := note.NewSigner(private)
	must(tb, err)
	verifier, err := note.NewVerifier(public)
	must(tb, err)
	return signer, note.VerifierList(verifier)
}

func must(tb testing.TB, err error) {
	tb.Helper()
	if err != nil {
		tb.Fatal(err)
	}
}

func mustOpen(tb testing.TB, cfg Config) *Log {
	tb.Helper()
	l, err := Open(cfg)
	must(tb, err)
	tb.Cleanup(func() { l.Close() })
	return l
}

// recordID returns a deterministic ID for n.
func recordID(n uint64) crm.RecordID {
	r := rand.NewChaCha8([32]byte{byte(n), byte(n >> 8), byte(n >> 16)})
	return crm.NewRecordID(start.Add(-time.Duration(n)*time.Minute), r)
}

// record returns a deterministic record for n. Each page of 50 is of one entity.
func record(n uint64) Record { return Record{[]string{"account", "contact"}[n/50%2], recordID(n)} }

// typicalEntry generates the n-th entry of a typical day in a branch with 5,000 customers, where users
// open records and view the same few lists repeatedly.
func typicalEntry(r *rand.Rand, n int) Entry {
	e := Entry{Time: start.Add(time.Duration(n) * 700 * time.Millisecond), Actor: fmt.Sprintf("user%d@example.com", r.IntN(25)),
		Request: fmt.Sprintf("a1b2c3d4-%d", n), Entity: []string{"account", "contact", "opportunity", "case"}[r.IntN(4)]}
	customer := uint64(r.ExpFloat64() * 800)
	switch p := r.IntN(100); {
	case p < 62:
		e.Action, e.Route, e.Records = "point", "GET /api/v1/{entity}/{id}", []Record{record(customer)}
	case p < 82:
		e.Action, e.Route = "list", "GET /api/v1/{entity}"
		page := uint64(r.ExpFloat64() * 4)
		for i := range uint64(50) {
			e.Records = append(e.Records, record(page*50+i))
		}
	case p < 90:
		e.Action, e.Route, e.Entity = "search", "GET /api/v1/search", ""
		for range r.IntN(10) {
			e.Records = append(e.Records, record(customer+uint64(r.IntN(40))))
		}
	case p < 98:
		e.Action, e.Route, e.Records = e.Entity+".patch", "PATCH /api/v1/{entity}/{id}", []Record{record(customer)}
	case p < 99:
		e.Action, e.Route, e.Rows = "report", "GET /api/v1/reports", 12
	default:
		e.Action, e.Route, e.Outcome, e.Records = "point", "GET /api/v1/{entity}/{id}", "forbidden", []Record{record(customer)}
	}
	return e
}

func typicalEntries(seed uint64, n int) (out []Entry) {
	r := rand.New(rand.NewPCG(seed, 1))
	for i := range n {
		out = append(out, typicalEntry(r, i))
	}
	return out
}

// readAll returns the entries that match q.
func readAll(tb testing.TB, dir string, q Query) (out []Entry) {
	tb.Helper()
	previousNumber := int64(-1)
	for f, err := range Read(dir, q) {
		must(tb, err)
		if f.Number <= previousNumber {
			tb.Fatalf("entry %d comes after entry %d", f.Number, previousNumber)
		}
		previousNumber = f.Number
		e := f.Entry
		e.Records = slices.Clone(e.Records)
		out = append(out, e)
	}
	return out
}

// TestLog_KeepsEntries checks that the log keeps all entries across many small segments and restarts, and
// that its tree head matches the RFC 9162 root computed by tlog.
func TestLog_KeepsEntries(t *testing.T) {
	signer, verifiers := newKey(t)
	cfg := Config{Dir: t.TempDir(), Signer: signer, SegmentSize: 4 << 10}
	want := typicalEntries(1, 2000)
	for chunk := range slices.Chunk(want, 333) {
		l := mustOpen(t, cfg)
		for i, e := range chunk {
			if i%50 == 0 {
				must(t, l.Write(e))
			} else {
				must(t, l.Add(e))
			}
		}
		must(t, l.Close())
	}
	if diff := cmp.Diff(want, readAll(t, cfg.Dir, Query{}), cmp.Transformer("line", func(e Entry) string { return string(e.AppendLine(nil)) })); diff != "" {
		t.Error(diff)
	}
	var stored []tlog.Hash
	reader := tlog.HashReaderFunc(func(indexes []int64) (out []tlog.Hash, err error) {
		for _, i := range indexes {
			out = append(out, stored[i])
		}
		return out, nil
	})
	for i, e := range want {
		hashes, err := tlog.StoredHashes(int64(i), e.AppendLine(nil), reader)
		must(t, err)
		stored = append(stored, hashes...)
	}
	root, err := tlog.TreeHash(int64(len(want)), reader)
	must(t, err)
	v, err := Verify(cfg.Dir, VerifyOptions{Signers: verifiers, Heads: []Head{{int64(len(want)), root}}})
	must(t, err)
	if v.Finding != nil || v.Head != (Head{int64(len(want)), root}) || v.Checkpoints != 8 {
		t.Errorf("got %+v", v)
	}
}

// TestLog_Bytes enforces the budget of 40 bytes per entry.
func TestLog_Bytes(t *testing.T) {
	signer, _ := newKey(t)
	dir := t.TempDir()
	l := mustOpen(t, Config{Dir: dir, Signer: signer})
	const n = 50_000
	r := rand.New(rand.NewPCG(7, 1))
	for i := range n {
		must(t, l.Add(typicalEntry(r, i)))
	}
	must(t, l.Close())
	var bytes int64
	files, err := os.ReadDir(dir)
	must(t, err)
	for _, f := range files {
		info, err := f.Info()
		must(t, err)
		bytes += info.Size()
	}
	bytesPerEntry := float64(bytes) / n
	t.Logf("%.1f bytes per entry", bytesPerEntry)
	if bytesPerEntry > 40 {
		t.Errorf("an entry takes %.1f bytes, want at most 40", bytesPerEntry)
	}
}

// Open reads the last segment, so its length decides how long a node takes to start.
func TestLog_LimitsEntriesPerSegment(t *testing.T) {
	signer, _ := newKey(t)
	dir := t.TempDir()
	const perRun = 20_000
	for range 4 {
		l := mustOpen(t, Config{Dir: dir, Signer: signer})
		for range perRun {
			must(t, l.Add(Entry{Time: start, Actor: "ana@example.com", Action: "list"}))
		}
		must(t, l.Close())
		starts, err := listSegments(dir)
		must(t, err)
		if got := l.Size() - starts[len(starts)-1]; got > 32_768 {
			t.Fatalf("the last segment has %d of %d entries", got, l.Size())
		}
	}
}

func TestLog_ManyWriters(t *testing.T) {
	signer, verifiers := newKey(t)
	cfg := Config{Dir: t.TempDir(), Signer: signer, SegmentSize: 8 << 10}
	l := mustOpen(t, cfg)
	var writers sync.WaitGroup
	for w := range 8 {
		writers.Go(func() {
			for i, e := range typicalEntries(uint64(w), 100) {
				e.Actor = fmt.Sprint(w)
				add := l.Write
				if i%3 == 0 {
					add = l.Add
				}
				if err := add(e); err != nil {
					t.Error(err)
				}
			}
		})
	}
	writers.Wait()
	must(t, l.Close())
	for w := range 8 {
		got := readAll(t, cfg.Dir, Query{Actor: fmt.Sprint(w)})
		if len(got) != 100 || !slices.IsSortedFunc(got, func(a, b Entry) int { return a.Time.Compare(b.Time) }) {
			t.Errorf("writer %d: got %d entries, want 100 in order", w, len(got))
		}
	}
	if v, err := Verify(cfg.Dir, VerifyOptions{Signers: verifiers}); err != nil || v.Finding != nil || v.Size != 800 {
		t.Errorf("got %+v, %v", v, err)
	}
}

// copyDir copies dir to simulate the disk state after a crash.
func copyDir(tb testing.TB, dir string) string {
	tb.Helper()
	to := tb.TempDir()
	must(tb, os.CopyFS(to, os.DirFS(dir)))
	return to
}

// TestLog_Crash simulates a crash at various points during a write. Acknowledged entries must survive,
// truncation must be logged, and the log must accept new entries.
func TestLog_Crash(t *testing.T) {
	signer, verifiers := newKey(t)
	cfg := Config{Dir: t.TempDir(), Signer: signer, SegmentSize: 1 << 10}
	l := mustOpen(t, cfg)
	entries := typicalEntries(3, 40)
	var before map[string]int64 // segment sizes before the current write, by file name
	for i, e := range entries {
		must(t, l.Write(e))
		after := segmentSizes(t, cfg.Dir)
		for name, end := range after {
			for size := before[name]; size < end; size += 1 + (end-before[name])/5 {
				crashed := cfg
				crashed.Dir = copyDir(t, cfg.Dir)
				must(t, os.Truncate(filepath.Join(crashed.Dir, name), size))
				must(t, os.RemoveAll(filepath.Join(crashed.Dir, checkpointsFile))) // only durable entries are signed
				for otherSegment := range after {                                  // a segment is created only after the previous one is durable
					if otherSegment > name && before[otherSegment] == 0 {
						must(t, os.Remove(filepath.Join(crashed.Dir, otherSegment)))
					}
				}
				reopened, err := Open(crashed)
				if err != nil {
					t.Fatalf("after %d entries, %s cut to %d bytes: %v", i, name, size, err)
				}
				must(t, reopened.Write(Entry{Time: start, Action: "after"}))
				must(t, reopened.Close())
				got := readAll(t, crashed.Dir, Query{})
				survivors := len(got) - 1
				if truncations := readAll(t, crashed.Dir, Query{Action: "audit.cut"}); len(truncations) > 0 {
					survivors--
				}
				if survivors < i || survivors > i+1 || got[len(got)-1].Action != "after" {
					t.Fatalf("after %d entries, %s cut to %d bytes: %d entries survived", i, name, size, survivors)
				}
				if v, err := Verify(crashed.Dir, VerifyOptions{Signers: verifiers}); err != nil || v.Finding != nil {
					t.Fatalf("after %d entries, %s cut to %d bytes: %+v, %v", i, name, size, v.Finding, err)
				}
			}
		}
		before = after
	}
}

func segmentSizes(tb testing.TB, dir string) map[string]int64 {
	tb.Helper()
	out := map[string]int64{}
	files, err := os.ReadDir(dir)
	must(tb, err)
	for _, f := range files {
		info, err := f.Info()
		must(tb, err)
		if strings.HasSuffix(f.Name(), segmentSuffix) {
			out[f.Name()] = info.Size()
		}
	}
	return out
}

// TestOpen_QuarantinesCorruptLog checks that the node starts with any kind of corruption. The old log is
// preserved unchanged and the new log records this, even if the first start was interrupted.
func TestOpen_QuarantinesCorruptLog(t *testing.T) {
	signer, verifiers := newKey(t)
	sourceDir := filepath.Join(t.TempDir(), "audit")
	l := mustOpen(t, Config{Dir: sourceDir, Signer: signer})
	for _, e := range typicalEntries(4, 30) {
		must(t, l.Write(e))
	}
	must(t, l.Close())
	original, err := os.ReadFile(filepath.Join(sourceDir, segmentName(0)))
	must(t, err)
	corruptions := map[string][]byte{"Shorter": original[:len(original)-1], "Gone": nil}
	for at := 0; at < len(original); at += 97 {
		flipped := slices.Clone(original)
		flipped[at] ^= 0x10
		corruptions[fmt.Sprintf("Flipped%d", at)] = flipped
	}
	for name, corrupted := range corruptions {
		t.Run(name, func(t *testing.T) {
			var logged bytes.Buffer
			cfg := Config{Dir: filepath.Join(t.TempDir(), "audit"), Signer: signer, Logger: slog.New(slog.NewTextHandler(&logged, nil))}
			must(t, os.CopyFS(cfg.Dir, os.DirFS(sourceDir)))
			must(t, os.WriteFile(filepath.Join(cfg.Dir, segmentName(0)), corrupted, 0o600))
			if name == "Gone" {
				must(t, os.Remove(filepath.Join(cfg.Dir, segmentName(0))))
			}
			l := mustOpen(t, cfg)
			if name == "Shorter" { // simulate a power failure before the new log's first entry
				must(t, os.RemoveAll(cfg.Dir))
				l = mustOpen(t, cfg)
			}
			must(t, l.Write(Entry{Time: start, Action: "after"}))
			if n := l.Stats().QuarantinedLogs; n != 1 || !strings.Contains(logged.String(), "level=ERROR") {
				t.Errorf("got %d quarantined logs and output %q, want 1 and an error", n, logged.String())
			}
			must(t, l.Close())
			got := readAll(t, cfg.Dir, Query{})
			if len(got) != 2 || got[0].Action != "audit.damaged" || !strings.Contains(got[0].Reason, "audit.damaged-1; its last signed tree head is 30:") {
				t.Errorf("the new log has %+v", got)
			}
			if quarantined, err := os.ReadFile(filepath.Join(cfg.Dir+".damaged-1", segmentName(0))); name != "Gone" && !bytes.Equal(quarantined, corrupted) {
				t.Errorf("the quarantined log was modified: %v", err)
			}
			if v, err := Verify(cfg.Dir, VerifyOptions{Signers: verifiers}); err != nil || v.Finding != nil {
				t.Errorf("got %+v, %v", v.Finding, err)
			}
		})
	}
}

// TestLog_DiskFails checks that while the disk fails, Write fails immediately and Add fails after a
// minute. Once the disk recovers, every accepted entry is in the log.
func TestLog_DiskFails(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		signer, verifiers := newKey(t)
		cfg := Config{Dir: t.TempDir(), Signer: signer}
		l := mustOpen(t, cfg)
		must(t, l.Write(Entry{Action: "first"}))
		l.flushMu.Lock()
		must(t, l.files[0].close())
		readOnly, err := os.Open(l.files[0].path)
		must(t, err)
		l.files[0].f = readOnly
		l.flushMu.Unlock()
		if err := l.Write(Entry{Action: "write"}); crm.CodeOf(err) != CodeUnavailable {
			t.Errorf("Write with a failed disk: got %v", err)
		}
		accepted := 0
		for err = nil; err == nil; accepted++ {
			time.Sleep(time.Second)
			err = l.Add(Entry{Action: "look"})
		}
		if accepted--; crm.CodeOf(err) != CodeUnavailable || accepted < 59 || accepted > 61 {
			t.Errorf("Add accepted %d entries with a failed disk, then returned %v", accepted, err)
		}
		if s := l.Stats(); s.Failures < 50 || s.Entries != 1 || s.FlushLag < MaxFlushDelay {
			t.Errorf("got %+v", s)
		}
		l.flushMu.Lock()
		must(t, l.files[0].close())
		l.flushMu.Unlock()
		time.Sleep(2 * time.Second)
		must(t, l.Add(Entry{Action: "look"}))
		must(t, l.Close())
		if got := readAll(t, cfg.Dir, Query{Action: "look"}); len(got) != accepted+1 {
			t.Errorf("got %d read entries, want %d", len(got), accepted+1)
		}
		if v, err := Verify(cfg.Dir, VerifyOptions{Signers: verifiers}); err != nil || v.Finding != nil {
			t.Errorf("got %+v, %v", v.Finding, err)
		}
	})
}

// TestLog_Expires checks that the log stays within its size limit, that the remaining entries still
// verify, and that any other deletion is detected.
func TestLog_Expires(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		signer, verifiers := newKey(t)
		cfg := Config{Dir: t.TempDir(), Signer: signer, SegmentSize: 4 << 10, MaxBytes: 20 << 10}
		l := mustOpen(t, cfg)
		for _, e := range typicalEntries(9, 4000) {
			must(t, l.Add(e))
			time.Sleep(100 * time.Millisecond)
		}
		must(t, l.Close())
		total := int64(0)
		for _, size := range segmentSizes(t, cfg.Dir) {
			total += size
		}
		if total > cfg.MaxBytes+2*cfg.SegmentSize || total < cfg.MaxBytes-2*cfg.SegmentSize {
			t.Errorf("the log has %d bytes, want about %d", total, cfg.MaxBytes)
		}
		v, err := Verify(cfg.Dir, VerifyOptions{Signers: verifiers})
		if err != nil || v.Finding != nil || v.First == 0 || v.Checkpoints == 0 {
			t.Errorf("got %+v, %+v, %v", v, v.Finding, err)
		}
		must(t, os.Remove(filepath.Join(cfg.Dir, segmentName(v.First))))
		afterRemoval, err := Verify(cfg.Dir, VerifyOptions{Signers: verifiers})
		if err != nil || afterRemoval.Finding == nil || afterRemoval.Finding.Kind != Removed || afterRemoval.Finding.Entry != v.First {
			t.Errorf("removed segment: got %+v, %v; want a Removed finding", afterRemoval.Finding, err)
		}
	})
}

// TestLog_SignsInTime checks that entries are signed within five minutes even if no more arrive, and that
// the timer then stops.
func TestLog_SignsInTime(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		signer, _ := newKey(t)
		cfg := Config{Dir: t.TempDir(), Signer: signer}
		l := mustOpen(t, cfg)
		checkpointCount := func() int {
			notes, err := readNotes(cfg.Dir)
			must(t, err)
			return len(notes)
		}
		for want := 1; want < 4; want++ { // the first checkpoint is due immediately
			must(t, l.Add(Entry{Action: "look"}))
			time.Sleep(2 * time.Second)
			must(t, l.Write(Entry{Action: "write"}))
			if got := checkpointCount(); got != want {
				t.Errorf("got %d checkpoints before the interval, want %d", got, want)
			}
			time.Sleep(CheckpointEvery + FlushDelay)
			if got := checkpointCount(); got != want+1 {
				t.Errorf("got %d checkpoints after the interval, want %d", got, want+1)
			}
			l.mu.Lock()
			if l.timer != nil {
				t.Error("the timer is still running after everything was signed")
			}
			l.mu.Unlock()
		}
	})
}

func TestRead_Query(t *testing.T) {
	signer, _ := newKey(t)
	cfg := Config{Dir: t.TempDir(), Signer: signer, SegmentSize: 2 << 10}
	l := mustOpen(t, cfg)
	entries := typicalEntries(5, 1000)
	for _, e := range entries {
		must(t, l.Add(e))
	}
	must(t, l.Close())
	target := record(60)
	for name, test := range map[string]struct {
		q    Query
		want func(Entry) bool
	}{
		"Actor":               {Query{Actor: "user3@example.com"}, func(e Entry) bool { return e.Actor == "user3@example.com" }},
		"Record":              {Query{Record: target.ID}, func(e Entry) bool { return slices.Contains(e.Records, target) }},
		"Record of an entity": {Query{Entity: target.Entity, Record: target.ID}, func(e Entry) bool { return slices.Contains(e.Records, target) }},
		"Entity":              {Query{Entity: "case", Action: "list"}, func(e Entry) bool { return e.Entity == "case" && e.Action == "list" }},
		"Action":              {Query{Action: "contact"}, func(e Entry) bool { return e.Action == "contact.patch" }},
		"Refused":             {Query{Outcome: "any"}, func(e Entry) bool { return e.Outcome != "" }},
		"Time": {Query{From: entries[100].Time, To: entries[200].Time}, func(e Entry) bool {
			return !e.Time.Before(entries[100].Time) && e.Time.Before(entries[200].Time)
		}},
	} {
		t.Run(name, func(t *testing.T) {
			want := slices.DeleteFunc(slices.Clone(entries), func(e Entry) bool { return !test.want(e) })
			if got := readAll(t, cfg.Dir, test.q); len(want) == 0 || len(got) != len(want) {
				t.Errorf("got %d entries, want %d", len(got), len(want))
			}
		})
	}
}

// ReadRecent finds the same entries as Read, without opening old segments.
func TestReadRecent(t *testing.T) {
	signer, _ := newKey(t)
	dir, start := t.TempDir(), time.Date(2026, 11, 2, 0, 0, 0, 0, time.UTC)
	l := mustOpen(t, Config{Dir: dir, Signer: signer, SegmentSize: 1 << 10})
	for i, e := range typicalEntries(1, 200) {
		e.Time = start.Add(time.Duration(i) * time.Minute)
		must(t, l.Write(e))
	}
	must(t, l.Close())
	must(t, os.WriteFile(filepath.Join(dir, segmentName(0)), []byte("not a segment"), 0o600))
	n := 0
	for _, err := range ReadRecent(dir, Query{From: start.Add(140 * time.Minute)}) {
		must(t, err)
		n++
	}
	if n != 60 {
		t.Errorf("got %d entries, want 60", n)
	}
}

func TestEntry_Line(t *testing.T) {
	e := Entry{Time: start.Add(1234567), Actor: "ana@example.com", Action: "reveal", Route: "POST /x", Entity: "account", Records: []Record{record(1)},
		Rows: 3, Request: "a-1", Outcome: "forbidden", Reason: "a \"call\"\n\\ from\x00 Ж \xff"}
	want := `{"time":"2026-03-02T08:00:00.001Z","actor":"ana@example.com","action":"reveal","route":"POST /x","entity":"account","records":["account:` + recordID(1).String() +
		`"],"rows":3,"request":"a-1","outcome":"forbidden","reason":"a \"call\"\u000a\\ from\u0000 Ж ` + "\ufffd" + `"}`
	line := e.AppendLine(nil)
	if string(line) != want {
		t.Errorf("got\n%s\nwant\n%s", line, want)
	}
}

// FuzzRead checks that decoding terminates on any input, and that decoded entries survive a round trip.
func FuzzRead(f *testing.F) {
	p := newPacker()
	var batch []byte
	for _, e := range typicalEntries(6, 12) {
		batch = p.append(batch, &e, 7)
	}
	f.Add(batch)
	f.Fuzz(func(t *testing.T, batch []byte) {
		u, p := unpacker{unreadBatch: batch}, newPacker()
		var lines [][]byte
		var packed []byte
		for e := (Entry{}); len(u.unreadBatch) > 0; {
			fingerprint, err := u.readEntry(&e)
			if err != nil {
				break
			}
			lines = append(lines, e.AppendLine(nil))
			packed = p.append(packed, &e, fingerprint)
		}
		u = unpacker{unreadBatch: packed}
		for i, e := 0, (Entry{}); len(u.unreadBatch) > 0; i++ {
			if _, err := u.readEntry(&e); err != nil || !bytes.Equal(e.AppendLine(nil), lines[i]) {
				t.Fatalf("entry %d: got %s, %v, want %s", i, e.AppendLine(nil), err, lines[i])
			}
		}
	})
}

func FuzzParseProof(f *testing.F) {
	f.Add([]byte(proofTitle + "\n{}\nentry 0\n\nnode\n1\n\n— node x\n\n"))
	f.Fuzz(func(t *testing.T, text []byte) {
		p, err := ParseProof(text)
		if err != nil {
			return
		}
		if _, err := p.Check(note.VerifierList()); err == nil {
			t.Error("Check accepted an unsigned proof")
		}
	})
}

func BenchmarkAdd(b *testing.B) {
	signer, _ := newKey(b)
	l := mustOpen(b, Config{Dir: b.TempDir(), Signer: signer})
	entries := typicalEntries(8, 4096)
	b.ReportAllocs()
	for i := 0; b.Loop(); i++ {
		if err := l.Add(entries[i%len(entries)]); err != nil && !errors.Is(err, os.ErrClosed) {
			b.Fatal(err)
		}
	}
}
