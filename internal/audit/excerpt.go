package audit

import (
	"crypto/x509"
	"encoding/binary"
	"fmt"
	"math/bits"
	"strings"

	"golang.org/x/mod/sumdb/tlog"

	"github.com/tradepost-crm/tradepost/crm"
	"github.com/tradepost-crm/tradepost/internal/auth"
)

// Limits of an excerpt. A [Reader] ends one after the entry that reaches a target. The limits leave room for the
// largest entry; see maxEntryRecords.
const (
	MaxExcerpt   = 4 << 20 // bytes
	targetBytes  = 64 << 10
	maxWeight    = 16 << 20 // see Entry.weight
	targetWeight = 4 << 20
	maxStatement = 8 << 10 // bytes
	maxNumber    = 1e15    // fits the name of a segment
)

// An Excerpt is a range of a log's entries that can be verified without the rest of the log.
type Excerpt struct {
	Data       []byte    // see docs/internals/protocol.md
	Start, End int64     // entry numbers; End is exclusive
	Root       tlog.Hash // of the log up to End; zero without Data
}

// An excerpt is a decoded [Excerpt].
type excerpt struct {
	statement []byte // the node's signature of the last tree head; a master may forward entries without one
	oldest    int64  // the first entry that the sender has
	before    tree
	entries   []Entry
	leaves    []tlog.Hash
	heads     []Head // heads[i] is the tree head before entries[i]; the last is the one after all
	weight    int
}

func (x *excerpt) end() Head { return x.heads[len(x.heads)-1] }

// encode returns the header of x, followed by packed entries.
func (x *excerpt) encode(packed []byte) []byte {
	b := binary.AppendUvarint(appendString(nil, string(x.statement)), uint64(x.oldest))
	return append(x.before.appendTo(b), packed...)
}

// rangeLine is the last line of the signed text. It keeps a relay from cutting off the first entries.
func (x *excerpt) rangeLine() string {
	return fmt.Sprintf("start %d, oldest %d\n", x.before.size, x.oldest)
}

func excerptError(format string, args ...any) error {
	return &crm.Error{Code: crm.CodeTampered, Op: "receive audit entries",
		Message: fmt.Sprintf(format, args...) + "; check the node that sent them"}
}

// decodeExcerpt decodes and hashes untrusted data.
func decodeExcerpt(data []byte) (*excerpt, error) {
	u := unpacker{unreadBatch: data, malformed: len(data) > MaxExcerpt}
	x := &excerpt{statement: u.take(u.uvarint(maxStatement))}
	x.oldest = int64(u.uvarint(maxNumber))
	x.before.size = int64(u.uvarint(maxNumber))
	for b := u.take(uint64(bits.OnesCount64(uint64(x.before.size))) * tlog.HashSize); len(b) > 0; b = b[tlog.HashSize:] {
		x.before.peaks = append(x.before.peaks, tlog.Hash(b))
	}
	if u.malformed {
		return nil, excerptError("the header is malformed")
	}
	t, line := x.before.clone(), []byte{0}
	for x.heads = []Head{t.head()}; len(u.unreadBatch) > 0; {
		var e Entry
		fingerprint, err := u.readEntry(&e)
		if x.weight += e.weight(); err != nil || x.weight > maxWeight {
			return nil, excerptError("entry %d is malformed or too large", t.size)
		}
		line = e.AppendLine(line[:1])
		h := leafHash(line)
		if fingerprint != fingerprintOf(h, t.size) {
			return nil, excerptError("entry %d was modified", t.size)
		}
		t.add(h, nil)
		x.entries, x.leaves, x.heads = append(x.entries, e), append(x.leaves, h), append(x.heads, t.head())
	}
	return x, nil
}

// verify returns an error unless node has signed exactly these entries.
func (x *excerpt) verify(node crm.NodeID, ca *x509.Certificate) error {
	c, text, err := openStatement(x.statement, node, ca)
	if err != nil {
		return excerptError("%v", err)
	}
	if c.Head != x.end() || !strings.HasSuffix(text, "\n"+x.rangeLine()) {
		return excerptError("the entries are not those that node %d signed", node)
	}
	return nil
}

// openStatement verifies a checkpoint that carries the certificate of its node.
func openStatement(statement []byte, node crm.NodeID, ca *x509.Certificate) (c Checkpoint, text string, err error) {
	text, signer, err := auth.OpenStatement(statement, ca)
	if err != nil {
		return c, "", err
	}
	if id, err := auth.ParseIdentity(signer); err != nil || crm.NodeID(id.Node) != node {
		return c, "", fmt.Errorf("the signature is not that of node %d", node)
	}
	c, err = parseCheckpoint(text)
	return c, text, err
}
