package syncserver

import (
	"context"
	"errors"
	"sync"

	"github.com/tradepost-crm/tradepost/crm"
	"github.com/tradepost-crm/tradepost/internal/auth"
	"github.com/tradepost-crm/tradepost/syncproto"
)

// codeGap reports over a Link that the leader expects a different sequence number from the node.
const codeGap crm.Code = "gap"

// ToForward converts a Submission to a Forward frame.
func ToForward(id uint64, s Submission) *syncproto.Forward {
	return &syncproto.Forward{ID: id, Node: s.Node, Incarnation: s.Incarnation, OffsetMillis: s.OffsetMillis,
		Mutations: s.Mutations, Remaining: s.Remaining()}
}

// SubmissionFromForward converts a Forward frame to a Submission.
func SubmissionFromForward(f *syncproto.Forward) (Submission, error) {
	first, err := summarize(f.Mutations[0])
	if err != nil {
		return Submission{}, &crm.Error{Code: syncproto.CodeFrame, Op: "read forwarded edits", Message: err.Error()}
	}
	return Submission{Node: f.Node, Incarnation: f.Incarnation, OffsetMillis: f.OffsetMillis, FirstSeq: first.seq,
		Mutations: f.Mutations, OutboxEnd: outboxEnd(first.seq, f.Mutations, f.Remaining)}, nil
}

// ToForwarded converts a Reply or an error to a Forwarded frame.
func ToForwarded(id uint64, r Reply, err error) *syncproto.Forwarded {
	out := &syncproto.Forwarded{ID: id}
	switch {
	case errors.Is(err, ErrOutcomeUnknown):
		out.Code, out.Message = crm.CodeTimeout, err.Error()
	case err != nil:
		out.Code, out.Message = crm.CodeOf(err), err.Error()
	case r.ExpectedSeq != 0:
		out.Code, r.LastSeq = codeGap, r.ExpectedSeq-1
	case r.Frozen:
		out.Code = crm.CodeFrozen
	case r.Fenced != 0:
		out.Code = crm.CodeFenced
	}
	out.LastSeq, out.RaftIndex = r.LastSeq, r.RaftIndex
	return out
}

// ReplyFromForwarded is the inverse of ToForwarded. The frame has no field for the incarnation that fenced
// the node, so the Reply uses the Submission's incarnation plus one.
func ReplyFromForwarded(s Submission, f *syncproto.Forwarded) (Reply, error) {
	r := Reply{LastSeq: f.LastSeq, RaftIndex: f.RaftIndex}
	switch f.Code {
	case "":
	case codeGap:
		r.ExpectedSeq = f.LastSeq + 1
	case crm.CodeFrozen:
		r.Frozen = true
	case crm.CodeFenced:
		r.Fenced = s.Incarnation + 1
	case crm.CodeTimeout:
		return Reply{}, &crm.Error{Code: f.Code, Op: "forward edits", Message: f.Message, Err: ErrOutcomeUnknown}
	default:
		return Reply{}, &crm.Error{Code: f.Code, Op: "forward edits", Message: f.Message}
	}
	return r, nil
}

// maxLinkRequests is how many frames of one Link are processed concurrently.
const maxLinkRequests = 256

// ServeLink serves another master's [Link] until it disconnects. It passes Hellos, mutations and queries
// to up.
func (s *Server) ServeLink(ctx context.Context, conn *syncproto.Conn, id auth.Identity, up Upstream) error {
	return s.serveLink(ctx, conn, id, up, func(n crm.NodeID) error { return s.authorizeMaster(id, n) })
}

// serveLink serves a link's requests for the nodes that the peer is authorized to act for.
func (s *Server) serveLink(ctx context.Context, conn *syncproto.Conn, id auth.Identity, up Upstream, authorize func(crm.NodeID) error) error {
	up = restrictedUpstream{up, authorize, func() error { return s.checkPeer(id) }}
	var work sync.WaitGroup
	defer work.Wait()
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	context.AfterFunc(ctx, func() { conn.Close() }) // otherwise workers may block on a peer that stopped reading
	n, c := crm.NodeID(id.Node), &inboundLink{end: cancel}
	if s.inboundLinks.register(n, c) {
		s.cfg.Observe.Refused(crm.CodeUnavailable)
	}
	defer s.inboundLinks.unregister(n, c)
	conn.OnSlowFrame(func() { // a relay's heartbeats wait behind the edits that it forwards
		s.mu.Lock()
		defer s.mu.Unlock()
		if sess := s.sessions[n]; sess != nil {
			sess.conn.MarkActive()
		}
	})
	hellos, sem := make(chan *syncproto.Hello, maxLinkRequests), make(chan struct{}, maxLinkRequests)
	s.spawn(&work, func() { s.handshakeInOrder(ctx, conn, up, hellos) })
	s.spawn(&work, func() { _ = conn.ReportReceiving(ctx) }) // if this fails, Receive fails too
	for {
		f, err := conn.Receive()
		if err != nil {
			return err
		}
		switch f := f.(type) {
		case *syncproto.Hello:
			select {
			case hellos <- f:
			case <-ctx.Done():
			}
			continue
		case *syncproto.Reports:
			for _, r := range f.Reports {
				if authorize(r.Node) == nil {
					s.cfg.OnProgress(r.Node, r.Cursor, r.MinPendingSeenRev, r.SeenMillis)
				}
			}
			continue
		}
		sem <- struct{}{}
		s.spawn(&work, func() {
			defer func() { <-sem }()
			if a := answerLink(ctx, up, f); a != nil {
				_ = conn.Send(a) // if this fails, Receive fails too
			}
		})
	}
}

// maxLinkHandshakes is how many Hellos of one Link are evaluated concurrently. Each takes a round trip
// among the masters, and a reconnect storm brings hundreds.
const maxLinkHandshakes = 32

// handshakeInOrder evaluates Hellos concurrently and replies in arrival order, because a Welcome has no
// request ID.
func (s *Server) handshakeInOrder(ctx context.Context, conn *syncproto.Conn, up Upstream, hellos <-chan *syncproto.Hello) {
	var workers sync.WaitGroup
	defer workers.Wait()
	answers := make(chan chan syncproto.Frame, maxLinkHandshakes)
	s.spawn(&workers, func() { sendInOrder(ctx, conn, answers) })
	for {
		select {
		case <-ctx.Done():
			return
		case h := <-hellos:
			answer := make(chan syncproto.Frame, 1)
			select {
			case answers <- answer:
			case <-ctx.Done():
				return
			}
			s.spawn(&workers, func() {
				f, err := up.Handshake(ctx, h)
				if err != nil {
					f = s.Busy(err)
				}
				answer <- f
			})
		}
	}
}

func sendInOrder(ctx context.Context, conn *syncproto.Conn, answers <-chan chan syncproto.Frame) {
	for {
		select {
		case <-ctx.Done():
			return
		case answer := <-answers:
			select {
			case f := <-answer:
				_ = conn.Send(f) // if this fails, Receive fails too
			case <-ctx.Done():
				return
			}
		}
	}
}

// answerLink returns the reply to f, or nil if f is not a request.
func answerLink(ctx context.Context, up Upstream, f syncproto.Frame) syncproto.Frame {
	switch f := f.(type) {
	case *syncproto.Forward:
		sub, err := SubmissionFromForward(f)
		if err != nil {
			return ToForwarded(f.ID, Reply{}, err)
		}
		r, err := up.Submit(ctx, sub)
		return ToForwarded(f.ID, r, err)
	case *syncproto.Ask:
		a, err := up.Ask(ctx, f.What)
		return AnswerTo(f, a, err)
	}
	return nil
}

// AnswerTo builds the reply to q from an answer or an error.
func AnswerTo(q *syncproto.Ask, a *syncproto.Answer, err error) *syncproto.Answer {
	out := &syncproto.Answer{ID: q.ID}
	if err != nil {
		out.Code, out.Message = crm.CodeOf(err), err.Error()
		return out
	}
	out.Index, out.Rev, out.Code, out.Message = a.Index, a.Rev, a.Code, a.Message
	out.UptimeMillis, out.Contacts = a.UptimeMillis, a.Contacts
	return out
}
