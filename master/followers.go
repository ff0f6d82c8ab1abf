package master

import (
	"sync"
	"time"

	"github.com/hashicorp/raft"

	"github.com/tradepost-crm/tradepost/master/autopilot"
)

// followers are how the other masters have answered Raft's calls. Raft calls each several times a second and keeps
// the results to itself: listening in costs no traffic, and works with masters of any release. Times are those of
// the monotonic clock, as Raft's own are.
type followers struct {
	mu   sync.Mutex // protects the rest
	term uint64     // in which this master led last
	by   map[raft.ServerID]follower
}

type follower struct {
	autopilot.Contact
	confirmed time.Time // or when it was first called
}

// AppendEntries sends entries or a heartbeat, and notes what came of it.
func (t *transport) AppendEntries(id raft.ServerID, to raft.ServerAddress, req *raft.AppendEntriesRequest, resp *raft.AppendEntriesResponse) error {
	began := time.Now()
	err := t.NetworkTransport.AppendEntries(id, to, req, resp)
	t.followers.note(id, req, began, err == nil, err == nil && resp.Success)
	if err == nil && len(req.Entries) > 0 && t.answered != nil {
		t.answered(id, time.Since(began))
	}
	return err
}

func (fs *followers) note(id raft.ServerID, req *raft.AppendEntriesRequest, began time.Time, answered, taken bool) {
	fs.mu.Lock()
	defer fs.mu.Unlock()
	if req.Term < fs.term {
		return
	}
	if req.Term > fs.term || fs.by == nil {
		fs.term, fs.by = req.Term, map[raft.ServerID]follower{}
	}
	f, known := fs.by[id]
	if !known {
		f.confirmed = began
	}
	switch n := len(req.Entries); {
	case !taken:
	case n > 0:
		f.confirmed, f.Index, f.Term = time.Now(), req.Entries[n-1].Index, req.Entries[n-1].Term
	case req.PrevLogEntry > 0:
		f.confirmed, f.Index, f.Term = time.Now(), req.PrevLogEntry, req.PrevLogTerm
	// A heartbeat waits for no disk, so it measures the line, and proves nothing of the log.
	case f.RoundTrip == 0:
		f.RoundTrip = time.Since(began)
	default:
		f.RoundTrip += (time.Since(began) - f.RoundTrip) / 8 // as TCP smooths, RFC 6298
	}
	f.Answers = answered
	fs.by[id] = f
}

// contact returns what was seen of a master in a term.
func (fs *followers) contact(id raft.ServerID, term uint64) autopilot.Contact {
	fs.mu.Lock()
	defer fs.mu.Unlock()
	f, known := fs.by[id]
	if !known || fs.term != term {
		return autopilot.Contact{}
	}
	f.Silence = time.Since(f.confirmed)
	return f.Contact
}
