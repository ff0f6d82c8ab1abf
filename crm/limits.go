package crm

// Limits on a mutation, in addition to MaxMutation. A replica reports a violation to the author. If a node
// skips that check, the mutation is rejected when it is decided, and still consumes its Seq.
const (
	MaxName            = 255     // bytes in the actor name, which is stored with every value that the mutation sets, and in the intent
	MaxOps             = 1000    // number of ops, and number of guards
	MaxSetElementBytes = 255     // bytes in one set element
	MaxSetElements     = 4096    // elements in a set after an edit adds to it
	MaxReviewBytes     = 4 << 20 // total bytes of the review items that a mutation creates; the items of one op may take it over the limit
)

// Limits on one record. Every record must fit in a feed batch: a record too large for a frame would stall
// every replica of its territory.
const (
	MaxRecord        = 768 << 10      // total bytes of values
	MaxEncodedRecord = 1<<20 - 64<<10 // bytes of the AppendRecord encoding, including stamps
)
