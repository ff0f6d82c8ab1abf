package privacy

import (
	"cmp"
	"context"
	"encoding/json"
	"fmt"
	"maps"
	"slices"
	"time"

	"github.com/tradepost-crm/tradepost/app"
	"github.com/tradepost-crm/tradepost/app/outgoing"
	"github.com/tradepost-crm/tradepost/app/queue"
	"github.com/tradepost-crm/tradepost/crm"
	"github.com/tradepost-crm/tradepost/crm/privacy"
	"github.com/tradepost-crm/tradepost/crm/privacy/mention"
	"github.com/tradepost-crm/tradepost/internal/fieldcrypt"
	"github.com/tradepost-crm/tradepost/store"
)

// An eraser searches for one person and removes what it finds. A request, the searches that follow it and a restore all
// use it. See docs/internals/design/0062-erasure.md.
type eraser struct {
	privacy.Erasure
	app    *app.App
	person *privacy.Person
	opts   privacy.SearchOptions

	readRev crm.Rev // of the first read, which finds the person; what arrives later needs another run

	// As of the last read:
	schema  *crm.Schema
	version crm.Version // of the erasure record
	stored  *crm.Record // the stored identifiers; nil: none yet
	backlog privacy.Backlog
}

func newEraser(a *app.App, id crm.RecordID) *eraser {
	return &eraser{Erasure: privacy.Erasure{ID: id, Now: a.Now, NewID: a.NewID}, app: a,
		opts: privacy.SearchOptions{Files: map[crm.RecordID]privacy.FileResult{}}}
}

func (x *eraser) read(ctx context.Context, fn func(*store.Reader) error) error {
	consistency := app.Local
	if x.app.Env().Master {
		consistency = crm.Consistency{Level: crm.Leader}
	}
	at, err := x.app.TrustedNode(app.System).Read(ctx, consistency, fn)
	x.readRev = cmp.Or(x.readRev, at.Rev)
	return err
}

func (x *eraser) commit(ctx context.Context, edits ...crm.Request) error {
	for _, req := range edits {
		if _, err := x.app.TrustedNode(app.System).Commit(ctx, req); err != nil {
			return err
		}
	}
	return nil
}

// load reads the state of the erasure, and returns its record, which is nil before it is opened.
func (x *eraser) load(rd *store.Reader) (*crm.Record, error) {
	x.schema, x.Timeline = rd.Schema(), rd.Version(new(crm.Record)).Timeline
	erasure, err := rd.Record(crm.EntityErasure, x.ID)
	if erasure == nil || err != nil {
		return nil, err
	}
	x.version = rd.Version(erasure)
	if x.stored, err = rd.Record(crm.EntityErasureSearch, x.SearchID()); err != nil {
		return nil, err
	}
	if x.opts.Cleaned, err = x.Cleaned(recordsOf(rd)); err != nil {
		return nil, err
	}
	x.backlog, err = privacy.BacklogOf(recordsOf(rd), erasure, x.Now())
	return erasure, err
}

// plan searches all files and records.
func (x *eraser) plan(ctx context.Context) (plan *privacy.Plan, err error) {
	var files []file
	err = x.read(ctx, func(rd *store.Reader) (err error) {
		if _, err = x.load(rd); err == nil {
			files, err = filesToSearch(rd, x.opts.Files)
		}
		return err
	})
	if err == nil { // outside the transaction, because the content may be in a bucket
		err = searchFiles(ctx, x.app.Env(), files, x.person.Matcher, x.opts.Files)
	}
	if err != nil {
		return nil, err
	}
	err = x.read(ctx, func(rd *store.Reader) error {
		data, err := x.person.Search(recordsOf(rd), x.opts)
		if err == nil {
			plan, err = privacy.PlanErasure(data, x.Now())
		}
		return err
	})
	if err == nil && x.app.Env().Master {
		x.DropRefusedContinuations(plan, func(req crm.Request) bool {
			decision, err := x.app.TrustedNode(app.System).Try(ctx, req)
			return err != nil && !decision.Outcome.Applied() // the commit reports any other failure
		})
	}
	return plan, err
}

// maxSearches bounds the searches of one run. Usually the second one finds nothing to remove.
const maxSearches = 8

// run carries out a plan, searches again until nothing is left to remove, and records what remains.
func (x *eraser) run(ctx context.Context, plan *privacy.Plan) (err error) {
	for range maxSearches {
		edits := x.Edits(plan)
		isKnown := len(x.person.Records) > 0 || len(x.person.Matcher.Identifiers()) > 0
		if x.stored == nil && isKnown && x.app.Env().Keys.CheckCanEncrypt() == nil {
			op := x.storeOp(crm.OpCreate, x.person.Matcher.Identifiers(), slices.Sorted(maps.Keys(x.opts.Selected)))
			edits = slices.Insert(edits, 0, privacy.Edit(op))
		}
		if searchedAfterOpen := x.version != (crm.Version{}); len(edits) == 0 && searchedAfterOpen {
			err := x.read(ctx, func(rd *store.Reader) (err error) {
				edits, err = outgoing.EraseOriginals(rd, x.isMentionedIn)
				return err
			})
			if err != nil {
				return err
			}
			return x.commit(ctx, append(edits, x.report(plan))...)
		}
		if err := x.commit(ctx, edits...); err != nil {
			return err
		}
		if plan, err = x.plan(ctx); err != nil {
			return err
		}
	}
	return &crm.Error{Code: crm.CodeUnavailable, Op: "erase", Item: x.ID.String(),
		Message: "new mentions of the person keep appearing; the masters will continue the erasure, and its receipt shows the progress"}
}

// report returns the edit that records the result of the last search. After the final one, it keeps only the identifiers
// that are needed at the end of a retention hold.
func (x *eraser) report(plan *privacy.Plan) crm.Request {
	hasStored := x.stored != nil && !x.stored.Deleted
	b := x.backlog
	if b.ArrivalRev = x.readRev; !hasStored { // a later search is useful only if the person's records have yet to return
		b.Waiting, b.KeepUntil = b.Waiting && len(x.person.Records) == 0, time.Time{}
	}
	req := x.Report(plan, b, x.version)
	switch {
	case !hasStored || b.Waiting || !b.KeepUntil.IsZero():
	case plan.RetainedUntil.IsZero():
		req.Ops = append(req.Ops, x.Purge(x.schema, crm.ErasureRecords))
	default:
		req.Ops = append(req.Ops, x.storeOp(crm.OpPatch, plan.RemainingIdentifiers(), nil), x.Purge(x.schema, crm.ErasureCleaned))
	}
	return req
}

// A storedSearch is what a later search needs to know.
type storedSearch struct {
	Identifiers []mention.Identifier `json:"identifiers"`
	Selected    []string             `json:"selected,omitempty"`
}

// Limits that keep a storedSearch within its field. The current identifiers come first.
const (
	maxIdentifierBytes = 16 << 10
	maxStoredSelected  = 600
)

func (x *eraser) storeOp(kind crm.OpKind, ids []mention.Identifier, selected []string) crm.Op {
	for len(queue.JSON(ids)) > maxIdentifierBytes {
		ids = ids[:len(ids)-1]
	}
	text := queue.JSON(storedSearch{ids, selected[:min(len(selected), maxStoredSelected)]})
	values := queue.Values{crm.ErasureSearchIdentifiers: crm.TextValue(string(text))}
	op := values.Op(kind, crm.EntityErasureSearch, x.SearchID())
	if x.stored != nil {
		op.BaseVersion = x.stored.VersionAt(uint64(x.Timeline))
	}
	return op
}

func (x *eraser) storedSearch() (s storedSearch, err error) {
	if x.stored == nil || x.stored.Deleted {
		return s, nil
	}
	return decryptSearch(x.app, x.stored.Value(crm.ErasureSearchIdentifiers))
}

func decryptSearch(a *app.App, v crm.Value) (s storedSearch, err error) {
	text, err := a.Env().Keys.Ring().Decrypt(crm.EntityErasureSearch, crm.ErasureSearchIdentifiers, v)
	if err == nil {
		err = json.Unmarshal([]byte(text), &s)
	}
	return s, err
}

// resume repeats the search of an earlier request.
func (x *eraser) resume(ctx context.Context) error {
	err := x.read(ctx, func(rd *store.Reader) error {
		erasure, err := x.load(rd)
		if erasure == nil || err != nil {
			return err
		}
		if !erasure.Value(crm.ErasureSearching).Bool() && !x.backlog.HasUnsearched(erasure) { // years later, the name may be someone else's
			x.opts.Until = erasure.Cell(crm.ErasureSearching).Stamp.HLC.Time()
		}
		stored, err := x.storedSearch()
		x.opts.Selected, x.opts.Excluded = selection(stored.Selected), erasure.Value(crm.ErasureExcluded).Set()
		if err == nil {
			x.person, err = privacy.Recall(recordsOf(rd), erasure, stored.Identifiers)
		}
		return err
	})
	if crm.CodeOf(err) == fieldcrypt.CodeKeyDestroyed { // a restore has reopened the erasure, and its last findings stand
		end := queue.Values{
			crm.ErasureSearching:   crm.BoolValue(false),
			crm.ErasureKeptUntil:   {},
			crm.ErasureSearchedRev: crm.IntegerValue(int64(x.backlog.ArrivalRev)),
		}.Op(crm.OpPatch, crm.EntityErasure, x.ID)
		end.BaseVersion = x.version
		return x.commit(ctx, privacy.Edit(end, x.Purge(x.schema, crm.ErasureRecords)))
	}
	if err != nil || x.person == nil {
		return err
	}
	plan, err := x.plan(ctx)
	if err != nil {
		return err
	}
	return x.run(ctx, plan)
}

// ErasureTask continues the erasures for which [privacy.NeedsSearch] is true.
func ErasureTask() queue.Task {
	run := func(ctx context.Context, a *queue.Attempt) error {
		return queue.RunBatches(ctx, a, []crm.RecordID{queue.WorkOf(a.Job).Source}, 1, func(id []crm.RecordID) error {
			return newEraser(a.Call.App, id[0]).resume(ctx)
		})
	}
	return queue.Task{Kind: "erasure", Interval: 5 * time.Second, Serial: true, NewScanner: newErasureScanner, Run: run}
}

func newErasureScanner() queue.Scanner {
	var lastHour time.Time
	var lastImport crm.Rev
	var wasDue bool // a search can make another one due
	return func(ctx context.Context, c *app.Call) (work []queue.Work, err error) {
		now := c.App.Now()
		hour := now.Truncate(time.Hour) // holds are checked, and failed jobs repeated, once an hour
		err = queue.Read(ctx, c, func(rd *store.Reader) error {
			e := rd.Schema().EntityByID(crm.EntityErasure)
			erasures := rd.Having(e, e.FieldByID(crm.ErasureSearching), crm.BoolValue(true))
			imported, err := lastImportRev(rd)
			if err != nil {
				return err
			}
			if !hour.Equal(lastHour) || imported != lastImport || wasDue {
				erasures, lastHour, lastImport = rd.Scan(e), hour, imported
			}
			for erasure, err := range erasures {
				if err != nil {
					return err
				}
				if due, err := privacy.NeedsSearch(recordsOf(rd), erasure, now); err != nil {
					return err
				} else if due {
					key := fmt.Sprint(erasure.ID, erasure.Value(crm.ErasureSearchedAt), erasure.Value(crm.ErasureSearchedRev), hour.Unix())
					work = append(work, queue.Work{Key: key, Source: erasure.ID})
				}
			}
			return nil
		})
		wasDue = len(work) > 0
		return work, err
	}
}

func lastImportRev(rd *store.Reader) (last crm.Rev, _ error) {
	for node, err := range rd.Scan(rd.Schema().EntityByID(crm.EntityNode)) {
		if err != nil {
			return 0, err
		}
		last = max(last, crm.LastImportRev(node))
	}
	return last, nil
}

func (x *eraser) isMentionedIn(text string) bool {
	return slices.ContainsFunc(x.person.Matcher.Find(text), func(m mention.Match) bool { return m.Doubt == "" })
}
