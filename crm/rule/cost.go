package rule

import (
	"cel.dev/cel-go/common/cost"
	"cel.dev/cel-go/common/types/ref"

	"github.com/tradepost-crm/tradepost/crm"
)

// stepBytes is the number of bytes that can be compared or searched in about one evaluation step.
const stepBytes = 64

// lengthCost charges each call in a loop by the length of its arguments, because a list element can be a
// long text.
type lengthCost struct{}

var _ cost.ActualCostEstimator = lengthCost{}

func (lengthCost) CallCost(_, _ string, args []ref.Val, _ ref.Val) *uint64 {
	steps := uint64(1)
	for _, a := range args {
		if d, ok := a.(celValue); ok {
			steps += uint64(comparedBytes(d.v) / stepBytes)
		}
	}
	return &steps
}

// comparedBytes estimates how many bytes are read to compare the value. A long text counts as an ordinary one of the
// largest size, so that a rule that can read any ordinary text can also read any email.
func comparedBytes(v crm.Value) int {
	n := min(len(v.Str()), crm.MaxText)
	for _, e := range v.Set() {
		n += stepBytes + len(e)
	}
	return n
}
