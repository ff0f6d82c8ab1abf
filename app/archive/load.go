package archive

import (
	"cmp"
	"context"
	"errors"
	"slices"

	"github.com/tradepost-crm/tradepost/app"
	"github.com/tradepost-crm/tradepost/app/importer"
	"github.com/tradepost-crm/tradepost/crm"
	"github.com/tradepost-crm/tradepost/crm/field"
	"github.com/tradepost-crm/tradepost/internal/fieldcrypt"
	"github.com/tradepost-crm/tradepost/store"
	"github.com/tradepost-crm/tradepost/syncproto/blobsync"
)

// Limits on the rows that are looked up and stored together. The last row may exceed them.
const (
	batchRows  = 1600
	batchCells = 60_000 // of all versions
	batchBytes = 8 << 20

	maxFailed = 100_000
)

// A partReader reads the records of a part together with their history.
type partReader struct {
	*loader
	codec            *codec
	e                *crm.Entity
	records, history *lineReader
	earlier          *Line // the next line of history
}

func (l *loader) loadPart(ctx context.Context, run importer.Run, p part) error {
	r := &partReader{loader: l}
	err := l.read(ctx, func(rd *store.Reader) (err error) {
		r.e = rd.Schema().Entity(p.entity)
		r.codec, err = newCodec(rd, rd.Schema())
		return err
	})
	if err != nil {
		return err
	}
	if r.records, err = l.lines(p.recordsFile(), l.ids); err != nil {
		return err
	}
	defer r.records.Close()
	if r.history, err = l.lines(p.historyFile(), l.ids); err != nil {
		return err
	}
	defer r.history.Close()
	if r.earlier, err = r.history.next(); err != nil {
		return err
	}
	for b := newBatcher(run); ; {
		rows, err := r.nextBatch(ctx, int(run.From))
		if len(rows) == 0 || err != nil {
			return err
		}
		if err := r.store(ctx, b, rows); err != nil {
			return err
		}
		if err := run.OnBatchDone(int64(r.records.number), b.results(r.e, rows)); err != nil {
			return err
		}
	}
}

// nextBatch returns the next rows after the line from, or none at the end.
func (r *partReader) nextBatch(ctx context.Context, from int) (rows []*row, err error) {
	for cells, size := 0, 0; len(rows) < batchRows && cells < batchCells && size < batchBytes; {
		start := r.records.bytes + r.history.bytes
		l, err := r.records.next()
		if l == nil && err == nil && (r.earlier != nil || r.records.number != r.rows[r.records.name]) {
			err = damaged(r.records.name, "its lines do not match the manifest or the history")
		}
		if err = cmp.Or(err, ctx.Err()); l == nil || err != nil {
			return rows, err
		}
		row := &row{line: r.records.number, id: crm.Clip(l.ID)}
		if err := r.readVersions(row, l); err != nil {
			return nil, err
		}
		if row.line > from {
			rows, cells, size = append(rows, row), cells+row.cells, size+r.records.bytes+r.history.bytes-start
		}
	}
	return rows, nil
}

// readVersions sets row.archived, or row.err if the record is invalid.
func (r *partReader) readVersions(row *row, l *Line) (err error) {
	var versions []*crm.Record
	start := r.history.bytes
	add := func(l *Line) error {
		v, err := r.codec.record(r.e, l, r.self)
		if err != nil {
			return err
		}
		if n := len(versions); n > 0 {
			if n > maxVersions || row.cells > maxHistoryCells || r.history.bytes-start > maxHistoryBytes {
				return errors.New("the history is too large")
			}
			v = r.before(versions[n-1], v, l.Unset)
		}
		if err = r.check(v); err == nil {
			err = r.encrypt(v)
		}
		if err == nil {
			versions, row.cells = append(versions, v), row.cells+len(v.Cells)
		}
		return err
	}
	for row.err = add(l); r.earlier != nil && r.earlier.ID == l.ID; {
		if row.err == nil && row.notice == nil {
			if err := add(r.earlier); err != nil {
				row.notice = app.Invalid("history", "its oldest versions were left out: %v", err)
			}
		}
		if r.earlier, err = r.history.next(); err != nil {
			return err
		}
	}
	for _, v := range versions {
		r.translateKeys(r.e, v)
	}
	slices.Reverse(versions)
	row.archived = versions
	return nil
}

// before returns the version that preceded next.
func (r *partReader) before(next, changed *crm.Record, unset []string) *crm.Record {
	v, t := next.Clone(), r.codec.tableOf(r.e, next)
	v.Stamp, v.Deleted = changed.Stamp, changed.Deleted
	isUnset := map[*crm.Field]bool{}
	for _, name := range unset {
		isUnset[t.byName[name]] = true
	}
	v.Cells = slices.DeleteFunc(v.Cells, func(c crm.Cell) bool { return isUnset[t.byID[c.Field]] })
	for _, c := range changed.Cells {
		v.SetCell(c)
	}
	return v
}

// check refuses a record that no cluster could have stored.
func (r *partReader) check(v *crm.Record) error {
	latest := crm.NewHLC(r.ExportedAt.Add(maxClockSkew).UnixMilli())
	isLate := func(c crm.Cell) bool { return c.Stamp.HLC > latest }
	home := map[crm.Home]crm.TerritoryID{crm.HomeShared: crm.Shared, crm.HomeHeadOffice: crm.HeadOffice}[r.e.Home]
	switch {
	case v.Territory == 0 || home != 0 && v.Territory != home:
		return app.Invalid("territory", "the record's territory does not exist, or cannot hold it")
	case v.Stamp.HLC > latest || slices.ContainsFunc(v.Cells, isLate): // it would advance the clocks of the branches
		return app.Invalid("updated_at", "the time is after the export")
	case v.Merged() || v.Deleted && v.Erased():
		return nil
	}
	for _, f := range r.codec.table(r.e, "").byID {
		isNeeded := f.ID <= crm.FieldCreatedBy || r.e.System && (f.Required || f.Name == field.Definition || f.Name == field.Version)
		if isNeeded && v.Cell(f.ID) == nil {
			return &crm.Error{Code: crm.CodeRequired, Item: f.Name, Message: "the field must not be empty"}
		}
	}
	return nil
}

func (r *partReader) encrypt(v *crm.Record) (err error) {
	a := r.env.App
	for i, c := range v.Cells {
		if f := r.e.FieldByID(c.Field); f != nil && f.Kind == crm.Encrypted && c.Value.Kind() == crm.Text && err == nil {
			enc := a.Env().Keys.Encryptor(nil, "")
			at := fieldcrypt.Location{Entity: v.Entity, Record: v.ID, Field: f.ID, Territory: v.Territory}
			v.Cells[i].Value, err = enc.Ring.Encrypt(enc.Rand, enc.Now, at, f.Indexed, c.Value.Str())
		}
	}
	return err
}

// store decides the rows and commits them.
func (r *partReader) store(ctx context.Context, b *batcher, rows []*row) error {
	err := r.read(ctx, func(rd *store.Reader) error {
		u, err := newUpdater(r.loader, rd, r.codec, r.e)
		for _, row := range rows {
			if err == nil && row.err == nil {
				err = u.decide(row)
			}
		}
		return err
	})
	if err != nil {
		return err
	}
	for _, row := range rows {
		if r.e.Blob != nil && len(row.versions) > 0 {
			defer r.env.App.Env().Blobs.Hold(row.versions[0].ID)()
		}
		if err := r.storeContent(ctx, row); err != nil {
			return err
		}
	}
	if err := b.log(rows); err != nil {
		return err
	}
	for _, group := range r.commitOrder(rows) {
		if err := commit(ctx, b.run.Node, group); err != nil {
			b.reportFailure(rows)
			return err
		}
	}
	for _, row := range rows {
		if row.stored == nil && row.archived != nil && len(r.failed) < maxFailed {
			r.failed[row.last().ID] = true
		}
	}
	return nil
}

// commitOrder groups the rows that may be stored at once. Settings are ordered by the revision of their creation, which
// decides the default pipeline.
func (r *partReader) commitOrder(rows []*row) [][]*row {
	if !r.e.OptionSource {
		return [][]*row{rows}
	}
	rows = slices.DeleteFunc(slices.Clone(rows), func(row *row) bool { return row.versions == nil })
	created := func(row *row) crm.HLC { return cmp.Or(row.last().Cell(crm.FieldCreatedAt), &crm.Cell{}).Stamp.HLC }
	slices.SortFunc(rows, func(a, b *row) int {
		return cmp.Or(cmp.Compare(created(a), created(b)), cmp.Compare(r.e.TitleOf(a.last()), r.e.TitleOf(b.last())))
	})
	return slices.Collect(slices.Chunk(rows, 1))
}

// storeContent stores the file of a row, also if only an earlier archive had its record.
func (r *partReader) storeContent(ctx context.Context, row *row) error {
	if r.e.Blob == nil || row.err != nil || row.skipped != "" {
		return nil
	}
	want, hasContent := blobsync.IDOf(r.e, row.last())
	member, ok := r.zip.File(r.content[row.id])
	if !hasContent || !ok || row.versions == nil && r.env.App.Env().Blobs.IsLocal(want) {
		return nil
	}
	got, err := r.env.StoreContent(ctx, want.Owner, member)
	if err == nil && got != want {
		row.fail(damaged(member.Name, "the file does not match its record"))
	}
	return err
}
