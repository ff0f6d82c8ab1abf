package raftnode

import (
	"context"
	"encoding/binary"
	"fmt"
	"io"
	"net"
	"strings"

	"github.com/tradepost-crm/tradepost/crm"
	"github.com/tradepost-crm/tradepost/internal/peer"
	"github.com/tradepost-crm/tradepost/master/fsm"
)

// Forward asks the leader at addr to append an entry to the Raft log.
func (rn *Node) Forward(ctx context.Context, addr string, e fsm.Entry) error {
	b, err := fsm.EncodeEntry(e)
	if err != nil {
		return err
	}
	return rn.stream.sendEntry(ctx, addr, b)
}

// logForwarded appends an entry from another master to the Raft log. It accepts only backup announcements
// and checkpoints, because the leader creates all other entries itself.
func (rn *Node) logForwarded(ctx context.Context, e fsm.Entry) error {
	_, isBackup := e.(fsm.BackupEntry)
	if s, isState := e.(fsm.StateEntry); !isBackup && (!isState || s.RaftIndex != 0 || len(s.Votes) > 0) {
		const message = "only backup announcements and checkpoints can be forwarded"
		return &crm.Error{Code: crm.CodeForbidden, Op: "log entry", Item: fmt.Sprintf("%T", e), Message: message}
	}
	_, _, err := rn.Propose(ctx, e)
	return err
}

// sendEntry sends an encoded entry, prefixed with its 4-byte big-endian length, and waits for the
// response. An empty response means that the entry was appended to the Raft log.
func (s *stream) sendEntry(ctx context.Context, addr string, entry []byte) error {
	return s.sendRequest(ctx, addr, connEntry, func(c net.Conn) error { return writeLengthPrefixed(c, entry) })
}

// handleEntry reads a request from sendEntry and responds to it.
func (s *stream) handleEntry(c *trackedConn) error {
	b, err := readLengthPrefixed(c, fsm.MaxEntry)
	if err != nil {
		return err
	}
	e, err := fsm.DecodeEntry(b)
	if err == nil {
		ctx, cancel := context.WithTimeout(s.ctx, proposeTimeout)
		defer cancel()
		err = s.hooks.logForwarded(ctx, e)
	}
	return writeResponse(c, err)
}

// askRemoved returns an error with code node_removed if the master at the given address reports that this
// master was removed.
func (s *stream) askRemoved(ctx context.Context, addr string) error {
	return s.sendRequest(ctx, addr, connAskRemoved, func(net.Conn) error { return nil })
}

// sendRequest sends a request to another master and returns the error in its response. The error has code
// unavailable if there is no response.
func (s *stream) sendRequest(ctx context.Context, addr string, purpose byte, writeRequest func(net.Conn) error) error {
	response, err := s.exchange(ctx, addr, purpose, maxResponseSize, writeRequest)
	if err != nil {
		return &crm.Error{Code: crm.CodeUnavailable, Op: "ask another master", Item: addr, Message: "the master did not respond; try again", Err: err}
	}
	if code, message, ok := strings.Cut(string(response), "\x00"); ok {
		return &crm.Error{Code: crm.Code(code), Op: "ask another master", Item: addr, Message: message}
	}
	return nil
}

func (s *stream) exchange(ctx context.Context, addr string, purpose byte, limit int, writeRequest func(net.Conn) error) ([]byte, error) {
	c, err := s.open(ctx, addr, purpose)
	if err != nil {
		return nil, err
	}
	defer c.Close()
	defer context.AfterFunc(ctx, func() { c.Close() })()
	if err := writeRequest(c); err != nil {
		return nil, err
	}
	return readLengthPrefixed(c, limit)
}

// maxResponseSize is the maximum size of a response, in bytes.
const maxResponseSize = 4 << 10

// writeResponse writes a 4-byte length, followed by err's code, a zero byte and its message. The body is
// empty if err is nil.
func writeResponse(c net.Conn, err error) error {
	var b []byte
	if err != nil {
		b = append(append([]byte(crm.CodeOf(err)), 0), err.Error()...)
	}
	return writeLengthPrefixed(c, b[:min(len(b), maxResponseSize)])
}

func writeLengthPrefixed(w io.Writer, b []byte) error {
	_, err := w.Write(append(binary.BigEndian.AppendUint32(nil, uint32(len(b))), b...))
	return err
}

func readLengthPrefixed(r io.Reader, limit int) ([]byte, error) {
	var size [4]byte
	if _, err := io.ReadFull(r, size[:]); err != nil {
		return nil, err
	}
	n := binary.BigEndian.Uint32(size[:])
	if int64(n) > int64(limit) {
		return nil, fmt.Errorf("message of %d bytes exceeds the limit of %d", n, limit)
	}
	b := make([]byte, n)
	_, err := io.ReadFull(r, b)
	return b, err
}

// DialJobs opens a mutually authenticated [peer.Stream] to Config.ServeJobs of another master. It ends with ctx.
func (rn *Node) DialJobs(ctx context.Context, n crm.NodeID) (net.Conn, error) {
	servers, _, err := rn.Servers()
	if err != nil {
		return nil, err
	}
	for _, s := range servers {
		if NodeOf(s.ID) == n {
			return rn.stream.openResumable(ctx, string(s.Address), connJobs, peer.Timeout)
		}
	}
	return nil, fmt.Errorf("node %d is not a master", n)
}

// maxCallSize is the maximum size of the request and of the response of a Call, in bytes. It has room for the largest edit
// in base64.
const maxCallSize = 512 << 10

// Call sends a request to Config.ServeCall of the master at addr and returns its response. Each is at most 256 KiB.
func (rn *Node) Call(ctx context.Context, addr string, request []byte) ([]byte, error) {
	write := func(c net.Conn) error { return writeLengthPrefixed(c, request) }
	return rn.stream.exchange(ctx, addr, connCall, maxCallSize, write)
}

// handleCall reads a request from Call and responds to it.
func (s *stream) handleCall(c *trackedConn) error {
	request, err := readLengthPrefixed(c, maxCallSize)
	if err != nil {
		return err
	}
	response, err := s.hooks.serveCall(s.ctx, request)
	if err != nil {
		return err
	}
	return writeLengthPrefixed(c, response)
}
