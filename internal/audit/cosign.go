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

// Tie adds to the proof, which Prove has made from the log in dir, that its checkpoint is
// of one log with the heads that the node has told others. Without that no other node
// co-signs it. If it is not so, the error has crm.CodeTampered.
func (p *Proof) Tie(dir string, told []Head) error {
	c, err := readCheckpoint(p.Checkpoint)
	if err != nil {
		return err
	}
	told = around(c.Size, told)
	firsts, err := segmentsOf(dir)
	if err != nil || len(told) == 0 {
		return err
	}
	i := segmentFor(firsts, min(c.Size, told[0].Size))
	if i < 0 {
		return &crm.Error{Code: crm.CodeNotFound, Op: "prove audit entry", Item: told[0].String(), Message: "the segment up to this head, which others were told, was taken away"}
	}
	p.Told, err = treeProofs(c.Size, told, func(indexes []int64) ([]tlog.Hash, error) {
		return p.hashes(dir, firsts[i:], max(c.Size, told[len(told)-1].Size), indexes)
	})
	if err != nil {
		return err
	}
	return p.fits(c.Head, told)
}

// treeProofs proves for each head that it and a tree of size entries are of one log. It
// reads once for all, since that may be the whole log.
func treeProofs(size int64, told []Head, read tlog.HashReaderFunc) (map[int64]tlog.TreeProof, error) {
	proofs, found := map[int64]tlog.TreeProof{}, map[int64]tlog.Hash{}
	prove := func() (err error) {
		for _, h := range told {
			proofs[h.Size], err = tlog.ProveTree(max(size, h.Size), min(size, h.Size), tlog.HashReaderFunc(func(indexes []int64) ([]tlog.Hash, error) {
				out := make([]tlog.Hash, len(indexes))
				for k, i := range indexes {
					out[k] = found[i]
					found[i] = out[k]
				}
				return out, nil
			}))
			if err != nil {
				return err
			}
		}
		return nil
	}
	if err := prove(); err != nil { // now found has each index that it takes, but no hash
		return nil, err
	}
	indexes := slices.Collect(maps.Keys(found))
	hashes, err := read(indexes)
	if err != nil {
		return nil, err
	}
	for k, i := range indexes {
		found[i] = hashes[k]
	}
	return proofs, prove()
}

// parseTold reads what follows "told" in the text of a proof.
func (p *Proof) parseTold(text string) error {
	words := strings.Fields(text)
	if len(words) == 0 {
		return errors.New("the size of a head is missing")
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
	p.Told[size] = tree
	return nil
}

// around returns the heads that a checkpoint of size entries has to fit, by size: those
// before it, and the next one, which stands for all after it.
func around(size int64, told []Head) []Head {
	told = slices.SortedFunc(slices.Values(told), func(a, b Head) int { return cmp.Compare(a.Size, b.Size) })
	told = slices.DeleteFunc(told, func(h Head) bool { return h.Size < 1 })
	if i := slices.IndexFunc(told, func(h Head) bool { return h.Size >= size }); i >= 0 {
		next := told[i].Size
		return slices.DeleteFunc(told, func(h Head) bool { return h.Size > next })
	}
	return told
}

func (p *Proof) fits(c Head, told []Head) error {
	for _, h := range around(c.Size, told) {
		tree, ok := p.Told[h.Size]
		if !ok {
			return &crm.Error{Code: crm.CodeInvalid, Op: "co-sign audit proof", Item: h.String(), Message: "the proof does not say how it fits this head, which its node has told; make it again with `tradepost audit prove --told`"}
		}
		old, now := c, h
		if old.Size > now.Size {
			old, now = now, old
		}
		if err := tlog.CheckTree(tree, now.Size, now.Root, old.Size, old.Root); err != nil {
			return &crm.Error{Code: crm.CodeTampered, Op: "compare audit log", Item: h.String(), Message: "the node has told the others this head, and it is not one of the log that was signed", Err: err}
		}
	}
	return nil
}

// Cosign adds the signature of another node to the checkpoint, and its certificate, in PEM.
// known are those who have signed so far; told is what the log's node has told. If the
// checkpoint is not of one log with all that was told, the error has crm.CodeTampered.
func (p *Proof) Cosign(known note.Verifiers, told []Head, by note.Signer, certificate []byte) error {
	c, err := p.Check(known)
	if err != nil {
		return err
	}
	if slices.Contains(c.Signers, by.Name()) {
		return &crm.Error{Code: crm.CodeInvalid, Op: "co-sign audit proof", Item: by.Name(), Message: "this node has signed it already; take it to a node of another site"}
	}
	if err := p.fits(c.Head, told); err != nil {
		return err
	}
	n, err := note.Open(p.Checkpoint, known)
	if err == nil {
		p.Checkpoint, err = note.Sign(n, by)
	}
	if err != nil {
		return fmt.Errorf("co-sign audit proof: %w", err)
	}
	p.Certificates = slices.Concat(p.Certificates, certificate)
	return nil
}
