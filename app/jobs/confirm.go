package jobs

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

	"github.com/tradepost-crm/tradepost/app/importer"
	"github.com/tradepost-crm/tradepost/client/api"
	"github.com/tradepost-crm/tradepost/crm"
)

// addTentative appends a block of results to the job's file "pending" durably, and returns the
// new size of the file.
func (j *Jobs) addTentative(w *work, list []importer.Tentative) (size int64, err error) {
	if len(list) == 0 {
		return w.Tentative, nil
	}
	block := bytes.NewBuffer(make([]byte, 8))
	if err := gob.NewEncoder(block).Encode(list); err != nil {
		return 0, err
	}
	seal(block.Bytes())
	f, err := j.openAt(j.path(w.ID, pendingName), w.Tentative)
	if err != nil {
		return 0, err
	}
	_, err = f.Write(block.Bytes())
	return w.Tentative + int64(block.Len()), errors.Join(err, f.Sync(), f.Close())
}

// confirm makes the results of the first pass final: it runs the second pass if the masters did not
// confirm them all. The error is importer.ErrOffline if that has to wait.
func (j *Jobs) confirm(ctx context.Context, w *work, run importer.Run, edits *editLog) (err error) {
	j.mu.Lock()
	err = j.save(w) // the first pass must not be repeated once the second has begun
	j.mu.Unlock()
	if err != nil {
		return err
	}
	if run.Retry, err = j.unconfirmed(ctx, w, run.Node); err != nil {
		return err
	}
	j.mu.Lock()
	if w.Retried == 0 {
		w.Counts.Pending = run.Retry.Rows()
	}
	behind := slices.ContainsFunc(j.list, func(o *work) bool { return o.ID < w.ID && o.State == api.JobPending })
	j.mu.Unlock()
	if run.Retry.Rows() > 0 {
		if behind { // see watch
			return importer.ErrOffline
		}
		if err := edits.each(func(list []importer.Edit, _ int64) error { run.Retry.Logged(list); return nil }); err != nil {
			return ofDisk("import", err)
		}
		if err := w.plan.Run(ctx, run); err != nil {
			return err
		}
	}
	missing, err := run.Retry.MissingLinks(ctx, run.Node)
	if err != nil {
		return err
	}
	j.mu.Lock()
	defer j.mu.Unlock()
	w.Counts.Linked -= missing
	w.Counts.Pending, w.Tentative = 0, 0
	return nil
}

// unconfirmed waits for the outcomes of the job's Mutations, and returns the second pass that they
// call for. The error is importer.ErrOffline if they cannot be known now.
func (j *Jobs) unconfirmed(ctx context.Context, w *work, node importer.Node) (*importer.Retry, error) {
	// Mutations are decided in order, so the newest covers those of an interrupted second pass too.
	at, err := j.seq(ctx)
	if err != nil {
		return nil, err
	}
	if _, err := importer.Outcome(ctx, node, at.Seq); err != nil {
		return nil, err
	}
	f, err := j.open(j.path(w.ID, pendingName), os.O_RDONLY)
	if err != nil {
		return nil, ofDisk("import", err)
	}
	defer f.Close()
	var all []importer.Tentative
	for r := bufio.NewReader(io.LimitReader(f, w.Tentative)); ; {
		var list []importer.Tentative
		body, err := readBlock(r)
		if errors.Is(err, io.EOF) {
			return importer.NewRetry(all, w.Windows.know), nil
		}
		if err == nil {
			err = gob.NewDecoder(bytes.NewReader(body)).Decode(&list)
		}
		if err != nil {
			return nil, ofDisk("import", err)
		}
		if list, err = importer.Unconfirmed(ctx, node, list); err != nil {
			return nil, err
		}
		all = append(all, list...)
	}
}

// know reports whether a value is older than the job or was set by it.
func (w windows) know(s crm.Stamp) bool {
	if s.Node == w[0].Node {
		return s.Seq < w[0].First || w.have(s)
	}
	return s.Rev <= w[0].Rev
}

// keysCheck is how often a pending job checks whether the node has received its keys.
const keysCheck = 250 * time.Millisecond

// awaitsKeys reports whether the job's file cannot be read until the masters send the keys. A branch
// keeps them in memory only, so it has none after a restart.
func (j *Jobs) awaitsKeys(w *work) bool {
	if j.cfg.Sealing == nil || w.Mass != nil {
		return false
	}
	missing := j.cfg.Sealing()
	if missing == nil {
		return false
	}
	f, err := j.open(j.path(w.ID, fileName), os.O_RDONLY)
	if err == nil {
		f.Close()
	}
	return crm.CodeOf(err) == crm.CodeOf(missing)
}

// watch queues the oldest pending job once the masters have decided its Mutations. It returns then,
// or when ctx ends. Newer jobs wait their turn, because their rows may link to its records.
func (j *Jobs) watch(ctx context.Context) {
	j.mu.Lock()
	i := slices.IndexFunc(j.list, func(w *work) bool { return w.State == api.JobPending })
	if i < 0 {
		j.mu.Unlock()
		return
	}
	w, seq := j.list[i], j.list[i].Awaits
	j.mu.Unlock()
	if _, err := j.node.Await(ctx, seq); err != nil && ctx.Err() != nil {
		return // the job meets any other error itself, and reports it
	}
	for j.awaitsKeys(w) {
		select {
		case <-time.After(keysCheck):
		case <-ctx.Done():
			return
		}
	}
	j.mu.Lock()
	defer j.mu.Unlock()
	if w.State == api.JobPending {
		w.State = api.JobWaiting
		j.changed()
		j.nudge()
	}
}
