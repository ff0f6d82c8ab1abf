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

// A forged entry is written back to a log with its original or a recomputed fingerprint.
type forged struct {
	Entry
	fingerprint uint32
}

// forge rewrites the log like an attacker who knows the format but does not have the node's key. It
// recomputes the fingerprints only if recompute is true.
func forge(t *testing.T, dir string, recompute bool, change func([]forged) []forged) {
	t.Helper()
	path := filepath.Join(dir, segmentName(0))
	s, err := openSegment(path)
	must(t, err)
	var forgedEntries []forged
	for s.readBatch() == nil {
		for len(s.unreadBatch) > 0 {
			var f forged
			f.fingerprint, err = s.unpacker.readEntry(&f.Entry)
			must(t, err)
			forgedEntries = append(forgedEntries, f)
		}
	}
	out, p := segmentHeader(&tree{}), newPacker()
	for i, f := range change(forgedEntries) {
		if recompute {
			f.fingerprint = fingerprintOf(leafHash(f.AppendLine([]byte{0})), int64(i))
		}
		out = append(out, fillBatchHeader(p.append(make([]byte, batchHeaderSize), &f.Entry, f.fingerprint))...)
	}
	must(t, os.WriteFile(path, out, 0o600))
}

// newCheckpointedLog creates a log of 100 entries, with checkpoints at 50 and 100.
func newCheckpointedLog(t *testing.T) (string, note.Verifiers) {
	t.Helper()
	signer, verifiers := newKey(t)
	cfg := Config{Dir: t.TempDir(), Signer: signer}
	for chunk := range slices.Chunk(typicalEntries(9, 100), 50) {
		l := mustOpen(t, cfg)
		for _, e := range chunk {
			must(t, l.Add(e))
		}
		must(t, l.Close())
	}
	return cfg.Dir, verifiers
}

func TestVerify_Finds(t *testing.T) {
	tests := map[string]struct {
		change     func([]forged) []forged
		entry, end int64
		kind       string
	}{
		"Edited": {func(forgedEntries []forged) []forged {
			forgedEntries[60].Actor = "nobody@example.com"
			return forgedEntries
		}, 60, 61, Edited},
		"Removed":     {func(forgedEntries []forged) []forged { return slices.Delete(forgedEntries, 60, 61) }, 60, 61, Removed},
		"RemovedMany": {func(forgedEntries []forged) []forged { return slices.Delete(forgedEntries, 20, 70) }, 20, 70, Removed},
		"Reordered": {func(forgedEntries []forged) []forged {
			forgedEntries[60], forgedEntries[61] = forgedEntries[61], forgedEntries[60]
			return forgedEntries
		}, 60, 61, Reordered},
		"CutOff": {func(forgedEntries []forged) []forged { return forgedEntries[:80] }, 80, 100, Truncated},
	}
	for name, test := range tests {
		t.Run(name, func(t *testing.T) {
			dir, verifiers := newCheckpointedLog(t)
			forge(t, dir, false, test.change)
			v, err := Verify(dir, VerifyOptions{Signers: verifiers})
			must(t, err)
			if f := v.Finding; f == nil || f.Entry != test.entry || f.End != test.end || f.Kind != test.kind {
				t.Fatalf("got %+v", f)
			}
			t.Log(v.Finding.Err())
		})
		t.Run(name+"/FingerprintsRecomputed", func(t *testing.T) {
			dir, verifiers := newCheckpointedLog(t)
			forge(t, dir, true, test.change)
			v, err := Verify(dir, VerifyOptions{Signers: verifiers})
			must(t, err)
			f := v.Finding
			inRange := f != nil && f.Kind == Changed && f.Entry <= test.entry && test.entry < f.End
			// The position of the missing entries cannot be determined.
			truncated := f != nil && f.Kind == Truncated && f.End == 100
			if !inRange && !truncated {
				t.Errorf("got %+v", f)
			}
		})
	}
}

// TestVerify_Heads checks that an attacker with the node's key can sign a forged log, but cannot make it
// match tree heads that were already reported.
func TestVerify_Heads(t *testing.T) {
	signer, verifiers := newKey(t)
	cfg := Config{Dir: t.TempDir(), Signer: signer}
	write := func(entries []Entry) Head {
		l := mustOpen(t, cfg)
		for _, e := range entries {
			must(t, l.Add(e))
		}
		must(t, l.Close())
		return l.Head()
	}
	reported := write(typicalEntries(10, 30))
	must(t, os.RemoveAll(cfg.Dir))
	write(typicalEntries(11, 40))
	for heads, want := range map[*[]Head]string{{}: "", {reported}: Changed, {{Size: 50}}: Truncated} {
		v, err := Verify(cfg.Dir, VerifyOptions{Signers: verifiers, Heads: *heads})
		must(t, err)
		if got := v.Finding; got == nil != (want == "") || got != nil && got.Kind != want {
			t.Errorf("verified against %v: got %+v, want %q", *heads, got, want)
		}
	}
	_, otherVerifiers := newKey(t)
	if v, err := Verify(cfg.Dir, VerifyOptions{Signers: otherVerifiers}); err != nil || v.Finding == nil {
		t.Errorf("Verify accepted checkpoints signed with another key: %v", err)
	}
}

// TestVerify_Flips checks that Verify detects a bit flip anywhere in the log.
func TestVerify_Flips(t *testing.T) {
	dir, verifiers := newCheckpointedLog(t)
	path := filepath.Join(dir, segmentName(0))
	original, err := os.ReadFile(path)
	must(t, err)
	for at := 0; at < len(original); at += 17 {
		flipped := slices.Clone(original)
		flipped[at] ^= 1 << (at % 8)
		must(t, os.WriteFile(path, flipped, 0o600))
		if v, err := Verify(dir, VerifyOptions{Signers: verifiers}); err != nil || v.Finding == nil {
			t.Fatalf("byte %d: no finding, %v", at, err)
		}
	}
}

// TestVerify_OldSegmentsDeleted checks that the remaining segments still verify against the signed tree
// heads, and that an unexpected gap is detected.
func TestVerify_OldSegmentsDeleted(t *testing.T) {
	signer, verifiers := newKey(t)
	cfg := Config{Dir: t.TempDir(), Signer: signer, SegmentSize: 2 << 10}
	l := mustOpen(t, cfg)
	for _, e := range typicalEntries(12, 400) {
		must(t, l.Write(e))
	}
	must(t, l.Close())
	segmentStarts, err := listSegments(cfg.Dir)
	must(t, err)
	if len(segmentStarts) < 4 {
		t.Fatalf("there are only %d segments", len(segmentStarts))
	}
	remove := func(first int64) { must(t, os.Remove(filepath.Join(cfg.Dir, segmentName(first)))) }
	find := func(first int64) *Finding {
		v, err := Verify(cfg.Dir, VerifyOptions{Signers: verifiers, First: first})
		must(t, err)
		if v.Finding == nil && (v.Checkpoints == 0 || v.Size != 400) {
			t.Errorf("got %+v", v)
		}
		return v.Finding
	}
	remove(segmentStarts[0])
	if f := find(0); f == nil || f.Kind != Removed || f.Entry != 0 || f.End != segmentStarts[1] {
		t.Errorf("first segment missing: got %+v, want a Removed finding", f)
	}
	if f := find(segmentStarts[1]); f != nil {
		t.Errorf("first segment deleted on purpose: got %+v, want no finding", f)
	}
	if _, err := Prove(cfg.Dir, 0); crm.CodeOf(err) != crm.CodeNotFound {
		t.Errorf("Prove of a deleted entry: got %v, want not_found", err)
	}
	if _, err := Prove(cfg.Dir, segmentStarts[1]+3); err != nil {
		t.Error(err)
	}
	remove(segmentStarts[2])
	if f := find(segmentStarts[1]); f == nil || f.Kind != Removed || f.Entry != segmentStarts[2] || f.End != segmentStarts[3] {
		t.Errorf("middle segment missing: got %+v, want a Removed finding", f)
	}
}

func TestProof(t *testing.T) {
	dir, verifiers := newCheckpointedLog(t)
	entries := typicalEntries(9, 100)
	for i, e := range entries {
		p, err := Prove(dir, int64(i))
		must(t, err)
		p.Certificates = []byte("-----BEGIN CERTIFICATE-----\nxyz\n")
		text := p.Text()
		parsed, err := ParseProof(text)
		must(t, err)
		c, err := parsed.Check(verifiers)
		if err != nil || parsed.Line != string(e.AppendLine(nil)) || c.Size != int64(50+i/50*50) || string(parsed.Certificates) != string(p.Certificates) {
			t.Fatalf("entry %d: got %+v, %v", i, parsed, err)
		}
		for old, changed := range map[string]string{e.Actor: "eve@example.com", "\nentry ": "\nentry 1", "\n50\n": "\n51\n", "\n100\n": "\n101\n"} {
			forged := strings.Replace(string(text), old, changed, 1)
			if parsed, err = ParseProof([]byte(forged)); err != nil || forged == string(text) {
				continue
			}
			if _, err := parsed.Check(verifiers); crm.CodeOf(err) != crm.CodeTampered {
				t.Errorf("entry %d with %q for %q: got %v", i, changed, old, err)
			}
		}
	}
	if _, err := Prove(dir, 100); crm.CodeOf(err) != crm.CodeNotFound {
		t.Errorf("Prove past the end of the log: got %v, want not_found", err)
	}
	forge(t, dir, true, func(forgedEntries []forged) []forged {
		forgedEntries[3].Rows++
		return forgedEntries
	})
	if _, err := Prove(dir, 7); err == nil {
		t.Error("Prove succeeded on a modified log")
	}
}

func BenchmarkVerify(b *testing.B) {
	signer, verifiers := newKey(b)
	cfg := Config{Dir: b.TempDir(), Signer: signer}
	l := mustOpen(b, cfg)
	const n = 200_000
	for _, e := range typicalEntries(13, n) {
		must(b, l.Add(e))
	}
	must(b, l.Close())
	for b.Loop() {
		if v, err := Verify(cfg.Dir, VerifyOptions{Signers: verifiers}); err != nil || v.Finding != nil {
			b.Fatal(v.Finding, err)
		}
	}
	b.ReportMetric(float64(b.Elapsed().Nanoseconds())/float64(b.N*n), "ns/entry")
}
