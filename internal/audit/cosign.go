package audit

import (
	"cmp"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strconv"
	"strings"

	"golang.org/x/mod/sumdb/note"
	"golang.org/x/mod/sumdb/tlog"

	"github.com/tradepost-crm/tradepost/crm"
)

// AddConsistencyProofs extends p, which Prove built from the log in dir, with proofs that its checkpoint
// is consistent with the tree heads that the node reported to other nodes. Other nodes require these
// before they co-sign. An inconsistency is reported as crm.CodeTampered.
func (p *Proof) AddConsistencyProofs(dir string, reported []Head) error {
	c, err := parseUnverifiedCheckpoint(p.Checkpoint)
	if err != nil {
		return err
	}
	reported = relevantHeads(c.Size, reported)
	segmentStarts, err := listSegments(dir)
	if err != nil || len(reported) == 0 {
		return err
	}
	i := segmentFor(segmentStarts, min(c.Size, reported[0].Size))
	if i < 0 {
		const message = "the segment that contains this reported tree head was deleted"
		return &crm.Error{Code: crm.CodeNotFound, Op: "prove audit entry", Item: reported[0].String(), Message: message}
	}
	p.Consistency, err = treeProofs(c.Size, reported, func(indexes []int64) ([]tlog.Hash, error) {
		return p.subtreeHashes(dir, segmentStarts[i:], max(c.Size, reported[len(reported)-1].Size), indexes)
	})
	if err != nil {
		return err
	}
	return p.checkConsistency(c.Head, reported)
}

// treeProofs builds a consistency proof between each tree head and the tree of the given size. It calls
// read only once, because a call may scan the whole log.
func treeProofs(size int64, reported []Head, read tlog.HashReaderFunc) (map[int64]tlog.TreeProof, error) {
	proofs, hashByIndex := map[int64]tlog.TreeProof{}, map[int64]tlog.Hash{}
	prove := func() (err error) {
		for _, h := range reported {
			proofs[h.Size], err = tlog.ProveTree(max(size, h.Size), min(size, h.Size), tlog.HashReaderFunc(func(indexes []int64) ([]tlog.Hash, error) {
				out := make([]tlog.Hash, len(indexes))
				for k, i := range indexes {
					out[k] = hashByIndex[i]
					hashByIndex[i] = out[k]
				}
				return out, nil
			}))
			if err != nil {
				return err
			}
		}
		return nil
	}
	if err := prove(); err != nil { // the first pass only collects the required indexes as keys of hashByIndex
		return nil, err
	}
	indexes := slices.Collect(maps.Keys(hashByIndex))
	hashes, err := read(indexes)
	if err != nil {
		return nil, err
	}
	for k, i := range indexes {
		hashByIndex[i] = hashes[k]
	}
	return proofs, prove()
}

// parseConsistency parses a consistency proof line, without its keyword.
func (p *Proof) parseConsistency(text string) error {
	words := strings.Fields(text)
	if len(words) == 0 {
		return errors.New("missing tree head size")
	}
	size, err := strconv.ParseInt(words[0], 10, 64)
	if err != nil {
		return err
	}
	tree := make(tlog.TreeProof, len(words)-1)
	for i := range tree {
		if tree[i], err = parseHash(words[i+1]); err != nil {
			return err
		}
	}
	p.Consistency[size] = tree
	return nil
}

// relevantHeads returns, sorted by size, the reported tree heads that a checkpoint of the given size must be
// checked against: all smaller ones, and the first one that is at least as large. Larger tree heads need no
// separate check.
func relevantHeads(size int64, reported []Head) []Head {
	reported = slices.SortedFunc(slices.Values(reported), func(a, b Head) int { return cmp.Compare(a.Size, b.Size) })
	reported = slices.DeleteFunc(reported, func(h Head) bool { return h.Size < 1 })
	if i := slices.IndexFunc(reported, func(h Head) bool { return h.Size >= size }); i >= 0 {
		next := reported[i].Size
		return slices.DeleteFunc(reported, func(h Head) bool { return h.Size > next })
	}
	return reported
}

func (p *Proof) checkConsistency(c Head, reported []Head) error {
	for _, h := range relevantHeads(c.Size, reported) {
		tree, ok := p.Consistency[h.Size]
		if !ok {
			const message = "the proof has no consistency proof for this reported tree head; " +
				"regenerate it with `tradepost audit prove --published`"
			return &crm.Error{Code: crm.CodeInvalid, Op: "co-sign audit proof", Item: h.String(), Message: message}
		}
		older, newer := c, h
		if older.Size > newer.Size {
			older, newer = newer, older
		}
		if err := tlog.CheckTree(tree, newer.Size, newer.Root, older.Size, older.Root); err != nil {
			const message = "the node reported this tree head, but it is inconsistent with the signed log"
			return &crm.Error{Code: crm.CodeTampered, Op: "compare audit log", Item: h.String(), Message: message, Err: err}
		}
	}
	return nil
}

// Cosign adds another node's signature to the checkpoint, along with its PEM certificate. verifiers checks
// the existing signatures, and reported holds the tree heads that the log's node has reported. If the
// checkpoint is inconsistent with any of them, the error has code crm.CodeTampered.
func (p *Proof) Cosign(verifiers note.Verifiers, reported []Head, signer note.Signer, certificate []byte) error {
	c, err := p.Check(verifiers)
	if err != nil {
		return err
	}
	if slices.Contains(c.Signers, signer.Name()) {
		const message = "this node has already signed the proof; co-sign it on a node at another site"
		return &crm.Error{Code: crm.CodeInvalid, Op: "co-sign audit proof", Item: signer.Name(), Message: message}
	}
	if err := p.checkConsistency(c.Head, reported); err != nil {
		return err
	}
	n, err := note.Open(p.Checkpoint, verifiers)
	if err == nil {
		p.Checkpoint, err = note.Sign(n, signer)
	}
	if err != nil {
		return fmt.Errorf("co-sign audit proof: %w", err)
	}
	p.Certificates = slices.Concat(p.Certificates, certificate)
	return nil
}
