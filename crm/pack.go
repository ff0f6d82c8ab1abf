package crm

// OpsRoom is how many bytes of ops to put into one edit. It leaves the Mutation room for its head, and
// for the numbers and prices that a node fills in.
const OpsRoom = MaxMutation * 3 / 4

// SizeOf returns the bytes of a Mutation that has nothing but these ops.
func SizeOf(ops ...Op) int { return len(AppendMutation(nil, &Mutation{Ops: ops})) }

// Pack joins neighbouring steps into edits of at most OpsRoom bytes and MaxOps ops. A step is never
// divided: one that is larger stands alone.
func Pack(steps [][]Op) (edits [][]Op) {
	room := 0
	for _, step := range steps {
		size := SizeOf(step...)
		if room -= size; room < 0 || len(edits[len(edits)-1])+len(step) > MaxOps {
			edits, room = append(edits, nil), OpsRoom-size
		}
		edits[len(edits)-1] = append(edits[len(edits)-1], step...)
	}
	return edits
}
