package master

import (
	"context"
	"encoding/binary"
	"errors"
	"fmt"
	"io"
	"net"
	"strings"

	"github.com/tradepost-crm/tradepost/crm"
)

// passOn has the master at addr, which leads, log an entry.
func (l *ledger) passOn(ctx context.Context, addr string, e Entry) error {
	b, err := EncodeEntry(e)
	if err != nil {
		return err
	}
	ctx, cancel := context.WithTimeout(ctx, proposeTimeout)
	defer cancel()
	return l.stream.sendEntry(ctx, addr, b)
}

// logFor logs an entry of another master. It takes only those that say nothing
// but what that master did, and marks: the rest follows from records.
func (l *ledger) logFor(ctx context.Context, e Entry) error {
	_, backup := e.(BackupEntry)
	if s, state := e.(StateEntry); !backup && (!state || s.RaftIndex != 0 || len(s.Votes) > 0) {
		return &crm.Error{Code: crm.CodeForbidden, Op: "log entry", Item: fmt.Sprintf("%T", e), Message: "only announcements of backups and marks are passed on"}
	}
	_, _, err := l.propose(ctx, e)
	return err
}

// sendEntry carries an encoded entry as size 4 ‖ entry, big-endian, and waits for
// the answer, of which nothing means that it is logged.
func (s *stream) sendEntry(ctx context.Context, to string, entry []byte) error {
	return s.ask(ctx, to, connEntry, func(c net.Conn) error { return writeSized(c, entry) })
}

// takeEntry reads what sendEntry wrote and answers it.
func (s *stream) takeEntry(ctx context.Context, c *tracked) error {
	if err := bound(ctx, c); err != nil {
		return err
	}
	b, err := readSized(c, MaxEntry)
	if err != nil {
		return err
	}
	e, err := DecodeEntry(b)
	if err == nil {
		err = s.calls.log(ctx, e)
	}
	return answer(ctx, c, err)
}

// askStanding returns an error of code node_removed if the master at an address
// says that this one was removed from the cluster.
func (s *stream) askStanding(ctx context.Context, to string) error {
	return s.ask(ctx, to, connStanding, func(net.Conn) error { return nil })
}

// ask puts a question to another master and returns the error that is its answer.
// It is of code unavailable if there is none.
func (s *stream) ask(ctx context.Context, to string, purpose byte, question func(net.Conn) error) error {
	heard, err := s.exchange(ctx, to, purpose, maxAnswer, question)
	if err != nil {
		return &crm.Error{Code: crm.CodeUnavailable, Op: "ask another master", Item: to, Message: "it did not answer; try again", Err: err}
	}
	if code, message, ok := strings.Cut(string(heard), "\x00"); ok {
		return &crm.Error{Code: crm.Code(code), Op: "ask another master", Item: to, Message: message}
	}
	return nil
}

func (s *stream) exchange(ctx context.Context, to string, purpose byte, most int, question func(net.Conn) error) ([]byte, error) {
	c, err := s.open(ctx, to, purpose)
	if err != nil {
		return nil, err
	}
	defer c.Close()
	if err := bound(ctx, c); err != nil {
		return nil, err
	}
	if err := question(c); err != nil {
		return nil, err
	}
	return readSized(c, most)
}

// maxAnswer bounds the answer to a question, in bytes.
const maxAnswer = 4 << 10

// answer says what came of a question, as size 4 ‖ code, a zero byte and a
// message: nothing if all is well.
func answer(ctx context.Context, c net.Conn, err error) error {
	if err := bound(ctx, c); err != nil {
		return err
	}
	var b []byte
	if err != nil {
		b = append(append([]byte(crm.CodeOf(err)), 0), err.Error()...)
	}
	return writeSized(c, b[:min(len(b), maxAnswer)])
}

// bound ends what is under way on the connection at ctx's deadline.
func bound(ctx context.Context, c net.Conn) error {
	deadline, ok := ctx.Deadline()
	if !ok {
		return errors.New("no deadline")
	}
	return c.SetDeadline(deadline)
}

func writeSized(w io.Writer, b []byte) error {
	_, err := w.Write(append(binary.BigEndian.AppendUint32(nil, uint32(len(b))), b...))
	return err
}

func readSized(r io.Reader, most int) ([]byte, error) {
	var size [4]byte
	if _, err := io.ReadFull(r, size[:]); err != nil {
		return nil, err
	}
	n := binary.BigEndian.Uint32(size[:])
	if int64(n) > int64(most) {
		return nil, fmt.Errorf("%d bytes are more than %d", n, most)
	}
	b := make([]byte, n)
	_, err := io.ReadFull(r, b)
	return b, err
}
