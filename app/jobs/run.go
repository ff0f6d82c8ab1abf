package jobs

import (
	"context"
	"encoding/csv"
	"errors"
	"io"
	"slices"
	"strconv"
	"strings"
	"sync"
	"time"

	"github.com/tradepost-crm/tradepost/app"
	"github.com/tradepost-crm/tradepost/app/importer"
	"github.com/tradepost-crm/tradepost/client/api"
	"github.com/tradepost-crm/tradepost/crm"
	"github.com/tradepost-crm/tradepost/store"
)

func sortByID(list []*work) { slices.SortFunc(list, func(a, b *work) int { return a.ID - b.ID }) }

func without(list []*work, w *work) []*work {
	return slices.DeleteFunc(list, func(o *work) bool { return o == w })
}

// Run does the jobs, one after the other, until ctx ends. What runs then goes on with the
// next Run.
func (j *Jobs) Run(ctx context.Context) error {
	clean := time.NewTicker(cleanEvery)
	defer clean.Stop()
	j.clean()
	for ctx.Err() == nil {
		if w := j.waiting(); w != nil && j.ready(ctx) {
			j.do(ctx, w)
			continue
		}
		idle, stop := context.WithCancel(ctx)
		var watching sync.WaitGroup
		watching.Go(func() { j.watch(idle) })
		select {
		case <-j.wake:
		case <-clean.C:
			j.clean()
		case <-ctx.Done():
		}
		stop()
		watching.Wait()
	}
	return ctx.Err()
}

// waiting returns the oldest job that is to go on.
func (j *Jobs) waiting() *work {
	j.mu.Lock()
	defer j.mu.Unlock()
	i := slices.IndexFunc(j.list, func(w *work) bool { return w.State.Active() })
	if i < 0 || j.purges > 0 {
		return nil
	}
	return j.list[i]
}

// ready waits until a job can see everything that its earlier runs did. After its start, a replica
// may have to be filled. A master may have edits in its Raft log that it has not applied yet, and a
// job that missed them would repeat them.
func (j *Jobs) ready(ctx context.Context) bool {
	d := app.Local
	if j.cfg.App.Env().Master {
		d = crm.Demand{Level: crm.Leader}
	}
	for ctx.Err() == nil {
		_, err := j.node.Read(ctx, d, func(*store.Reader) error { return nil })
		if !slices.Contains([]crm.Code{crm.CodeUnavailable, crm.CodeNoLeader, crm.CodeStale, crm.CodeTimeout}, app.ErrorOf(err).Code) {
			return ctx.Err() == nil
		}
		select {
		case <-time.After(time.Second):
		case <-ctx.Done():
		}
	}
	return false
}

// seq returns the node, and the number of its newest edit.
func (j *Jobs) seq(ctx context.Context) (crm.Mark, error) {
	f, err := j.node.Read(ctx, crm.Demand{Level: crm.Local}, func(*store.Reader) error { return nil })
	return f.Mark, err
}

// do does a job until it ends or cannot go on.
func (j *Jobs) do(ctx context.Context, w *work) {
	inner, cancel := context.WithCancelCause(ctx)
	defer cancel(nil)
	j.files.Lock()
	defer j.files.Unlock()
	j.mu.Lock()
	if !w.State.Active() || j.purges > 0 { // it was cancelled, or even removed, while the node got ready
		j.mu.Unlock()
		return
	}
	act, end := j.doImport, api.JobDone
	if w.Mass != nil {
		act = j.doMass
	}
	switch w.State {
	case api.JobUndoing:
		act, end = j.doUndo, api.JobUndone
	case api.JobWaiting:
		w.State = api.JobRunning
	}
	w.cancel = cancel
	j.changed()
	j.mu.Unlock()
	began := time.Now()
	err := j.openWindow(inner, w)
	if err == nil {
		err = act(inner, w)
	}
	if cerr := j.closeWindow(context.WithoutCancel(ctx), w); err == nil {
		err = cerr
	}
	j.mu.Lock()
	defer j.mu.Unlock()
	w.cancel, w.Millis = nil, w.Millis+time.Since(began).Milliseconds()
	switch {
	case err == nil:
		w.State, w.plan = end, nil
	case context.Cause(inner) == errPurge, ctx.Err() != nil && context.Cause(inner) != errCancelled: // it goes on soon, or with the next start
		if err := j.save(w); err != nil {
			j.cfg.Logger.Warn("a job will go on from where it was saved last", "job", w.ID, "error", err)
		}
		return
	case errors.Is(err, importer.ErrOffline) && context.Cause(inner) != errCancelled:
		w.State = api.JobPending
	default:
		w.State = api.JobStopped
		if context.Cause(inner) != errCancelled {
			w.Error = errorOf(err)
		}
	}
	j.took.WithLabelValues(string(w.State)).Observe(w.Took().Seconds())
	w.Changed = j.cfg.Now().UTC()
	j.cfg.Logger.Info("a job has ended", "job", w.ID, "state", w.State, "file", w.File.Name, "rows", w.Counts.Rows(), "failed", w.Counts.Failed, "pending", w.Counts.Pending, "took", w.Took(), "error", err)
	if err = j.save(w); err == nil {
		err = j.shed(w)
	}
	if err != nil {
		j.cfg.Logger.Error("the files of a job could not be brought up to date", "job", w.ID, "error", err)
	}
	j.changed()
}

// openWindow begins to note which edits are the job's.
func (j *Jobs) openWindow(ctx context.Context, w *work) error {
	if err := j.closeWindow(ctx, w); err != nil { // a crash has left it open
		return err
	}
	at, err := j.seq(ctx)
	if err != nil {
		return err
	}
	j.mu.Lock()
	defer j.mu.Unlock()
	w.Windows = append(w.Windows, window{Node: at.Node, Actor: w.Actor, First: at.Seq + 1, Rev: at.Rev, Undo: w.State == api.JobUndoing})
	return j.save(w)
}

func (j *Jobs) closeWindow(ctx context.Context, w *work) error {
	if len(w.Windows) == 0 || w.Windows[len(w.Windows)-1].Last != 0 {
		return nil
	}
	at, err := j.seq(ctx)
	if err != nil {
		return err
	}
	j.mu.Lock()
	defer j.mu.Unlock()
	last := &w.Windows[len(w.Windows)-1]
	last.Last, w.Awaits = max(at.Seq, last.First), at.Seq
	return nil
}

// saveEvery is the time after which the state of a running job is written anew. What
// a crash loses of it is found in the file of edits.
const saveEvery = time.Second

// doImport imports the file from where the job stands, and then retries the rows that the masters
// did not confirm.
func (j *Jobs) doImport(ctx context.Context, w *work) error {
	if w.Tentative > 0 && j.awaitsKeys(w) {
		return importer.ErrOffline
	}
	if w.plan == nil {
		plan, err := j.Survey(ctx, w.ID, w.Spec)
		if err != nil {
			return err
		}
		w.plan = plan
	}
	if !w.DryRun {
		if err := j.mayFill(w.plan); err != nil {
			return err
		}
	}
	run := importer.Run{Node: j.as(w.Actor), Actor: w.Actor, Dry: w.DryRun, From: w.Offset, Log: func([]importer.Edit) error { return nil }}
	var edits *editLog
	if !w.DryRun {
		var err error
		if edits, run.Begun, err = j.openEdits(j.path(w.ID, editsName), w.Edits); err != nil {
			return ofDisk("import", err)
		}
		defer edits.f.Close()
		run.Log = func(list []importer.Edit) error { return ofDisk("import", edits.add(list)) }
	}
	out, err := j.openRejects(j.path(w.ID, failedName), w.plan, w.Rejects)
	if err != nil {
		return ofDisk("import", err)
	}
	defer out.f.Close()
	saved, begun := time.Now(), w.Edits
	progress := &w.Offset
	run.Done = func(offset int64, fates importer.Fates) error {
		tentative, err := j.addTentative(w, fates.Tentative)
		if err != nil {
			return ofDisk("import", err)
		}
		rejects, err := out.add(fates.Problems)
		if err != nil {
			return ofDisk("import", err)
		}
		j.mu.Lock()
		defer j.mu.Unlock()
		*progress, w.Rejects, w.Tentative = offset, rejects, tentative
		if edits != nil {
			w.Edits = edits.size
		}
		countRows(&w.Job, fates)
		w.Failed = w.Counts.Failed+w.Counts.Partial > 0
		if time.Since(saved) < saveEvery {
			return nil
		}
		saved = time.Now()
		return j.save(w)
	}
	if w.Tentative > 0 {
		run.Pending = w.Windows[0].First
	}
	if err := w.plan.Run(ctx, run); err != nil || w.Tentative == 0 {
		return err // do saves what it came to
	}
	if w.Edits != begun { // they were the first pass's
		run.Begun = nil
	}
	run.From, progress = w.Retried, &w.Retried
	return j.confirm(ctx, w, run, edits)
}

// Rejects are the rows that failed, as a CSV file that can be corrected and imported.
type rejects struct {
	f       *vault
	w       *csv.Writer
	columns []int
	begun   bool
	header  []string
	size    int64 // that is durable
}

// openRejects opens the file as it was when it had that size.
func (j *Jobs) openRejects(path string, p *importer.Plan, size int64) (*rejects, error) {
	f, err := j.openAt(path, size)
	if err != nil {
		return nil, err
	}
	r := &rejects{f: f, w: csv.NewWriter(f), begun: size > 0, size: size}
	r.header, r.columns = p.Repeated()
	if p.Delimiter != "" {
		r.w.Comma = []rune(p.Delimiter)[0]
	}
	return r, nil
}

// add writes the rows that failed durably, and returns the file's size.
func (r *rejects) add(list []importer.Problem) (size int64, err error) {
	for _, p := range list {
		if p.Code == "" {
			continue
		}
		if !r.begun {
			r.begun = true
			if err := r.w.Write(append(slices.Clone(r.header), importer.OwnColumns...)); err != nil {
				return 0, err
			}
		}
		cells := make([]string, len(r.columns), len(r.columns)+len(importer.OwnColumns))
		for to, from := range r.columns {
			if from < len(p.Cells) {
				cells[to] = p.Cells[from]
			}
		}
		if err := r.w.Write(append(cells, strconv.Itoa(p.Line), string(p.Code), p.Message, strings.Join(p.Columns, "\n"))); err != nil {
			return 0, err
		}
	}
	if r.w.Flush(); r.w.Error() != nil {
		return 0, r.w.Error()
	}
	if size, err = r.f.Seek(0, io.SeekCurrent); err == nil && size > r.size {
		r.size, err = size, r.f.Sync()
	}
	return size, err
}

// doUndo takes back what the job did, the last first.
func (j *Jobs) doUndo(ctx context.Context, w *work) error {
	edits, _, err := j.openEdits(j.path(w.ID, editsName), w.Edits)
	if err != nil {
		return ofDisk("undo", err)
	}
	defer edits.f.Close()
	blocks, err := edits.blocks()
	if err != nil {
		return ofDisk("undo", err)
	}
	back := slices.DeleteFunc(slices.Clone(w.Windows), func(win window) bool { return !win.Undo })
	var left []api.JobLeft
	u := importer.Undo{Node: j.as(w.Actor), Actor: w.Actor, Own: w.Windows.have, Back: back.have,
		Left: func(entity string, id crm.RecordID, title, why string) {
			left = append(left, api.JobLeft{Entity: entity, ID: id.String(), Title: title, Why: why})
		}}
	saved := time.Now()
	for w.Back < len(blocks) {
		list, err := edits.at(blocks[len(blocks)-1-w.Back])
		if err != nil {
			return ofDisk("undo", err)
		}
		left = nil
		n, err := u.Take(ctx, list)
		if err != nil {
			return err
		}
		j.mu.Lock()
		w.Undo.Deleted += n.Deleted
		w.Undo.Restored += n.Restored
		w.Undo.Left += n.Left
		w.Left = append(w.Left, left[:min(len(left), maxLeft-len(w.Left))]...)
		w.Back++
		if time.Since(saved) > saveEvery {
			saved = time.Now()
			err = j.save(w)
		}
		j.mu.Unlock()
		if err != nil {
			return err
		}
	}
	return nil
}
