package fsm

import (
	"fmt"

	"github.com/tradepost-crm/tradepost/crm"
)

// In a push entry, these prefix bytes mark a mutation that must be rejected without being evaluated. An
// unmarked mutation starts with its version byte, which is lower.
const (
	poisonMark = 255
	opaqueMark = 254 // like poisonMark, but the rejection omits the mutation's changes, because listing them also crashed
)

// A mutation is one crm.Mutation of a push, or the placeholder for one whose content was purged at its
// branch.
type mutation struct {
	*crm.Mutation               // if redacted, only its Header
	redacted      *crm.Redacted // nil unless the mutation is redacted
	poison        bool          // it has either prefix byte
	opaque        bool          // it has the opaqueMark prefix
	raw           []byte        // without the prefix byte
	chainHash     crm.ChainHash // the node's chain hash after this mutation
}

func readMutation(raw []byte) (*mutation, error) {
	if crm.IsRedacted(raw) {
		return readRedacted(raw)
	}
	out := &mutation{raw: raw}
	if len(raw) > 0 {
		out.opaque = raw[0] == opaqueMark
		out.poison = out.opaque || raw[0] == poisonMark
	}
	if out.poison {
		out.raw = raw[1:]
	}
	var err error
	if out.Mutation, err = crm.DecodeMutation(out.raw); err != nil {
		return nil, err
	}
	out.chainHash = crm.Chain(out.Prev, out.raw)
	return out, nil
}

func readRedacted(raw []byte) (*mutation, error) {
	redacted, err := crm.DecodeRedacted(raw)
	if err != nil {
		return nil, err
	}
	return &mutation{Mutation: redacted.Header(), redacted: &redacted, raw: raw, chainHash: redacted.After}, nil
}

// errorItem describes the mutation for the Item field of a crm.Error.
func (m *mutation) errorItem() string { return fmt.Sprintf("edit %d of node %d", m.Seq, m.Node) }
