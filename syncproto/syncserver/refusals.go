package syncserver

import (
	"errors"
	"maps"
	"os"

	"github.com/tradepost-crm/tradepost/crm"
	"github.com/tradepost-crm/tradepost/internal/auth"
	"github.com/tradepost-crm/tradepost/syncproto"
)

// countRefusal notifies the Observer if err rejects a peer, and returns err.
func (s *Server) countRefusal(err error) error {
	if e, ok := errors.AsType[*crm.Error](err); ok && !IsTransient(e) && e.Code != crm.CodeInternal {
		s.cfg.Observe.Refused(e.Code)
	}
	return err
}

// countFirstFrameError notifies the Observer that the first frame timed out or was invalid. A plain
// disconnect is not counted.
func (s *Server) countFirstFrameError(err error) {
	if errors.Is(err, os.ErrDeadlineExceeded) {
		s.cfg.Observe.Refused(crm.CodeTimeout)
		return
	}
	_ = s.countRefusal(err)
}

// countHelloRefusal notifies the Observer if the reply to a Hello is a rejection.
func (s *Server) countHelloRefusal(f syncproto.Frame) {
	switch f := f.(type) {
	case *syncproto.Refused:
		s.cfg.Observe.Refused(f.Code)
	case *syncproto.Fenced:
		s.cfg.Observe.Refused(crm.CodeFenced)
	case *syncproto.Frozen:
		s.cfg.Observe.Refused(crm.CodeFrozen)
	}
}

func (s *Server) recordUnknown(id auth.Identity) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.unknown[crm.NodeID(id.Node)] = id.Site
}

// UnknownReplicas returns the site of each replica that the server has refused, according to its certificate,
// because its number had no record or was that of another node. The replica may have a record by now.
func (s *Server) UnknownReplicas() map[crm.NodeID]string {
	s.mu.Lock()
	defer s.mu.Unlock()
	return maps.Clone(s.unknown)
}
