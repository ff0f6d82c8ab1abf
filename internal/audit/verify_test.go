package audit

import (
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"golang.org/x/mod/sumdb/note"

	"github.com/tradepost-crm/tradepost/crm"
)

// A forged entry is one that is put into a log again, with the print that it had
// or a new one.
type forged struct {
	Entry
	print uint32
}

// forge rewrites the log as somebody would who knows the format but has not the node's
// key. Who does not know of the prints leaves them.
func forge(t *testing.T, dir string, prints bool, change func([]forged) []forged) {
	t.Helper()
	path := filepath.Join(dir, segmentName(0))
	s, err := openSegment(path)
	must(t, err)
	var all []forged
	for s.batch() == nil {
		for len(s.bytes) > 0 {
			var f forged
			f.print, err = s.unpacker.entry(&f.Entry)
			must(t, err)
			all = append(all, f)
		}
	}
	out, p := beginSegment(&tree{}), newPacker()
	for i, f := range change(all) {
		if prints {
			f.print = printOf(leafHash(f.AppendLine([]byte{0})), int64(i))
		}
		out = append(out, closeBatch(p.append(make([]byte, batchHeader), &f.Entry, f.print))...)
	}
	must(t, os.WriteFile(path, out, 0o600))
}

// newLog has 100 entries, signed when there were 50 and all.
func newLog(t *testing.T) (string, note.Verifiers) {
	t.Helper()
	signer, known := newKey(t)
	cfg := Config{Dir: t.TempDir(), Signer: signer}
	for part := range slices.Chunk(offices(9, 100), 50) {
		l := mustOpen(t, cfg)
		for _, e := range part {
			must(t, l.Add(e))
		}
		must(t, l.Close())
	}
	return cfg.Dir, known
}

func TestVerify_Finds(t *testing.T) {
	tests := map[string]struct {
		change     func([]forged) []forged
		entry, end int64
		what       string
	}{
		"Edited": {func(all []forged) []forged {
			all[60].Actor = "nobody@example.com"
			return all
		}, 60, 61, Edited},
		"Removed":     {func(all []forged) []forged { return slices.Delete(all, 60, 61) }, 60, 61, Removed},
		"RemovedMany": {func(all []forged) []forged { return slices.Delete(all, 20, 70) }, 20, 70, Removed},
		"Reordered": {func(all []forged) []forged {
			all[60], all[61] = all[61], all[60]
			return all
		}, 60, 61, Reordered},
		"CutOff": {func(all []forged) []forged { return all[:80] }, 80, 100, CutOff},
	}
	for name, test := range tests {
		t.Run(name, func(t *testing.T) {
			dir, known := newLog(t)
			forge(t, dir, false, test.change)
			v, err := Verify(dir, Known{Signers: known})
			must(t, err)
			if f := v.Finding; f == nil || f.Entry != test.entry || f.End != test.end || f.What != test.what {
				t.Fatalf("got %+v", f)
			}
			t.Log(v.Finding.Err())
		})
		t.Run(name+"/Hidden", func(t *testing.T) {
			dir, known := newLog(t)
			forge(t, dir, true, test.change)
			v, err := Verify(dir, Known{Signers: known})
			must(t, err)
			f := v.Finding
			among := f != nil && f.What == Changed && f.Entry <= test.entry && test.entry < f.End
			if short := f != nil && f.What == CutOff && f.End == 100; !among && !short { // whether those missing were the last, nobody can tell
				t.Errorf("got %+v", f)
			}
		})
	}
}

// TestVerify_Heads: who has the node's key can sign a log of lies, but not against what
// others were told.
func TestVerify_Heads(t *testing.T) {
	signer, known := newKey(t)
	cfg := Config{Dir: t.TempDir(), Signer: signer}
	write := func(entries []Entry) Head {
		l := mustOpen(t, cfg)
		for _, e := range entries {
			must(t, l.Add(e))
		}
		must(t, l.Close())
		return l.Head()
	}
	told := write(offices(10, 30))
	must(t, os.RemoveAll(cfg.Dir))
	write(offices(11, 40))
	for heads, want := range map[*[]Head]string{{}: "", {told}: Changed, {{Size: 50}}: CutOff} {
		v, err := Verify(cfg.Dir, Known{Signers: known, Heads: *heads})
		must(t, err)
		if got := v.Finding; got == nil != (want == "") || got != nil && got.What != want {
			t.Errorf("held against %v: got %+v, want %q", *heads, got, want)
		}
	}
	_, others := newKey(t)
	if v, err := Verify(cfg.Dir, Known{Signers: others}); err != nil || v.Finding == nil {
		t.Errorf("checkpoints of another key are believed: %v", err)
	}
}

// TestVerify_Flips: no byte of the log can be changed without a finding.
func TestVerify_Flips(t *testing.T) {
	dir, known := newLog(t)
	path := filepath.Join(dir, segmentName(0))
	whole, err := os.ReadFile(path)
	must(t, err)
	for at := 0; at < len(whole); at += 17 {
		flipped := slices.Clone(whole)
		flipped[at] ^= 1 << (at % 8)
		must(t, os.WriteFile(path, flipped, 0o600))
		if v, err := Verify(dir, Known{Signers: known}); err != nil || v.Finding == nil {
			t.Fatalf("byte %d: no finding, %v", at, err)
		}
	}
}

// TestVerify_OldSegmentsTakenAway: what is left still has the signed heads, and
// a gap that nobody has announced is found.
func TestVerify_OldSegmentsTakenAway(t *testing.T) {
	signer, known := newKey(t)
	cfg := Config{Dir: t.TempDir(), Signer: signer, SegmentSize: 2 << 10}
	l := mustOpen(t, cfg)
	for _, e := range offices(12, 400) {
		must(t, l.Write(e))
	}
	must(t, l.Close())
	firsts, err := segmentsOf(cfg.Dir)
	must(t, err)
	if len(firsts) < 4 {
		t.Fatalf("there are only %d segments", len(firsts))
	}
	remove := func(first int64) { must(t, os.Remove(filepath.Join(cfg.Dir, segmentName(first)))) }
	find := func(first int64) *Finding {
		v, err := Verify(cfg.Dir, Known{Signers: known, First: first})
		must(t, err)
		if v.Finding == nil && (v.Checkpoints == 0 || v.Size != 400) {
			t.Errorf("got %+v", v)
		}
		return v.Finding
	}
	remove(firsts[0])
	if f := find(0); f == nil || f.What != Removed || f.Entry != 0 || f.End != firsts[1] {
		t.Errorf("the first segment is gone: got %+v", f)
	}
	if f := find(firsts[1]); f != nil {
		t.Errorf("it was taken away on purpose: got %+v", f)
	}
	if _, err := Prove(cfg.Dir, 0); crm.CodeOf(err) != crm.CodeNotFound {
		t.Errorf("proof of an entry that is gone: %v", err)
	}
	if _, err := Prove(cfg.Dir, firsts[1]+3); err != nil {
		t.Error(err)
	}
	remove(firsts[2])
	if f := find(firsts[1]); f == nil || f.What != Removed || f.Entry != firsts[2] || f.End != firsts[3] {
		t.Errorf("a segment is gone: got %+v", f)
	}
}

func TestProof(t *testing.T) {
	dir, known := newLog(t)
	entries := offices(9, 100)
	for i, e := range entries {
		p, err := Prove(dir, int64(i))
		must(t, err)
		p.Certificates = []byte("-----BEGIN CERTIFICATE-----\nxyz\n")
		text := p.Text()
		there, err := ParseProof(text)
		must(t, err)
		c, err := there.Check(known)
		if err != nil || there.Line != string(e.AppendLine(nil)) || c.Size != int64(50+i/50*50) || string(there.Certificates) != string(p.Certificates) {
			t.Fatalf("entry %d: got %+v, %v", i, there, err)
		}
		for old, changed := range map[string]string{e.Actor: "eve@example.com", "\nentry ": "\nentry 1", "\n50\n": "\n51\n", "\n100\n": "\n101\n"} {
			forged := strings.Replace(string(text), old, changed, 1)
			if there, err = ParseProof([]byte(forged)); err != nil || forged == string(text) {
				continue
			}
			if _, err := there.Check(known); crm.CodeOf(err) != crm.CodeTampered {
				t.Errorf("entry %d with %q for %q: got %v", i, changed, old, err)
			}
		}
	}
	if _, err := Prove(dir, 100); crm.CodeOf(err) != crm.CodeNotFound {
		t.Errorf("got %v", err)
	}
	forge(t, dir, true, func(all []forged) []forged {
		all[3].Rows++
		return all
	})
	if _, err := Prove(dir, 7); err == nil {
		t.Error("a log that was changed proves something")
	}
}

func BenchmarkVerify(b *testing.B) {
	signer, known := newKey(b)
	cfg := Config{Dir: b.TempDir(), Signer: signer}
	l := mustOpen(b, cfg)
	const n = 200_000
	for _, e := range offices(13, n) {
		must(b, l.Add(e))
	}
	must(b, l.Close())
	for b.Loop() {
		if v, err := Verify(cfg.Dir, Known{Signers: known}); err != nil || v.Finding != nil {
			b.Fatal(v.Finding, err)
		}
	}
	b.ReportMetric(float64(b.Elapsed().Nanoseconds())/float64(b.N*n), "ns/entry")
}
