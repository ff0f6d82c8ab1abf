package jobs

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"os"
	"slices"
	"time"

	"github.com/tradepost-crm/tradepost/crm"
)

// copyRetryInterval is the delay before a master that could not be updated is tried again.
const copyRetryInterval = 5 * time.Second

// A version orders the states of a job across masters. It is zero for a job that is not in the masters' queue.
type version struct {
	Lease int `json:"lease"` // number of the lease under which the state was written
	Saves int `json:"saves"` // how often a holder has written job.json
	Steps int `json:"steps"` // counts progress that is copied without being saved
}

func (v version) before(o version) bool {
	return cmp.Or(v.Lease-o.Lease, v.Saves-o.Saves, v.Steps-o.Steps) < 0
}

// A replication is the part of job.json that only masters use.
type replication struct {
	Version version `json:"version"`
	// Generation changes when a file is rewritten or truncated. Within one generation, files only grow.
	Generation version `json:"generation"`
	IsCopy     bool    `json:"copy"` // another master holds the job

	Timeline  uint64 `json:"timeline"`            // in which the files were written
	Abandoned bool   `json:"abandoned,omitempty"` // a restore has invalidated the checkpoint
}

func (r *replication) replicated() bool { return r.Version.Lease > 0 }

// startGeneration makes the other masters replace their files. Save the job before releasing Jobs.mu.
func (r *replication) startGeneration() {
	r.Generation = version{Lease: r.Version.Lease, Saves: r.Version.Saves + 1}
}

// replaceCopies starts a generation of a job whose files were rewritten or truncated.
func (j *Jobs) replaceCopies(entry *jobEntry) error {
	j.mu.Lock()
	defer j.mu.Unlock()
	if !entry.replicated() || entry.IsCopy {
		return nil
	}
	entry.startGeneration()
	return j.save(entry)
}

// copiedFiles are the files of a job besides job.json.
var copiedFiles = []string{fixesFile, massPlanFile, editLogFile, failedRowsFile, tentativeResultsFile}

// A copyStatus describes what one master has of a job. It is zero if that is nothing.
type copyStatus struct {
	Version, Generation version
	Sizes               map[string]int64 // bytes of plaintext, by file name
}

// A copyUpdate brings a copy up to date.
type copyUpdate struct {
	State   []byte // job.json
	Replace bool   // replace all files; otherwise append
	Parts   []filePart
}

type filePart struct {
	Name     string
	From, To int64 // byte offsets in the plaintext
}

// diff returns the update that turns have into want, without its State.
func diff(have, want copyStatus) (u copyUpdate) {
	u.Replace = have.Version == version{} || have.Generation != want.Generation
	for name, size := range want.Sizes {
		u.Replace = u.Replace || have.Sizes[name] > size || name == massPlanFile && have.Sizes[name] != size
	}
	for _, name := range copiedFiles {
		part := filePart{name, have.Sizes[name], want.Sizes[name]}
		if u.Replace {
			part.From = 0
		}
		if part.From < part.To {
			u.Parts = append(u.Parts, part)
		}
	}
	return u
}

// A follower is the holder's view of another master's copy. Jobs.mu protects it.
type follower struct {
	version  version // what the master has acknowledged
	sending  bool
	err      error // of the last update
	failedAt time.Time

	// Owned by the sending goroutine, if there is one:
	conn   *peerConn // kept while the job is running
	status copyStatus
}

func (f *follower) disconnect() {
	if f.conn != nil {
		f.conn.Close()
		f.conn = nil
	}
}

// startCopies starts updating the copies that are behind, except those that failed less than retryAfter ago. The caller
// must hold mu.
func (c *cluster) startCopies(entry *jobEntry, masters map[crm.NodeID]bool, retryAfter time.Duration) {
	if entry.followers == nil {
		entry.followers = map[crm.NodeID]*follower{}
	}
	for n := range masters {
		f := cmp.Or(entry.followers[n], &follower{})
		entry.followers[n] = f
		if n == c.self {
			f.version = entry.Version
		} else if !f.sending && f.version.before(entry.Version) && time.Since(f.failedAt) >= retryAfter && c.sendCtx.Err() == nil {
			f.sending = true
			c.senders.Go(func() { c.updateFollower(entry, n, f) })
		}
	}
}

// awaitCopies returns once a majority of the voters has durably stored the job's current state. It does nothing at a
// branch.
func (c *cluster) awaitCopies(ctx context.Context, entry *jobEntry) error {
	if c == nil {
		return nil
	}
	masters, err := c.masters.Suffrage()
	c.mu.Lock()
	defer c.mu.Unlock()
	switch {
	case err != nil:
		return err
	case entry.IsCopy:
		return errLeaseLost
	}
	entry.Version.Steps++
	want := entry.Version
	c.startCopies(entry, masters, 0)
	stored := func(n crm.NodeID) bool { return !entry.followers[n].version.before(want) }
	mayStore := func(n crm.NodeID) bool { return stored(n) || entry.followers[n].sending }
	if err := c.await(ctx, func() bool { return isMajority(masters, stored) || !isMajority(masters, mayStore) }); err != nil || isMajority(masters, stored) {
		return err
	}
	for n := range masters {
		err = cmp.Or(err, entry.followers[n].err)
	}
	return &crm.Error{Code: crm.CodeUnavailable, Message: fmt.Sprintf("cannot copy the job to a majority of the masters (%v); check that they are running and have free disk space", err)}
}

// isMajority reports whether ok is true for a majority of the voters.
func isMajority(masters map[crm.NodeID]bool, ok func(crm.NodeID) bool) bool {
	margin := 0
	for n, votes := range masters {
		if votes && ok(n) {
			margin++
		} else if votes {
			margin--
		}
	}
	return margin > 0
}

// updateFollower sends updates until the copy is current or one fails.
func (c *cluster) updateFollower(entry *jobEntry, n crm.NodeID, f *follower) {
	for more := true; more; {
		reused := f.conn != nil
		err := c.send(c.sendCtx, entry, n, f)
		c.mu.Lock()
		if f.err = err; err == nil {
			f.version = f.status.Version
		} else {
			f.failedAt = time.Now()
			c.cfg.Logger.Debug("failed to copy a job", "job", entry.ID, "to", n, "error", err)
		}
		more = (err == nil || reused) && f.version.before(entry.Version) // the peer may have closed an idle connection
		if f.sending = more; err != nil || !more && !entry.State.Active() {
			f.disconnect()
		}
		c.notifyChanged()
		c.mu.Unlock()
	}
}

// send sends one update, if the copy needs it, and sets f.status.
func (c *cluster) send(ctx context.Context, entry *jobEntry, n crm.NodeID, f *follower) error {
	req := request{Job: entry.ID}
	if f.conn == nil {
		conn, err := c.masters.DialJobs(ctx, n)
		if err != nil {
			return err
		}
		f.conn = newPeerConn(conn)
		resp, err := f.conn.call(ctx, req)
		if f.status = resp.Copy; err != nil {
			return err
		}
	}
	s, err := c.snapshot(entry)
	defer s.close()
	if err != nil || !f.status.Version.before(s.Version) {
		return err
	}
	u := diff(f.status, s.copyStatus)
	u.State, req.Update = s.state, &u
	var content []io.Reader
	for _, part := range u.Parts {
		content = append(content, io.NewSectionReader(s.files[part.Name], part.From, part.To-part.From))
	}
	resp, err := f.conn.call(ctx, req, content...)
	f.status = resp.Copy
	return err
}

// A snapshot is a state of a job with its open files, which stay readable if the job removes or replaces them.
type snapshot struct {
	copyStatus
	state []byte
	files map[string]*encryptedFile
}

func (s snapshot) close() {
	for _, f := range s.files {
		f.Close()
	}
}

// snapshot returns what the holder sends. Close the result even after an error.
func (c *cluster) snapshot(entry *jobEntry) (snapshot, error) {
	c.mu.Lock()
	defer c.mu.Unlock()
	if entry.IsCopy || !slices.Contains(c.entries, entry) {
		return snapshot{}, errLeaseLost
	}
	s, err := c.openFiles(entry)
	if err != nil {
		return s, err
	}
	s.Sizes[failedRowsFile] = min(s.Sizes[failedRowsFile], entry.FailedRowsBytes) // the next run would truncate the rest
	s.Sizes[tentativeResultsFile] = min(s.Sizes[tentativeResultsFile], entry.TentativeResultsBytes)
	s.state, err = entry.encode()
	return s, err
}

// openFiles opens those files of a job that it can. The caller must hold mu.
func (c *cluster) openFiles(entry *jobEntry) (s snapshot, errs error) {
	s = snapshot{copyStatus: copyStatus{entry.Version, entry.Generation, map[string]int64{}}, files: map[string]*encryptedFile{}}
	for _, name := range copiedFiles {
		path := c.path(entry.ID, name)
		if info, err := os.Stat(path); errors.Is(err, fs.ErrNotExist) || err == nil && info.Size() == 0 {
			continue
		}
		f, err := c.openFile(path, os.O_RDONLY)
		if err == nil {
			s.files[name] = f
			s.Sizes[name], err = f.Seek(0, io.SeekEnd)
		}
		errs = errors.Join(errs, err)
	}
	return s, errs
}
