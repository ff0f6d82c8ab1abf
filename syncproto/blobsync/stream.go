package blobsync

import (
	"context"
	"errors"
	"slices"
	"sync"
	"time"
)

// errStored ends a stream whose server reports success.
var errStored = errors.New("the peer has stored the content")

// A stream is one request of a session. One goroutine owns it.
type stream struct {
	s      *session
	id     int64
	ctx    context.Context // its cause is the peer's result, or a local failure
	end    context.CancelCauseFunc
	turn   chan struct{} // it may be this stream's turn to send
	events chan frame    // frameReady, frameWait and the first frameData
	filled chan struct{} // closed when the last byte is written

	// session.mu protects these.
	priority  priority
	left      int64 // bytes to send
	expecting bool

	mu      sync.Mutex // protects the rest; held during a write
	sink    *incoming  // nil unless content is expected
	offset  int64      // of the next byte
	started bool
}

// close removes the stream. Nothing is written to its sink afterward.
func (st *stream) close() {
	st.end(nil)
	st.mu.Lock()
	st.sink = nil
	st.mu.Unlock()
	st.expect(false)
	st.s.update(func() { delete(st.s.streams, st.id) })
}

func (st *stream) send(kind frameKind, n int64, body []byte) { st.s.send(frame{kind, st.id, n, body}) }

// expect sets whether the peer owes the stream a frame.
func (st *stream) expect(on bool) {
	st.s.update(func() {
		if st.expecting {
			st.s.expected--
		}
		if st.expecting = on; on {
			st.s.expected++
		}
	})
}

func (st *stream) promote(p priority) {
	st.s.update(func() { st.priority = p })
	st.send(framePromote, int64(p), nil)
}

func (st *stream) post(f frame) {
	select {
	case st.events <- f:
	default:
		st.s.end(protocolError("too many responses"))
	}
}

// receiveInto makes the stream write its content to in, starting at offset.
func (st *stream) receiveInto(in *incoming, offset int64) {
	st.mu.Lock()
	defer st.mu.Unlock()
	if offset == in.id.Size {
		close(st.filled)
		return
	}
	st.sink, st.offset = in, offset
	st.expect(true)
}

// write stores received content, and reports whether it did.
func (st *stream) write(p []byte) bool {
	st.mu.Lock()
	defer st.mu.Unlock()
	if st.sink == nil || st.ctx.Err() != nil {
		return false
	}
	if int64(len(p)) > st.sink.id.Size-st.offset {
		st.s.end(protocolError("the content is longer than its size"))
		return false
	}
	if err := st.sink.write(p, st.offset); err != nil {
		st.end(err)
		return false
	}
	if !st.started {
		st.started = true
		st.post(frame{kind: frameData})
	}
	if st.offset += int64(len(p)); st.offset == st.sink.id.Size {
		st.sink = nil
		close(st.filled)
	}
	return true
}

// sendContent sends a blob from offset, as fast as this node gets it and the session allows. It calls sent after each
// chunk with the new offset, and stops if that fails.
func (st *stream) sendContent(in *incoming, offset int64, sent func(offset int64) error) error {
	src := source{in: in}
	defer src.close()
	defer st.withdraw()
	var chunk []byte
	for available := offset; offset < in.id.Size; {
		var err error
		if offset == available {
			st.withdraw()
			if available, err = in.awaitBeyond(st.ctx, offset); err != nil {
				return err
			}
			st.s.update(func() { st.left, st.s.sender.ready = in.id.Size-offset, append(st.s.sender.ready, st) })
		}
		size, err := st.awaitTurn()
		if err != nil {
			return err
		}
		size = min(size, available-offset)
		chunk = slices.Grow(chunk[:0], int(size))[:size]
		if err := src.readAt(st.ctx, chunk, offset); err != nil {
			return err
		}
		if _, err := st.awaitTurn(); err != nil { // another stream may have filled the window during the read
			return err
		}
		offset += size
		st.s.update(func() {
			st.left -= size
			st.s.sender.sent(len(chunk), time.Now())
			st.s.sendLocked(frame{kind: frameData, stream: st.id, body: chunk})
		})
		if err := sent(offset); err != nil {
			return err
		}
	}
	return nil
}

// withdraw gives up the stream's place among those that are ready to send.
func (st *stream) withdraw() {
	st.s.update(func() {
		st.s.sender.ready = slices.DeleteFunc(st.s.sender.ready, func(other *stream) bool { return other == st })
	})
}

// awaitTurn waits until the stream may send a chunk, and returns its size.
func (st *stream) awaitTurn() (int64, error) {
	for st.ctx.Err() == nil {
		st.s.mu.Lock()
		isNext, size, notBefore := st.s.sender.next() == st, st.s.sender.chunkSize(), st.s.sender.notBefore
		st.s.mu.Unlock()
		switch {
		case !isNext:
			wait(st.ctx, st.turn, time.Time{})
		case time.Now().Before(notBefore):
			wait(st.ctx, nil, notBefore)
		default:
			return size, nil
		}
	}
	return 0, st.ctx.Err()
}
