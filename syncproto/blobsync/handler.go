package blobsync

import (
	"cmp"
	"context"
	"errors"
	"io"
	"net"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"github.com/tradepost-crm/tradepost/crm"
	"github.com/tradepost-crm/tradepost/store"
)

// reauthorizeInterval is how often a running download is authorized again.
const reauthorizeInterval = 5 * time.Second

// Serve answers the requests of an authenticated node until the connection or ctx ends, or the node connects again.
// conn must wrap a [flow.Conn].
func (r *Replicator) Serve(ctx context.Context, conn net.Conn, from crm.NodeID) error {
	h := &handler{r: r, from: from, ctx: ctx}
	s := startSession(ctx, conn, &r.traffic, h.accept)
	if old, ok := r.sessions.Swap(from, s); ok {
		old.(*session).end(nil)
	}
	defer r.sessions.CompareAndDelete(from, s)
	<-s.ctx.Done()
	if err := s.close(); !errors.Is(err, io.EOF) {
		return err
	}
	return nil
}

// A handler is the server end of a session.
type handler struct {
	r         *Replicator
	from      crm.NodeID
	ctx       context.Context // outlives the connection
	waiting   atomic.Int32    // requests that wait for content
	verifying sync.Mutex      // lets a client cause one verification at a time
}

func (h *handler) accept(s *session, f frame) error {
	req, err := decodeRequest(f)
	s.update(func() {
		if s.streams[f.stream] != nil || len(s.streams) >= maxStreams {
			err = protocolError("too many requests, or a stream is in use")
		}
	})
	if err != nil {
		return err
	}
	st := s.open(f.stream, req.Priority)
	s.wg.Go(func() {
		defer st.close()
		var err error
		if f.kind == framePut {
			err = h.put(st, req)
		} else if err = h.get(st, req, f.n); err == nil {
			return // the last byte ends the stream
		}
		if s.ctx.Err() != nil || errors.Is(err, context.Canceled) {
			return
		}
		if !slices.Contains([]crm.Code{"", errRefused.Code, crm.CodeStale, crm.CodeFileUnavailable}, crm.CodeOf(err)) {
			h.r.cfg.Logger.Warn("failed to transfer file content", "peer", h.from, "blob", req.ID, "error", err)
		}
		st.send(frameResult, 0, encodeResult(err))
	})
	return nil
}

// authorize checks a request against the record of its blob, and reports whether the client is a master.
func (h *handler) authorize(ctx context.Context, req request, d direction) (isMaster bool, err error) {
	cluster, err := h.r.refreshCluster()
	if err != nil {
		return false, err
	}
	behind := &crm.Error{Code: crm.CodeStale, Message: "this node has not caught up with the masters yet"}
	if cluster.Timeline != req.Position.Timeline || cluster.Rev == 0 {
		return false, behind
	}
	access, err := h.r.cfg.Access(h.from)
	if err != nil || access.Master {
		return access.Master, err
	}
	var ref reference
	var reviewed bool
	_, err = h.r.cfg.Records.Read(ctx, local, func(rd *store.Reader) (err error) {
		if ref, err = findReference(rd, req.ID); err == nil && d == up {
			reviewed, err = reviewNeedsUpload(rd, req.ID.Owner, access, ref.exists())
		}
		return err
	})
	switch exists := ref.exists() && !ref.pending; {
	case err != nil:
		return false, err
	case reviewed, exists && (slices.Contains(access.Territories, ref.territory) || d == up && access.ActsFor(ref.author)):
		return false, nil
	case cluster.Rev < req.Position.Rev:
		return false, behind
	case !ref.exists() && d == up && h.r.cfg.Replica: // the record may have left the relay too, so the masters decide
		return false, nil
	}
	return false, errRefused
}

func (h *handler) get(st *stream, req request, offset int64) error {
	isMaster, err := h.authorize(st.ctx, req, down)
	if err != nil {
		return err
	}
	authorizedAt := time.Now()
	reauthorize := func(int64) (err error) {
		if time.Since(authorizedAt) >= reauthorizeInterval {
			_, err = h.authorize(st.ctx, req, down)
			authorizedAt = time.Now()
		}
		return err
	}
	if req.Verify {
		h.verifying.Lock()
		if err = st.ctx.Err(); err == nil {
			err = ignoreNotExist(h.r.Verify(st.ctx, req.ID))
		}
		h.verifying.Unlock()
	}
	if err == nil {
		err = h.awaitContent(st, req, isMaster)
	}
	if err := cmp.Or(err, reauthorize(0)); err != nil {
		return err
	}
	in, size, err := h.r.inbox.acquire(st.ctx, req.ID)
	defer h.r.inbox.release(in)
	if err != nil || size < req.ID.Size {
		return cmp.Or[error](err, errMissing)
	}
	h.r.touch(req.ID)
	return st.sendContent(in, offset, reauthorize)
}

var errMissing = &crm.Error{Code: crm.CodeFileUnavailable, Message: "this node does not have the content yet"}

// awaitContent returns when this node has the blob. A master is not kept waiting, because it can ask another.
func (h *handler) awaitContent(st *stream, req request, isMaster bool) error {
	if ok, err := h.r.Has(st.ctx, req.ID); ok || err != nil {
		return err
	}
	defer h.waiting.Add(-1)
	if h.waiting.Add(1) > maxStreams/2 || isMaster {
		return errMissing
	}
	t, leave := h.r.request(st.ctx, req.ID, req.Priority)
	defer leave()
	st.send(frameWait, 0, nil)
	return awaitResult(st, t)
}

// put receives a blob. It passes the content of a replica on while it arrives, and succeeds once a quorum has it.
func (h *handler) put(st *stream, req request) error {
	isMaster, err := h.authorize(st.ctx, req, up)
	if err != nil {
		return err
	}
	in, offset, err := h.r.inbox.acquire(st.ctx, req.ID)
	defer h.r.inbox.release(in)
	defer st.close() // before the release, so that no write follows it
	if err != nil {
		return err
	}
	if isMaster {
		return h.receive(st, in, offset)
	}
	t, leave := h.r.tasks.join(taskKey{req.ID, up}, min(req.Priority, essential))
	defer leave()
	if h.r.cfg.Replica && offset == 0 && !h.awaitAccepted(st, t) {
		return awaitResult(st, t)
	}
	if err := h.receive(st, in, offset); err != nil {
		return err
	}
	return awaitResult(st, t)
}

// awaitAccepted reports whether a relay's upstream wants the content. It may have it already, or refuse it.
func (h *handler) awaitAccepted(st *stream, t *task) bool {
	for q := &h.r.tasks; st.ctx.Err() == nil; {
		changed := q.changed.next()
		var wanted, finished bool
		q.view(func() { wanted, finished = t.accepted && t.left() > 0, q.all[t.taskKey] != t })
		if wanted || finished {
			return !finished
		}
		wait(st.ctx, changed, time.Time{})
	}
	return false
}

func (h *handler) receive(st *stream, in *incoming, offset int64) error {
	st.receiveInto(in, offset)
	st.send(frameReady, offset, nil)
	select {
	case <-st.filled:
		st.expect(false)
		return in.commit(h.ctx) // a write to a bucket may take longer than the client's connections last
	case <-st.ctx.Done():
		return context.Cause(st.ctx)
	}
}

func awaitResult(st *stream, t *task) error {
	select {
	case <-t.done:
		return t.err
	case <-st.ctx.Done():
		return st.ctx.Err()
	}
}
