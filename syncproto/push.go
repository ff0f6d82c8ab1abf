package syncproto

import (
	"fmt"

	"github.com/tradepost-crm/tradepost/crm"
)

// MaxPush is the maximum total size of the mutations in one Push or Forward, in bytes of their canonical
// encoding.
const MaxPush = 256 << 10

// A Push carries consecutive mutations of the sending replica.
type Push struct {
	First     crm.Seq  // sequence number of Mutations[0]
	Mutations [][]byte // canonical encodings, at least one, at most MaxPush together
	Remaining uint32   // how far the outbox extends beyond Mutations, in sequence numbers

	// BackdateMillis is how far the replica's clock was set back after it made Mutations.
	BackdateMillis uint64
}

// Kind returns KindPush.
func (*Push) Kind() Kind { return KindPush }

func (f *Push) fields(c *codec) {
	number(c, "first", &f.First)
	number(c, "remaining", &f.Remaining)
	numberAtMost(c, "backdate_ms", &f.BackdateMillis, maxMillis)
	c.mutations("mutations", &f.Mutations)
}

func (c *codec) mutations(name string, v *[][]byte) {
	total := 0
	walkList(c, name, v, MaxPush/minMutationSize, 1+minMutationSize, func(m *[]byte) {
		c.bytes("encoding", m, minMutationSize, crm.MaxMutation)
		if total += len(*m); total > MaxPush {
			c.fail("encoding", "%d bytes of mutations exceed the maximum of %d", total, MaxPush)
		}
	})
	if len(*v) == 0 {
		c.fail(name, "no mutation")
	}
}

// minMutationSize is the minimum size of a canonical encoding: version, node, incarnation, seq, chain hash,
// time, three empty fields and two empty lists.
const minMutationSize = 4 + 16 + 8 + 3 + 2

// Pushed acknowledges that the mutations up to Seq are durable in the masters' log. Their outcomes arrive
// separately, in the feed.
type Pushed struct {
	Seq crm.Seq
}

// Kind returns KindPushed.
func (*Pushed) Kind() Kind { return KindPushed }

func (f *Pushed) fields(c *codec) { number(c, "seq", &f.Seq) }

// Busy asks the replica to retry later, starting with the first mutation that no Pushed has acknowledged.
type Busy struct {
	RetryAfterMillis uint32 // at most an hour
	Reason           string
}

// Kind returns KindBusy.
func (*Busy) Kind() Kind { return KindBusy }

func (f *Busy) fields(c *codec) {
	numberAtMost(c, "retry_after_ms", &f.RetryAfterMillis, maxRetryAfterMillis)
	c.message("reason", &f.Reason)
}

// Gap reports that a Push started after the sequence number that the master expects.
type Gap struct {
	Expected crm.Seq
}

// Kind returns KindGap.
func (*Gap) Kind() Kind { return KindGap }

func (f *Gap) fields(c *codec) { number(c, "expected", &f.Expected) }

// Fenced notifies a node that its disk is a stale copy: the cluster knows a newer incarnation. The node
// must be readmitted before it writes.
type Fenced struct {
	Incarnation crm.Incarnation // the current incarnation
	Reason      string
}

// Kind returns KindFenced.
func (*Fenced) Kind() Kind { return KindFenced }

func (f *Fenced) fields(c *codec) {
	number(c, "incarnation", &f.Incarnation)
	c.message("reason", &f.Reason)
}

// Frozen notifies a node that two diverging histories use its node ID. An admin must choose one.
type Frozen struct {
	Reason string
}

// Kind returns KindFrozen.
func (*Frozen) Kind() Kind { return KindFrozen }

func (f *Frozen) fields(c *codec) { c.message("reason", &f.Reason) }

// A Forward carries a replica's mutations from a follower to the leader.
type Forward struct {
	ID           uint64 // echoed in the answer
	Node         crm.NodeID
	Incarnation  crm.Incarnation
	OffsetMillis int64    // measured offset by which the master's clock is ahead of the node's
	Mutations    [][]byte // as in Push
	Remaining    uint32   // as in Push
}

// Kind returns KindForward.
func (*Forward) Kind() Kind { return KindForward }

func (f *Forward) fields(c *codec) {
	number(c, "id", &f.ID)
	number(c, "node", &f.Node)
	number(c, "incarnation", &f.Incarnation)
	c.signed("offset_ms", &f.OffsetMillis)
	if f.OffsetMillis > maxMillis || f.OffsetMillis < -maxMillis {
		c.fail("offset_ms", "%d is beyond ±%d", f.OffsetMillis, int64(maxMillis))
	}
	number(c, "remaining", &f.Remaining)
	c.mutations("mutations", &f.Mutations)
}

// Forwarded is the reply to a Forward.
type Forwarded struct {
	ID        uint64
	LastSeq   crm.Seq  // sequence number of the node's last mutation that is durable in the log
	RaftIndex uint64   // index of the entry that holds it
	Code      crm.Code // "" if all mutations were accepted into the log
	Message   string
}

// Kind returns KindForwarded.
func (*Forwarded) Kind() Kind { return KindForwarded }

func (f *Forwarded) fields(c *codec) {
	number(c, "id", &f.ID)
	number(c, "last_seq", &f.LastSeq)
	number(c, "raft_index", &f.RaftIndex)
	c.code("code", &f.Code)
	c.message("message", &f.Message)
}

// AskKind is the type of a query to the masters. The values are part of the wire format: never renumber
// them.
type AskKind uint8

// The kinds of query.
const (
	AskLeader   AskKind = 1 // verify leadership and return the committed position
	AskBarrier  AskKind = 2 // apply all earlier entries and return the applied position
	AskContacts AskKind = 3 // return the last contact with each node; any master answers, even without a leader
)

// String returns the kind's name.
func (k AskKind) String() string {
	switch k {
	case AskLeader:
		return "leader"
	case AskBarrier:
		return "barrier"
	case AskContacts:
		return "contacts"
	}
	return fmt.Sprintf("ask %d", uint8(k))
}

// An Ask queries the masters for the position that a node must reach to serve a consistent read, or for
// their last contact with each node.
type Ask struct {
	ID   uint64 // echoed in the answer
	What AskKind
}

// Kind returns KindAsk.
func (*Ask) Kind() Kind { return KindAsk }

func (f *Ask) fields(c *codec) {
	number(c, "id", &f.ID)
	enum(c, "what", &f.What, AskContacts)
}

// An Answer is the reply to an Ask.
type Answer struct {
	ID      uint64
	Index   uint64   // Raft index that a master must apply before the read
	Rev     crm.Rev  // revision that a replica must reach before the read
	Code    crm.Code // "" on success
	Message string

	UptimeMillis uint64    // for AskContacts: how long the master has been running
	Contacts     []Contact // for AskContacts: at most MaxContacts
}

// A Contact says how long ago a node was last heard from. It is an age rather than a time, so that it does
// not depend on synchronized clocks.
type Contact struct {
	Node      crm.NodeID
	AgeMillis uint64
}

// Limits of an Answer.
const (
	MaxContacts  = 1 << 14
	MaxAgeMillis = 1<<42 - 1 // 139 years, which fits in a time.Duration
)

// Kind returns KindAnswer.
func (*Answer) Kind() Kind { return KindAnswer }

func (f *Answer) fields(c *codec) {
	number(c, "id", &f.ID)
	number(c, "index", &f.Index)
	c.rev("rev", &f.Rev)
	c.code("code", &f.Code)
	c.message("message", &f.Message)
	numberAtMost(c, "uptime_ms", &f.UptimeMillis, MaxAgeMillis)
	walkList(c, "contacts", &f.Contacts, MaxContacts, 2, func(contact *Contact) {
		number(c, "node", &contact.Node)
		numberAtMost(c, "age_ms", &contact.AgeMillis, MaxAgeMillis)
	})
}
