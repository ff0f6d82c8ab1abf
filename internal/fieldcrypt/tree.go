package fieldcrypt

import (
	"cmp"
	"crypto/sha256"
	"encoding/binary"
	"slices"

	"github.com/tradepost-crm/tradepost/crm"
)

const (
	keySize = sha256.Size
	fan     = 2  // bits that a step down the tree takes
	depth   = 32 // steps to a leaf
)

// A leaf is where the key of a record is in the tree. Two of 10 million records share one with
// a probability of 1 in 370,000.
type leaf uint64

func leafOf(id crm.RecordID) leaf {
	h := sha256.Sum256(append([]byte("tradepost seal leaf"), id[:]...))
	return leaf(binary.BigEndian.Uint64(h[:]))
}

// A branch is a node of the tree: all keys below follow from its key.
type branch struct {
	steps uint8 // from the top
	first leaf  // below it
	key   [keySize]byte
}

// span is how many leaves are below it, less one.
func (b *branch) span() leaf { return ^leaf(0) >> (fan * b.steps) } // 0 at a leaf

func (b *branch) covers(l leaf) bool { return l >= b.first && l-b.first <= b.span() }

// child returns the node below b on the way to l.
func (b *branch) child(l leaf) branch {
	shift := 64 - fan*(uint(b.steps)+1)
	digit := l >> shift & (1<<fan - 1)
	var in [keySize + 1]byte
	copy(in[:], b.key[:])
	in[keySize] = byte(digit)
	return branch{b.steps + 1, b.first | digit<<shift, sha256.Sum256(in[:])}
}

// A tree is the nodes from which all keys follow that are not destroyed, by first: no two
// cover one leaf.
type tree []branch

// above returns the node of t that covers l, -1 if the key at l is destroyed.
func (t tree) above(l leaf) int {
	i, found := slices.BinarySearchFunc(t, l, func(b branch, l leaf) int { return cmp.Compare(b.first, l) })
	if !found {
		i--
	}
	if i < 0 || !t[i].covers(l) {
		return -1
	}
	return i
}

// key returns the key at l, false if it is destroyed.
func (t tree) key(l leaf) ([keySize]byte, bool) {
	i := t.above(l)
	if i < 0 {
		return [keySize]byte{}, false
	}
	var in [keySize + 1]byte // as in child, without the way there: this is most of the work of opening a value
	copy(in[:], t[i].key[:])
	for steps := uint(t[i].steps); steps < depth; steps++ {
		in[keySize] = byte(l >> (64 - fan*(steps+1)) & (1<<fan - 1))
		key := sha256.Sum256(in[:])
		copy(in[:], key[:])
	}
	return [keySize]byte(in[:keySize]), true
}

// without returns the tree from which the keys at the leaves, which rise, do not follow.
func (t tree) without(gone []leaf) tree {
	out := make(tree, 0, len(t))
	for _, b := range t {
		out = b.prune(gone, out)
	}
	return out
}

// prune appends the nodes below b, or b itself, from which all its keys follow but those at the
// leaves.
func (b branch) prune(gone []leaf, out tree) tree {
	from, _ := slices.BinarySearch(gone, b.first)
	to := from
	for to < len(gone) && b.covers(gone[to]) {
		to++
	}
	switch gone = gone[from:to]; {
	case len(gone) == 0:
		return append(out, b)
	case b.steps == depth:
		return out
	}
	for digit := range leaf(1 << fan) {
		out = b.child(b.first|digit<<(64-fan*(uint(b.steps)+1))).prune(gone, out)
	}
	return out
}

const branchSize = 1 + 8 + keySize

func (t tree) encode() []byte {
	out := make([]byte, 0, len(t)*branchSize)
	for _, b := range t {
		out = append(out, b.steps)
		out = binary.BigEndian.AppendUint64(out, uint64(b.first))
		out = append(out, b.key[:]...)
	}
	return out
}

// decodeTree reads what encode wrote; false if that is no tree.
func decodeTree(in []byte) (tree, bool) {
	if len(in)%branchSize != 0 {
		return nil, false
	}
	out := make(tree, 0, len(in)/branchSize)
	for ; len(in) > 0; in = in[branchSize:] {
		b := branch{steps: in[0], first: leaf(binary.BigEndian.Uint64(in[1:]))}
		copy(b.key[:], in[9:])
		if b.steps > depth || b.first&b.span() != 0 {
			return nil, false
		}
		if n := len(out); n > 0 && (out[n-1].first >= b.first || out[n-1].covers(b.first)) {
			return nil, false
		}
		out = append(out, b)
	}
	return out, true
}
