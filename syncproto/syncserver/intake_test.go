package syncserver_test

import (
	"slices"
	"strings"
	"testing"

	"github.com/tradepost-crm/tradepost/crm"
	"github.com/tradepost-crm/tradepost/syncproto"
	"github.com/tradepost-crm/tradepost/syncproto/syncserver"
)

// mutationsOfSizes returns the branch's mutations from first on, each with the given number of kilobytes of text.
func mutationsOfSizes(first crm.Seq, kilobytes ...int) *syncproto.Push {
	push, text := &syncproto.Push{First: first}, crm.TextValue(strings.Repeat("x", 1000))
	for i, size := range kilobytes {
		op := crm.Op{Kind: crm.OpPatch, Entity: 16, Record: crm.RecordID{1}}
		for n := range crm.FieldID(size) {
			op.Cells = append(op.Cells, crm.Input{Field: crm.FirstField + n, Value: text})
		}
		m := &crm.Mutation{Node: branchNode, Incarnation: 1, Seq: first + crm.Seq(i), Actor: "bea", Ops: []crm.Op{op}}
		push.Mutations = append(push.Mutations, crm.AppendMutation(nil, m))
	}
	return push
}

// startPush sends a push in a new session, and returns the session with its first Submission.
func startPush(t *testing.T, srv *syncserver.Server, push *syncproto.Push) (*syncserver.SessionMachine, *syncserver.Submission) {
	t.Helper()
	session := srv.NewSessionMachine(&syncproto.Hello{Node: branchNode}, &syncproto.Welcome{Incarnation: 1}, branchID)
	act, err := session.Receive(push)
	if err != nil || act.Submit == nil {
		t.Fatalf("got %+v, %v; want a Submission", act, err)
	}
	return session, act.Submit
}

// fillBacklog takes all of the server's backlog but about spare bytes, with pushes that the leader never answers.
func fillBacklog(t *testing.T, srv *syncserver.Server, spare int) (release func()) {
	t.Helper()
	const backlog = 16 << 20
	session, _ := startPush(t, srv, mutationsOfSizes(1, 0))
	queued := &syncproto.Push{First: 2, Mutations: slices.Repeat([][]byte{make([]byte, spare)}, backlog/spare-1)}
	if _, err := session.Receive(queued); err != nil {
		t.Fatal(err)
	}
	return session.End
}

// The part of a Submission that the leader did not accept is resubmitted. The replica thus gets the
// acknowledgment for the accepted part before the leader reports why it rejects the rest.
func TestIntake_ResubmitsUnloggedMutations(t *testing.T) {
	session, _ := startPush(t, newFixture(t).srv, mutationsOfSizes(5, 1, 1, 1))
	for _, c := range []struct {
		last      crm.Seq
		first     crm.Seq // first sequence number of the next Submission
		remaining int
	}{{6, 7, 1}, {7, 0, 0}} {
		act, err := session.HandleReply(syncserver.Reply{LastSeq: c.last}, nil)
		if err != nil || !slices.ContainsFunc(act.Send, func(f syncproto.Frame) bool { p, ok := f.(*syncproto.Pushed); return ok && p.Seq == c.last }) {
			t.Fatalf("logged up to %d: %+v, %v", c.last, act, err)
		}
		switch next := act.Submit; {
		case (next != nil) != (c.remaining > 0):
			t.Fatalf("logged up to %d, then %+v", c.last, next)
		case next != nil && (next.FirstSeq != c.first || len(next.Mutations) != c.remaining):
			t.Fatalf("logged up to %d, then %+v", c.last, next)
		}
	}
}

func TestIntake_FillsEachSubmission(t *testing.T) {
	const limit, overhead = syncserver.MaxSubmissionBytes, syncserver.MutationOverhead
	var sizes []int
	for i := range 66 {
		sizes = append(sizes, i)
	}
	push := mutationsOfSizes(1, append(sizes, crm.MaxMutation/1010)...) // the last one is almost the largest valid mutation
	session, next := startPush(t, newFixture(t).srv, push)
	for rest := push.Mutations; len(rest) > 0; {
		if next == nil || len(next.Mutations) == 0 {
			t.Fatalf("%d mutations were not submitted", len(rest))
		}
		n, size := len(next.Mutations), 0
		for _, m := range next.Mutations {
			size += len(m) + overhead
		}
		if size > limit {
			t.Errorf("got %d mutations totaling %d bytes, want at most %d bytes", n, size, limit)
		}
		if rest = rest[n:]; len(rest) > 0 && size+len(rest[0])+overhead <= limit {
			t.Errorf("submission of %d bytes omits a %d-byte mutation that fits", size, len(rest[0]))
		}
		act, err := session.HandleReply(syncserver.Reply{LastSeq: next.FirstSeq + crm.Seq(n-1)}, nil)
		if err != nil {
			t.Fatal(err)
		}
		next = act.Submit
	}
}
