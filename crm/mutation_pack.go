package crm

// MaxOpsBytes is the budget in bytes for the ops of one edit. It leaves room for the mutation's header and
// for the document numbers and prices that a node fills in.
const MaxOpsBytes = MaxEdit * 3 / 4

// EncodedSize returns the size in bytes of an encoded mutation that holds only these ops.
func EncodedSize(ops ...Op) int { return len(AppendMutation(nil, &Mutation{Ops: ops})) }

// PackEdits combines consecutive groups of ops into edits of at most MaxOpsBytes bytes and MaxOps ops. A
// group is never split, so an oversized group gets an edit of its own.
func PackEdits(groups [][]Op) (edits [][]Op) {
	remaining := 0
	for _, group := range groups {
		size := EncodedSize(group...)
		if remaining -= size; remaining < 0 || len(edits[len(edits)-1])+len(group) > MaxOps {
			edits, remaining = append(edits, nil), MaxOpsBytes-size
		}
		edits[len(edits)-1] = append(edits[len(edits)-1], group...)
	}
	return edits
}
