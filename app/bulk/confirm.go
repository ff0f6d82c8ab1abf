package bulk

import (
	"bufio"
	"bytes"
	"context"
	"encoding/gob"
	"errors"
	"io"
	"os"
	"slices"
	"time"

	"github.com/tradepost-crm/tradepost/app/bulk/internal/editlog"
	"github.com/tradepost-crm/tradepost/app/bulk/internal/jobfile"
	"github.com/tradepost-crm/tradepost/app/importer"
	"github.com/tradepost-crm/tradepost/client/api"
	"github.com/tradepost-crm/tradepost/crm"
)

// appendTentativeResults durably appends a block of row results that the masters have not confirmed yet to
// jobfile.TentativeResults, and returns the new size of the file.
func (rn *runner) appendTentativeResults(ctx context.Context, node importer.Node, entry *jobEntry, list []importer.Tentative) (size int64, err error) {
	if len(list) == 0 {
		return entry.TentativeResultsBytes, nil
	}
	if rn.cluster != nil { // a master has the outcomes already, and the job's next holder could not look them up
		if list, err = importer.Unconfirmed(ctx, node, list); err != nil {
			return 0, err
		}
	}
	block := bytes.NewBuffer(make([]byte, 8))
	if err := gob.NewEncoder(block).Encode(list); err != nil {
		return 0, err
	}
	editlog.WriteBlockHeader(block.Bytes())
	f, err := rn.files.openForAppend(rn.files.path(entry.ID, jobfile.TentativeResults), entry.TentativeResultsBytes)
	if err != nil {
		return 0, err
	}
	_, err = f.Write(block.Bytes())
	return entry.TentativeResultsBytes + int64(block.Len()), errors.Join(err, f.Sync(), f.Close())
}

// confirm checks the tentative results of a step's first pass against the masters' outcomes, and
// runs a second pass over the rows that they did not confirm. It returns importer.ErrOffline if the job
// must wait for the masters or for an older pending job.
func (s *stepRun) confirm(ctx context.Context) (err error) {
	entry, run := s.entry, &s.run
	run.From = entry.RetryOffset
	s.table.mu.Lock()
	err = s.table.save(entry) // the first pass must not be repeated once the second has begun
	s.table.mu.Unlock()
	if err != nil {
		return err
	}
	if run.Retry, err = s.planRetry(ctx, entry, run.Node); err != nil {
		return err
	}
	s.table.mu.Lock()
	if entry.RetryOffset == 0 {
		entry.addCounts(api.JobCounts{Pending: run.Retry.Rows() - entry.Counts.Pending})
	}
	olderPending := slices.ContainsFunc(s.table.entries, func(o *jobEntry) bool { return o.ID < entry.ID && o.State == api.JobPending && !o.IsCopy })
	s.table.mu.Unlock()
	if run.Retry.Rows() > 0 {
		if olderPending { // this job's rows may link to records of the older job
			return importer.ErrOffline
		}
		if err := s.edits.ForEachBlock(func(list []importer.Edit, _ int64) error { run.Retry.MarkLogged(list); return nil }); err != nil {
			return diskError("import", err)
		}
		if err := s.step.Run(ctx, *run); err != nil {
			return err
		}
		if err := run.Retry.DismissRetried(ctx, *run, s.cfg.App.Env().Self, entry.Windows.contains); err != nil {
			return err
		}
	}
	missing, err := run.Retry.CountMissingLinkTargets(ctx, run.Node)
	if err != nil {
		return err
	}
	s.table.mu.Lock()
	defer s.table.mu.Unlock()
	entry.addCounts(api.JobCounts{Linked: -missing, Pending: -entry.Counts.Pending})
	entry.TentativeResultsBytes = 0
	return nil
}

// planRetry waits for the outcomes of the job's mutations, and returns the second pass that they
// require. It returns importer.ErrOffline if the outcomes are not available yet.
func (rn *runner) planRetry(ctx context.Context, entry *jobEntry, node importer.Node) (*importer.Retry, error) {
	// Mutations are decided in order, so waiting for the newest one also waits for those of an interrupted
	// second pass.
	pos, err := rn.position(ctx)
	if err != nil {
		return nil, err
	}
	if _, err := importer.AwaitOutcome(ctx, node, pos.Seq); err != nil {
		return nil, err
	}
	f, err := rn.files.openFile(rn.files.path(entry.ID, jobfile.TentativeResults), os.O_RDONLY)
	if err != nil {
		return nil, diskError("import", err)
	}
	defer f.Close()
	var all []importer.Tentative
	for r := bufio.NewReader(io.LimitReader(f, entry.TentativeResultsBytes)); ; {
		var list []importer.Tentative
		body, err := editlog.ReadBlock(r)
		if errors.Is(err, io.EOF) {
			return importer.NewRetry(all), nil
		}
		if err == nil {
			err = gob.NewDecoder(bytes.NewReader(body)).Decode(&list)
		}
		if err != nil {
			return nil, diskError("import", err)
		}
		if rn.cluster == nil { // see appendTentativeResults
			if list, err = importer.Unconfirmed(ctx, node, list); err != nil {
				return nil, err
			}
		}
		all = append(all, list...)
	}
}

// predatesOrBelongsToJob reports whether the value with stamp s was set before the job started, or by the
// job itself.
func (ws seqWindows) predatesOrBelongsToJob(s crm.Stamp) bool {
	if s.Node == ws[0].Node {
		return s.Seq < ws[0].First || ws.contains(s)
	}
	return s.Rev <= ws[0].Rev || ws.contains(s)
}

// keysCheckInterval is how often a pending job checks whether the node has received its keys.
const keysCheckInterval = 250 * time.Millisecond

// isWaitingForKeys reports whether the job's files cannot be read until the node has unlocked or fetched its keys.
func (fst *fileStore) isWaitingForKeys(entry *jobEntry) bool {
	if fst.cfg.CheckEncryption == nil {
		return false
	}
	missing := fst.cfg.CheckEncryption()
	if missing == nil {
		return false
	}
	var f io.Closer
	var err error
	if entry.hasUpload() {
		f, err = fst.openUpload(entry.upload)
	} else {
		f, err = fst.openFile(fst.path(entry.ID, jobfile.EditLog), os.O_RDONLY)
	}
	if err == nil {
		f.Close()
	}
	return crm.CodeOf(err) == crm.CodeOf(missing)
}

// requeueOldestPending waits until the masters have decided the mutations of the oldest pending job, and
// then queues that job again. It returns early if ctx is done. Newer pending jobs must wait, because their
// rows may link to that job's records.
func (rn *runner) requeueOldestPending(ctx context.Context) {
	rn.table.mu.Lock()
	i := slices.IndexFunc(rn.table.entries, func(entry *jobEntry) bool { return entry.State == api.JobPending && !entry.IsCopy })
	if i < 0 {
		rn.table.mu.Unlock()
		return
	}
	entry, seq := rn.table.entries[i], rn.table.entries[i].AwaitedSeq
	rn.table.mu.Unlock()
	if _, err := rn.trustedNode.Await(ctx, seq); err != nil && ctx.Err() != nil {
		return // stop only if ctx is done; the job reports any other error when it runs
	}
	for rn.files.isWaitingForKeys(entry) {
		select {
		case <-time.After(keysCheckInterval):
		case <-ctx.Done():
			return
		}
	}
	rn.table.mu.Lock()
	defer rn.table.mu.Unlock()
	if entry.State == api.JobPending {
		entry.State = api.JobWaiting
		rn.table.notifyChanged()
		rn.table.wakeScheduler()
	}
}
