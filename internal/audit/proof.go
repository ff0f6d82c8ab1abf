package audit

import (
	"bytes"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strings"

	"golang.org/x/mod/sumdb/note"
	"golang.org/x/mod/sumdb/tlog"

	"github.com/tradepost-crm/tradepost/crm"
)

// A Proof shows that an entry was in a log when its node signed a checkpoint.
type Proof struct {
	Line         string // of the entry
	Number       int64  // of the entry
	Path         tlog.RecordProof
	Told         map[int64]tlog.TreeProof // by size: how the checkpoint fits the heads that others were told; see Tie
	Checkpoint   []byte                   // as signed
	Certificates []byte                   // of all who have signed, in PEM: who checks the proof needs that of the cluster only
}

// Prove makes the proof of entry number of the log in dir, against the first
// checkpoint after it.
func Prove(dir string, number int64) (*Proof, error) {
	fail := func(format string, args ...any) error {
		return &crm.Error{Code: crm.CodeNotFound, Op: "prove audit entry", Item: fmt.Sprint(number), Message: fmt.Sprintf(format, args...)}
	}
	notes, err := readNotes(dir)
	if err != nil {
		return nil, err
	}
	p := Proof{Number: number}
	var head Head
	for _, n := range notes {
		c, err := readCheckpoint(n)
		if err != nil {
			return nil, damaged(dir, err.Error())
		}
		if c.Size > number {
			p.Checkpoint, head = n, c.Head
			break
		}
	}
	if p.Checkpoint == nil || number < 0 {
		return nil, fail("no checkpoint covers such an entry yet; there is one every %s in which something happened", CheckpointEvery)
	}
	firsts, err := segmentsOf(dir)
	if err != nil {
		return nil, err
	}
	i := segmentFor(firsts, number)
	if i < 0 {
		return nil, fail("the segment with the entry was taken away")
	}
	p.Path, err = tlog.ProveRecord(head.Size, number, tlog.HashReaderFunc(func(indexes []int64) ([]tlog.Hash, error) {
		return p.hashes(dir, firsts[i:], head.Size, indexes)
	}))
	if err == nil && p.Line == "" { // the tree has one entry, whose path is empty
		_, err = p.hashes(dir, firsts[i:], head.Size, nil)
	}
	if err == nil {
		err = tlog.CheckRecord(p.Path, head.Size, head.Root, number, tlog.RecordHash([]byte(p.Line)))
	}
	if err != nil {
		return nil, fmt.Errorf("prove audit entry %d: %w", number, err)
	}
	return &p, nil
}

// hashes hashes the first size entries again to find the hashes of some subtrees,
// and the line of the entry on its way.
func (p *Proof) hashes(dir string, firsts []int64, size int64, indexes []int64) ([]tlog.Hash, error) {
	want := map[int64]tlog.Hash{}
	for _, i := range indexes {
		want[i] = tlog.Hash{}
	}
	keep := func(level int, n int64, h tlog.Hash) {
		i := tlog.StoredHashIndex(level, n)
		if _, ok := want[i]; ok {
			want[i] = h
		}
	}
	var t *tree
	var e Entry
	for s, err := range batches(dir, firsts) {
		if err != nil {
			return nil, err
		}
		if t == nil {
			t = &tree{s.tree.size, s.tree.peaks}
			t.each(keep)
		}
		for len(s.bytes) > 0 && t.size < size {
			h, _, err := s.entry(&e)
			if err != nil {
				return nil, err
			}
			if t.size == p.Number {
				p.Line = string(s.line[1:])
			}
			t.add(h, keep)
		}
		if t.size == size {
			break
		}
	}
	out := make([]tlog.Hash, len(indexes))
	for k, i := range indexes {
		out[k] = want[i]
	}
	return out, nil
}

// proofTitle is the first line of a proof.
const proofTitle = "tradepost audit proof 1"

// Text writes the proof as a file: what it says, the entry, its number, its path, a line
// for each head that was told, the checkpoint and the certificates.
func (p *Proof) Text() []byte {
	var b bytes.Buffer
	fmt.Fprintf(&b, "%s\n%s\nentry %d\n", proofTitle, p.Line, p.Number)
	for _, h := range p.Path {
		fmt.Fprintln(&b, h)
	}
	for _, size := range slices.Sorted(maps.Keys(p.Told)) {
		fmt.Fprintf(&b, "told %d", size)
		for _, h := range p.Told[size] {
			fmt.Fprintf(&b, " %s", h)
		}
		fmt.Fprintln(&b)
	}
	fmt.Fprintf(&b, "\n%s\n%s", p.Checkpoint, p.Certificates)
	return b.Bytes()
}

// ParseProof reads what Text wrote. It believes nothing; see Check.
func ParseProof(text []byte) (*Proof, error) {
	bad := func(err error) (*Proof, error) {
		return nil, &crm.Error{Code: crm.CodeInvalid, Op: "read audit proof", Message: "this is not a file that `tradepost audit prove` has written, or it was changed", Err: err}
	}
	parts := strings.SplitN(string(text), "\n\n", 4)
	if len(parts) != 4 {
		return bad(errors.New("a part is missing"))
	}
	lines := strings.Split(parts[0], "\n")
	if len(lines) < 3 || lines[0] != proofTitle {
		return bad(errors.New("the first lines are others"))
	}
	p := Proof{Line: lines[1], Checkpoint: []byte(parts[1] + "\n\n" + parts[2] + "\n"), Certificates: []byte(parts[3]), Told: map[int64]tlog.TreeProof{}}
	if _, err := fmt.Sscanf(lines[2], "entry %d", &p.Number); err != nil {
		return bad(err)
	}
	for _, line := range lines[3:] {
		if told, ok := strings.CutPrefix(line, "told "); ok {
			if err := p.parseTold(told); err != nil {
				return bad(err)
			}
			continue
		}
		h, err := parseHash(line)
		if err != nil {
			return bad(err)
		}
		p.Path = append(p.Path, h)
	}
	return &p, nil
}

// Check returns the checkpoint that the proof leads to, if one of the known signers has
// signed it and the entry was in the log then. Otherwise the error has crm.CodeTampered.
func (p *Proof) Check(known note.Verifiers) (Checkpoint, error) {
	c, err := openCheckpoint(p.Checkpoint, known)
	if err == nil {
		err = tlog.CheckRecord(p.Path, c.Size, c.Root, p.Number, tlog.RecordHash([]byte(p.Line)))
	}
	if err != nil {
		return c, &crm.Error{Code: crm.CodeTampered, Op: "check audit proof", Message: "it does not show that the entry was in the log", Err: err}
	}
	return c, nil
}
