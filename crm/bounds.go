package crm

// What a Mutation may hold besides being at most MaxMutation long. A branch tells
// its author; a Mutation of a node that does not ask is rejected when it is
// decided, so that it takes its Seq like any other.
const (
	MaxName    = 255     // bytes of the actor, which every value that it sets keeps, and of the intent
	MaxOps     = 1000    // ops, and guards
	MaxMember  = 255     // bytes of an element of a set
	MaxMembers = 4096    // elements of a set that an edit adds to
	MaxNotes   = 4 << 20 // bytes that it adds to the attention list, give or take one op's
)

// What one record may hold. A batch of the feed must be able to carry it: a record
// that no frame holds would keep every replica of its territory where it is.
const (
	MaxRecord  = 768 << 10      // bytes of its values
	MaxEncoded = 1<<20 - 64<<10 // bytes that AppendRecord makes of it, with who set what
)
