package blobsync

import (
	"context"
	"errors"

	"github.com/tradepost-crm/tradepost/crm"
)

// transfer makes the request for a task, and closes its stream.
func (l *link) transfer(st *stream, t *task, req request) error {
	in, size, err := l.r.inbox.acquire(st.ctx, t.id)
	defer l.r.inbox.release(in)
	defer st.close()
	switch {
	case err != nil:
		return err
	case t.direction == down:
		err = l.download(st, t, req, in, size)
	default:
		err = l.upload(st, t, req, in)
	}
	if err != nil {
		st.send(frameCancel, 0, nil)
	}
	return err
}

func (l *link) download(st *stream, t *task, req request, in *incoming, offset int64) error {
	t.offset.Store(offset)
	if st.receiveInto(in, offset); offset < t.id.Size {
		st.send(frameGet, offset, req.encode())
	}
	for {
		select {
		case f := <-st.events:
			waiting := f.kind == frameWait
			st.expect(!waiting)
			l.q.change(func() { t.waiting, l.parked[t] = waiting, waiting; l.responses++ })
		case <-st.filled:
			st.expect(false)
			return in.commit(st.ctx)
		case <-st.ctx.Done():
			return context.Cause(st.ctx)
		}
	}
}

func (l *link) upload(st *stream, t *task, req request, in *incoming) error {
	st.expect(true)
	st.send(framePut, 0, req.encode())
	select {
	case <-st.ctx.Done():
	case ready := <-st.events:
		if ready.kind != frameReady || ready.n > t.id.Size {
			return protocolError("unexpected response to an upload")
		}
		st.expect(false)
		t.offset.Store(ready.n)
		size, err := in.size()
		var inOutbox bool
		l.q.view(func() { inOutbox = t.required })
		if err == nil && inOutbox && ready.n < t.id.Size {
			if err := l.q.pins.add(t.id); err != nil { // a full disk must not stop the upload
				l.r.cfg.Logger.Warn("failed to protect an upload from eviction", "blob", t.id, "error", err)
			}
		}
		// Content that is still arriving moves at the rate of another link, so it takes no slot.
		l.q.change(func() { t.accepted, t.waiting, l.parked[t] = true, false, size < t.id.Size })
		if err == nil {
			err = st.sendContent(in, ready.n, func(offset int64) error {
				t.offset.Store(offset)
				t.moved.Add(1)
				return nil
			})
		}
		if err != nil {
			st.end(err)
		}
		<-st.ctx.Done()
	}
	err := context.Cause(st.ctx)
	if errors.Is(err, errStored) {
		return nil
	}
	if crm.CodeOf(err) == crm.CodeCorrupt {
		_ = l.r.Verify(st.s.ctx, t.id) // it logs the result if this node's copy is the cause
	}
	return err
}
