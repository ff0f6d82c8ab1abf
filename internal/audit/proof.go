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

// A Proof is an inclusion proof: it shows that an entry was in a log when the node signed a checkpoint.
type Proof struct {
	Line   string // the entry's JSON line
	Number int64  // the entry's number
	Path   tlog.RecordProof
	// Consistency holds the consistency proofs for the tree heads that the node reported to the masters, keyed by
	// tree size. See AddConsistencyProofs.
	Consistency  map[int64]tlog.TreeProof
	Checkpoint   []byte // the signed note
	Certificates []byte // PEM certificates of all signers, so that a verifier needs only the cluster CA
}

// Prove builds the inclusion proof for an entry of the log in dir, against the first checkpoint that
// covers it.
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
		c, err := parseUnverifiedCheckpoint(n)
		if err != nil {
			return nil, corruptError(dir, err.Error())
		}
		if c.Size > number {
			p.Checkpoint, head = n, c.Head
			break
		}
	}
	if p.Checkpoint == nil || number < 0 {
		return nil, fail("no checkpoint covers this entry yet; new entries are signed every %s", CheckpointEvery)
	}
	segmentStarts, err := listSegments(dir)
	if err != nil {
		return nil, err
	}
	i := segmentFor(segmentStarts, number)
	if i < 0 {
		return nil, fail("the segment that contains the entry was deleted")
	}
	p.Path, err = tlog.ProveRecord(head.Size, number, tlog.HashReaderFunc(func(indexes []int64) ([]tlog.Hash, error) {
		return p.subtreeHashes(dir, segmentStarts[i:], head.Size, indexes)
	}))
	if err == nil && p.Line == "" { // with a single entry the path is empty, so ProveRecord read nothing and p.Line is not set yet
		_, err = p.subtreeHashes(dir, segmentStarts[i:], head.Size, nil)
	}
	if err == nil {
		err = tlog.CheckRecord(p.Path, head.Size, head.Root, number, tlog.RecordHash([]byte(p.Line)))
	}
	if err != nil {
		return nil, fmt.Errorf("prove audit entry %d: %w", number, err)
	}
	return &p, nil
}

// subtreeHashes rehashes the first size entries and returns the subtree hashes at indexes. It also sets
// p.Line when it reads the entry being proved.
func (p *Proof) subtreeHashes(dir string, segmentStarts []int64, size int64, indexes []int64) ([]tlog.Hash, error) {
	hashByIndex := map[int64]tlog.Hash{}
	for _, i := range indexes {
		hashByIndex[i] = tlog.Hash{}
	}
	saveIfRequested := func(level int, n int64, h tlog.Hash) {
		i := tlog.StoredHashIndex(level, n)
		if _, ok := hashByIndex[i]; ok {
			hashByIndex[i] = h
		}
	}
	var t *tree
	var e Entry
	for s, err := range batches(dir, segmentStarts) {
		if err != nil {
			return nil, err
		}
		if t == nil {
			t = &tree{s.tree.size, s.tree.peaks}
			t.visitPeaks(saveIfRequested)
		}
		for len(s.unreadBatch) > 0 && t.size < size {
			h, _, err := s.readAndHashEntry(&e)
			if err != nil {
				return nil, err
			}
			if t.size == p.Number {
				p.Line = string(s.line[1:])
			}
			t.add(h, saveIfRequested)
		}
		if t.size == size {
			break
		}
	}
	out := make([]tlog.Hash, len(indexes))
	for k, i := range indexes {
		out[k] = hashByIndex[i]
	}
	return out, nil
}

// proofTitle is the first line of a proof.
const proofTitle = "tradepost audit proof 1"

// Text encodes the proof as a file: the title, the entry, its number, its path, one line per consistency
// proof, the checkpoint and the certificates.
func (p *Proof) Text() []byte {
	var b bytes.Buffer
	fmt.Fprintf(&b, "%s\n%s\nentry %d\n", proofTitle, p.Line, p.Number)
	for _, h := range p.Path {
		fmt.Fprintln(&b, h)
	}
	for _, size := range slices.Sorted(maps.Keys(p.Consistency)) {
		fmt.Fprintf(&b, "consistency %d", size)
		for _, h := range p.Consistency[size] {
			fmt.Fprintf(&b, " %s", h)
		}
		fmt.Fprintln(&b)
	}
	fmt.Fprintf(&b, "\n%s\n%s", p.Checkpoint, p.Certificates)
	return b.Bytes()
}

// ParseProof parses the output of [Proof.Text]. It does not verify the proof; see [Proof.Check].
func ParseProof(text []byte) (*Proof, error) {
	invalid := func(err error) (*Proof, error) {
		const message = "the file was not written by `tradepost audit prove`, or was modified"
		return nil, &crm.Error{Code: crm.CodeInvalid, Op: "read audit proof", Message: message, Err: err}
	}
	parts := strings.SplitN(string(text), "\n\n", 4)
	if len(parts) != 4 {
		return invalid(errors.New("missing section"))
	}
	lines := strings.Split(parts[0], "\n")
	if len(lines) < 3 || lines[0] != proofTitle {
		return invalid(errors.New("invalid header"))
	}
	p := Proof{Line: lines[1], Checkpoint: []byte(parts[1] + "\n\n" + parts[2] + "\n"), Certificates: []byte(parts[3]), Consistency: map[int64]tlog.TreeProof{}}
	if _, err := fmt.Sscanf(lines[2], "entry %d", &p.Number); err != nil {
		return invalid(err)
	}
	for _, line := range lines[3:] {
		if rest, ok := strings.CutPrefix(line, "consistency "); ok {
			if err := p.parseConsistency(rest); err != nil {
				return invalid(err)
			}
			continue
		}
		h, err := parseHash(line)
		if err != nil {
			return invalid(err)
		}
		p.Path = append(p.Path, h)
	}
	return &p, nil
}

// Check verifies that a known signer signed the checkpoint and that it includes the entry, and returns the
// checkpoint. Otherwise the error has code crm.CodeTampered.
func (p *Proof) Check(verifiers note.Verifiers) (Checkpoint, error) {
	c, err := verifyCheckpoint(p.Checkpoint, verifiers)
	if err == nil {
		err = tlog.CheckRecord(p.Path, c.Size, c.Root, p.Number, tlog.RecordHash([]byte(p.Line)))
	}
	if err != nil {
		return c, &crm.Error{Code: crm.CodeTampered, Op: "check audit proof", Message: "the proof does not show that the entry was in the log", Err: err}
	}
	return c, nil
}
