package fieldcrypt

import (
	"cmp"
	"crypto/sha256"
	"encoding/binary"
	"slices"

	"github.com/tradepost-crm/tradepost/crm"
)

const (
	keySize      = sha256.Size
	bitsPerLevel = 2  // bits consumed per tree level
	treeDepth    = 32 // levels from the root to a leaf
)

// A leaf is the position of a record's key in the tree. Among 10 million records, the probability of a
// collision is 1 in 370,000.
type leaf uint64

func leafOf(ref crm.RecordRef) leaf {
	h := sha256.Sum256(append(binary.BigEndian.AppendUint16([]byte("tradepost seal leaf"), uint16(ref.Entity)), ref.ID[:]...))
	return leaf(binary.BigEndian.Uint64(h[:]))
}

// A treeNode is a node of the key tree. All keys below it are derived from its key.
type treeNode struct {
	level     uint8 // depth below the root
	firstLeaf leaf  // the first leaf below it
	key       [keySize]byte
}

// lastLeafOffset returns the distance from the node's first leaf to its last: the number of leaves below
// it, minus one.
func (node *treeNode) lastLeafOffset() leaf { return ^leaf(0) >> (bitsPerLevel * node.level) } // 0 at a leaf

func (node *treeNode) covers(l leaf) bool {
	return l >= node.firstLeaf && l-node.firstLeaf <= node.lastLeafOffset()
}

// child returns the node's child on the path to l.
func (node *treeNode) child(l leaf) treeNode {
	shift := 64 - bitsPerLevel*(uint(node.level)+1)
	digit := l >> shift & (1<<bitsPerLevel - 1)
	var in [keySize + 1]byte
	copy(in[:], node.key[:])
	in[keySize] = byte(digit)
	return treeNode{node.level + 1, node.firstLeaf | digit<<shift, sha256.Sum256(in[:])}
}

// A tree is the set of nodes that derive all remaining keys, sorted by first leaf. No two nodes cover the
// same leaf.
type tree []treeNode

// coveringNode returns the index of the node that covers l, or -1 if the key at l is destroyed.
func (t tree) coveringNode(l leaf) int {
	i, found := slices.BinarySearchFunc(t, l, func(node treeNode, l leaf) int { return cmp.Compare(node.firstLeaf, l) })
	if !found {
		i--
	}
	if i < 0 || !t[i].covers(l) {
		return -1
	}
	return i
}

// key returns the key at l, or false if it is destroyed.
func (t tree) key(l leaf) ([keySize]byte, bool) {
	i := t.coveringNode(l)
	if i < 0 {
		return [keySize]byte{}, false
	}
	var in [keySize + 1]byte // the loop below inlines child without computing leaf positions, because it dominates decryption time
	copy(in[:], t[i].key[:])
	for level := uint(t[i].level); level < treeDepth; level++ {
		in[keySize] = byte(l >> (64 - bitsPerLevel*(level+1)) & (1<<bitsPerLevel - 1))
		key := sha256.Sum256(in[:])
		copy(in[:], key[:])
	}
	return [keySize]byte(in[:keySize]), true
}

// without returns a tree that cannot derive the keys at the given leaves, which must be sorted.
func (t tree) without(punctured []leaf) tree {
	out := make(tree, 0, len(t))
	for _, node := range t {
		out = node.appendWithout(punctured, out)
	}
	return out
}

// appendWithout appends to out the nodes (this one or its descendants) that derive all of this node's keys
// except those at the punctured leaves.
func (node treeNode) appendWithout(punctured []leaf, out tree) tree {
	from, _ := slices.BinarySearch(punctured, node.firstLeaf)
	to := from
	for to < len(punctured) && node.covers(punctured[to]) {
		to++
	}
	switch punctured = punctured[from:to]; {
	case len(punctured) == 0:
		return append(out, node)
	case node.level == treeDepth:
		return out
	}
	for digit := range leaf(1 << bitsPerLevel) {
		out = node.child(node.firstLeaf|digit<<(64-bitsPerLevel*(uint(node.level)+1))).appendWithout(punctured, out)
	}
	return out
}

const treeNodeSize = 1 + 8 + keySize

func (t tree) encode() []byte {
	out := make([]byte, 0, len(t)*treeNodeSize)
	for _, node := range t {
		out = append(out, node.level)
		out = binary.BigEndian.AppendUint64(out, uint64(node.firstLeaf))
		out = append(out, node.key[:]...)
	}
	return out
}

// decodeTree parses the output of encode. It returns false if the tree is invalid.
func decodeTree(in []byte) (tree, bool) {
	if len(in)%treeNodeSize != 0 {
		return nil, false
	}
	out := make(tree, 0, len(in)/treeNodeSize)
	for ; len(in) > 0; in = in[treeNodeSize:] {
		node := treeNode{level: in[0], firstLeaf: leaf(binary.BigEndian.Uint64(in[1:]))}
		copy(node.key[:], in[9:])
		if node.level > treeDepth || node.firstLeaf&node.lastLeafOffset() != 0 {
			return nil, false
		}
		if n := len(out); n > 0 && (out[n-1].firstLeaf >= node.firstLeaf || out[n-1].covers(node.firstLeaf)) {
			return nil, false
		}
		out = append(out, node)
	}
	return out, true
}
