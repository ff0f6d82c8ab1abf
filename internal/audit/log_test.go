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

// newKey makes the key of a node.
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

// recordID is the same for the same number.
func recordID(n uint64) crm.RecordID {
	r := rand.NewChaCha8([32]byte{byte(n), byte(n >> 8), byte(n >> 16)})
	return crm.NewRecordID(start.Add(-time.Duration(n)*time.Minute), r)
}

// office makes what people in a branch of 5,000 customers do in a day: they open records
// and look at the same few lists again and again.
func office(r *rand.Rand, n int) Entry {
	e := Entry{Time: start.Add(time.Duration(n) * 700 * time.Millisecond), Actor: fmt.Sprintf("user%d@example.com", r.IntN(25)),
		Request: fmt.Sprintf("a1b2c3d4-%d", n), Entity: []string{"account", "contact", "opportunity", "case"}[r.IntN(4)]}
	customer := uint64(r.ExpFloat64() * 800)
	switch p := r.IntN(100); {
	case p < 62:
		e.Action, e.Way, e.Records = "point", "GET /api/v1/{entity}/{id}", []crm.RecordID{recordID(customer)}
	case p < 82:
		e.Action, e.Way = "list", "GET /api/v1/{entity}"
		page := uint64(r.ExpFloat64() * 4)
		for i := range uint64(50) {
			e.Records = append(e.Records, recordID(page*50+i))
		}
	case p < 90:
		e.Action, e.Way, e.Entity = "search", "GET /api/v1/search", ""
		for range r.IntN(10) {
			e.Records = append(e.Records, recordID(customer+uint64(r.IntN(40))))
		}
	case p < 98:
		e.Action, e.Way, e.Records = e.Entity+".patch", "PATCH /api/v1/{entity}/{id}", []crm.RecordID{recordID(customer)}
	case p < 99:
		e.Action, e.Way, e.Rows = "report", "GET /api/v1/reports", 12
	default:
		e.Action, e.Way, e.Outcome, e.Records = "point", "GET /api/v1/{entity}/{id}", "forbidden", []crm.RecordID{recordID(customer)}
	}
	return e
}

func offices(seed uint64, n int) (out []Entry) {
	r := rand.New(rand.NewPCG(seed, 1))
	for i := range n {
		out = append(out, office(r, i))
	}
	return out
}

// readAll returns what q asks for.
func readAll(tb testing.TB, dir string, q Query) (out []Entry) {
	tb.Helper()
	next := int64(-1)
	for f, err := range Read(dir, q) {
		must(tb, err)
		if f.Number <= next {
			tb.Fatalf("entry %d comes after entry %d", f.Number, next)
		}
		next = f.Number
		e := f.Entry
		e.Records = slices.Clone(e.Records)
		out = append(out, e)
	}
	return out
}

// TestLog_KeepsEntries: over many small segments and restarts the log has what was
// written, and its head is that of the lines by RFC 9162 as tlog has it.
func TestLog_KeepsEntries(t *testing.T) {
	signer, known := newKey(t)
	cfg := Config{Dir: t.TempDir(), Signer: signer, SegmentSize: 4 << 10}
	want := offices(1, 2000)
	for part := range slices.Chunk(want, 333) {
		l := mustOpen(t, cfg)
		for i, e := range part {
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
	v, err := Verify(cfg.Dir, Known{Signers: known, Heads: []Head{{int64(len(want)), root}}})
	must(t, err)
	if v.Finding != nil || v.Head != (Head{int64(len(want)), root}) || v.Checkpoints != 8 {
		t.Errorf("got %+v", v)
	}
}

// TestLog_Bytes holds the budget: 40 bytes an entry.
func TestLog_Bytes(t *testing.T) {
	signer, _ := newKey(t)
	dir := t.TempDir()
	l := mustOpen(t, Config{Dir: dir, Signer: signer})
	const n = 50_000
	r := rand.New(rand.NewPCG(7, 1))
	for i := range n {
		must(t, l.Add(office(r, i)))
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
	each := float64(bytes) / n
	t.Logf("%.1f bytes an entry", each)
	if each > 40 {
		t.Errorf("an entry takes %.1f bytes, want at most 40", each)
	}
}

func TestLog_ManyWriters(t *testing.T) {
	signer, known := newKey(t)
	cfg := Config{Dir: t.TempDir(), Signer: signer, SegmentSize: 8 << 10}
	l := mustOpen(t, cfg)
	var writers sync.WaitGroup
	for w := range 8 {
		writers.Go(func() {
			for i, e := range offices(uint64(w), 100) {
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
		if got := readAll(t, cfg.Dir, Query{Actor: fmt.Sprint(w)}); len(got) != 100 || !slices.IsSortedFunc(got, func(a, b Entry) int { return a.Time.Compare(b.Time) }) {
			t.Errorf("writer %d left %d entries, or in another order", w, len(got))
		}
	}
	if v, err := Verify(cfg.Dir, Known{Signers: known}); err != nil || v.Finding != nil || v.Size != 800 {
		t.Errorf("got %+v, %v", v, err)
	}
}

// copyDir is the disk as a crash would leave it now.
func copyDir(tb testing.TB, dir string) string {
	tb.Helper()
	to := tb.TempDir()
	must(tb, os.CopyFS(to, os.DirFS(dir)))
	return to
}

// TestLog_Crash ends the node while it writes, after any byte: what was acknowledged
// is there, what was cut off is told, and the log goes on.
func TestLog_Crash(t *testing.T) {
	signer, known := newKey(t)
	cfg := Config{Dir: t.TempDir(), Signer: signer, SegmentSize: 1 << 10}
	l := mustOpen(t, cfg)
	entries := offices(3, 40)
	var before map[string]int64 // sizes of the files
	for i, e := range entries {
		must(t, l.Write(e))
		after := sizes(t, cfg.Dir)
		for name, end := range after {
			for size := before[name]; size < end; size += 1 + (end-before[name])/5 {
				crashed := cfg
				crashed.Dir = copyDir(t, cfg.Dir)
				must(t, os.Truncate(filepath.Join(crashed.Dir, name), size))
				must(t, os.RemoveAll(filepath.Join(crashed.Dir, checkpointsFile))) // only what is on the disk is signed
				for later := range after {                                         // a segment is made when the one before is on the disk
					if later > name && before[later] == 0 {
						must(t, os.Remove(filepath.Join(crashed.Dir, later)))
					}
				}
				again, err := Open(crashed)
				if err != nil {
					t.Fatalf("after %d entries, %s cut to %d bytes: %v", i, name, size, err)
				}
				must(t, again.Write(Entry{Time: start, Action: "after"}))
				must(t, again.Close())
				got := readAll(t, crashed.Dir, Query{})
				kept := len(got) - 1
				if cut := readAll(t, crashed.Dir, Query{Action: "audit.cut"}); len(cut) > 0 {
					kept--
				}
				if kept < i || kept > i+1 || got[len(got)-1].Action != "after" {
					t.Fatalf("after %d entries, %s cut to %d bytes: %d are there", i, name, size, kept)
				}
				if v, err := Verify(crashed.Dir, Known{Signers: known}); err != nil || v.Finding != nil {
					t.Fatalf("after %d entries, %s cut to %d bytes: %+v, %v", i, name, size, v.Finding, err)
				}
			}
		}
		before = after
	}
}

func sizes(tb testing.TB, dir string) map[string]int64 {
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

// TestOpen_KeepsDamaged: whatever has become of the log, the node starts. The old log is
// kept as it was found, and the new one says so, also if the first start got no further.
func TestOpen_KeepsDamaged(t *testing.T) {
	signer, known := newKey(t)
	written := filepath.Join(t.TempDir(), "audit")
	l := mustOpen(t, Config{Dir: written, Signer: signer})
	for _, e := range offices(4, 30) {
		must(t, l.Write(e))
	}
	must(t, l.Close())
	whole, err := os.ReadFile(filepath.Join(written, segmentName(0)))
	must(t, err)
	damages := map[string][]byte{"Shorter": whole[:len(whole)-1], "Gone": nil}
	for at := 0; at < len(whole); at += 97 {
		flipped := slices.Clone(whole)
		flipped[at] ^= 0x10
		damages[fmt.Sprintf("Flipped%d", at)] = flipped
	}
	for name, damage := range damages {
		t.Run(name, func(t *testing.T) {
			var told bytes.Buffer
			cfg := Config{Dir: filepath.Join(t.TempDir(), "audit"), Signer: signer, Logger: slog.New(slog.NewTextHandler(&told, nil))}
			must(t, os.CopyFS(cfg.Dir, os.DirFS(written)))
			must(t, os.WriteFile(filepath.Join(cfg.Dir, segmentName(0)), damage, 0o600))
			if name == "Gone" {
				must(t, os.Remove(filepath.Join(cfg.Dir, segmentName(0))))
			}
			l := mustOpen(t, cfg)
			if name == "Shorter" { // and the power fails before the new log has its first entry
				must(t, os.RemoveAll(cfg.Dir))
				l = mustOpen(t, cfg)
			}
			must(t, l.Write(Entry{Time: start, Action: "after"}))
			if n := l.Stats().Damaged; n != 1 || !strings.Contains(told.String(), "level=ERROR") {
				t.Errorf("%d logs are damaged, and the operator was told %q", n, told.String())
			}
			must(t, l.Close())
			got := readAll(t, cfg.Dir, Query{})
			if len(got) != 2 || got[0].Action != "audit.damaged" || !strings.Contains(got[0].Reason, "audit.damaged-1; its last signed head is 30:") {
				t.Errorf("the new log has %+v", got)
			}
			if kept, err := os.ReadFile(filepath.Join(cfg.Dir+".damaged-1", segmentName(0))); name != "Gone" && !bytes.Equal(kept, damage) {
				t.Errorf("the old log is not what was found: %v", err)
			}
			if v, err := Verify(cfg.Dir, Known{Signers: known}); err != nil || v.Finding != nil {
				t.Errorf("got %+v, %v", v.Finding, err)
			}
		})
	}
}

// TestLog_DiskFails: while the disk takes nothing, writes are refused at once and
// looks after a minute; when it does again, all is there that was shown.
func TestLog_DiskFails(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		signer, known := newKey(t)
		cfg := Config{Dir: t.TempDir(), Signer: signer}
		l := mustOpen(t, cfg)
		must(t, l.Write(Entry{Action: "first"}))
		l.flushing.Lock()
		must(t, l.files[0].close())
		readOnly, err := os.Open(l.files[0].path)
		must(t, err)
		l.files[0].f = readOnly
		l.flushing.Unlock()
		if err := l.Write(Entry{Action: "write"}); crm.CodeOf(err) != CodeUnavailable {
			t.Errorf("a write without a disk: got %v", err)
		}
		shown := 0
		for err = nil; err == nil; shown++ {
			time.Sleep(time.Second)
			err = l.Add(Entry{Action: "look"})
		}
		if shown--; crm.CodeOf(err) != CodeUnavailable || shown < 59 || shown > 61 {
			t.Errorf("%d looks without a disk, then %v", shown, err)
		}
		if s := l.Stats(); s.Failures < 50 || s.Entries != 1 || s.Late < MaxLate {
			t.Errorf("got %+v", s)
		}
		l.flushing.Lock()
		must(t, l.files[0].close())
		l.flushing.Unlock()
		time.Sleep(2 * time.Second)
		must(t, l.Add(Entry{Action: "look"}))
		must(t, l.Close())
		if got := readAll(t, cfg.Dir, Query{Action: "look"}); len(got) != shown+1 {
			t.Errorf("%d of %d looks are there", len(got), shown+1)
		}
		if v, err := Verify(cfg.Dir, Known{Signers: known}); err != nil || v.Finding != nil {
			t.Errorf("got %+v, %v", v.Finding, err)
		}
	})
}

// TestLog_Expires: the log does not outgrow its bound, and what is left still is what was
// signed. What somebody else takes away is found.
func TestLog_Expires(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		signer, known := newKey(t)
		cfg := Config{Dir: t.TempDir(), Signer: signer, SegmentSize: 4 << 10, Keep: 20 << 10}
		l := mustOpen(t, cfg)
		for _, e := range offices(9, 4000) {
			must(t, l.Add(e))
			time.Sleep(100 * time.Millisecond)
		}
		must(t, l.Close())
		total := int64(0)
		for _, size := range sizes(t, cfg.Dir) {
			total += size
		}
		if total > cfg.Keep+2*cfg.SegmentSize || total < cfg.Keep-2*cfg.SegmentSize {
			t.Errorf("the log has %d bytes, and may have %d", total, cfg.Keep)
		}
		v, err := Verify(cfg.Dir, Known{Signers: known})
		if err != nil || v.Finding != nil || v.First == 0 || v.Checkpoints == 0 {
			t.Errorf("got %+v, %+v, %v", v, v.Finding, err)
		}
		must(t, os.Remove(filepath.Join(cfg.Dir, segmentName(v.First))))
		again, err := Verify(cfg.Dir, Known{Signers: known})
		if err != nil || again.Finding == nil || again.Finding.What != Removed || again.Finding.Entry != v.First {
			t.Errorf("a removed segment: got %+v, %v", again.Finding, err)
		}
	})
}

// TestLog_SignsInTime: what was written is signed five minutes later at the latest,
// whether or not anything follows, and then nothing runs.
func TestLog_SignsInTime(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		signer, _ := newKey(t)
		cfg := Config{Dir: t.TempDir(), Signer: signer}
		l := mustOpen(t, cfg)
		signed := func() int {
			notes, err := readNotes(cfg.Dir)
			must(t, err)
			return len(notes)
		}
		for want := 1; want < 4; want++ { // the first is due at once, as none was made before
			must(t, l.Add(Entry{Action: "look"}))
			time.Sleep(2 * time.Second)
			must(t, l.Write(Entry{Action: "write"}))
			if got := signed(); got != want {
				t.Errorf("got %d checkpoints at first, want %d", got, want)
			}
			time.Sleep(CheckpointEvery + Late)
			if got := signed(); got != want+1 {
				t.Errorf("got %d checkpoints in the end, want %d", got, want+1)
			}
			l.mu.Lock()
			if l.ticking != nil {
				t.Error("a timer runs although all is signed")
			}
			l.mu.Unlock()
		}
	})
}

func TestRead_Query(t *testing.T) {
	signer, _ := newKey(t)
	cfg := Config{Dir: t.TempDir(), Signer: signer, SegmentSize: 2 << 10}
	l := mustOpen(t, cfg)
	entries := offices(5, 1000)
	for _, e := range entries {
		must(t, l.Add(e))
	}
	must(t, l.Close())
	seen := recordID(60)
	for name, test := range map[string]struct {
		q    Query
		want func(Entry) bool
	}{
		"Actor":   {Query{Actor: "user3@example.com"}, func(e Entry) bool { return e.Actor == "user3@example.com" }},
		"Record":  {Query{Record: seen}, func(e Entry) bool { return slices.Contains(e.Records, seen) }},
		"Entity":  {Query{Entity: "case", Action: "list"}, func(e Entry) bool { return e.Entity == "case" && e.Action == "list" }},
		"Action":  {Query{Action: "contact"}, func(e Entry) bool { return e.Action == "contact.patch" }},
		"Refused": {Query{Outcome: "any"}, func(e Entry) bool { return e.Outcome != "" }},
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

func TestEntry_Line(t *testing.T) {
	e := Entry{Time: start.Add(1234567), Actor: "ana@example.com", Action: "reveal", Way: "POST /x", Entity: "account", Records: []crm.RecordID{recordID(1)},
		Rows: 3, Request: "a-1", Outcome: "forbidden", Reason: "a \"call\"\n\\ from\x00 Ж \xff"}
	want := `{"time":"2026-03-02T08:00:00.001Z","actor":"ana@example.com","action":"reveal","way":"POST /x","entity":"account","records":["` + recordID(1).String() +
		`"],"rows":3,"request":"a-1","outcome":"forbidden","reason":"a \"call\"\u000a\\ from\u0000 Ж ` + "\ufffd" + `"}`
	line := e.AppendLine(nil)
	if string(line) != want {
		t.Errorf("got\n%s\nwant\n%s", line, want)
	}
	again, err := ParseLine(line)
	must(t, err)
	if !bytes.Equal(again.AppendLine(nil), line) {
		t.Errorf("read again it is %s", again.AppendLine(nil))
	}
	if _, err := ParseLine([]byte(`{"records":["x"]}`)); err == nil {
		t.Error("a wrong id was read")
	}
}

// FuzzRead: whatever the bytes of a file are, reading ends, and what was read can be
// written and read again.
func FuzzRead(f *testing.F) {
	p := newPacker()
	var batch []byte
	for _, e := range offices(6, 12) {
		batch = p.append(batch, &e, 7)
	}
	f.Add(batch)
	f.Fuzz(func(t *testing.T, batch []byte) {
		u, p := unpacker{bytes: batch}, newPacker()
		var lines [][]byte
		var packed []byte
		for e := (Entry{}); len(u.bytes) > 0; {
			print, err := u.entry(&e)
			if err != nil {
				break
			}
			lines = append(lines, e.AppendLine(nil))
			packed = p.append(packed, &e, print)
		}
		u = unpacker{bytes: packed}
		for i, e := 0, (Entry{}); len(u.bytes) > 0; i++ {
			if _, err := u.entry(&e); err != nil || !bytes.Equal(e.AppendLine(nil), lines[i]) {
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
			t.Error("a proof that nobody has signed is believed")
		}
	})
}

func BenchmarkAdd(b *testing.B) {
	signer, _ := newKey(b)
	l := mustOpen(b, Config{Dir: b.TempDir(), Signer: signer})
	entries := offices(8, 4096)
	b.ReportAllocs()
	for i := 0; b.Loop(); i++ {
		if err := l.Add(entries[i%len(entries)]); err != nil && !errors.Is(err, os.ErrClosed) {
			b.Fatal(err)
		}
	}
}
