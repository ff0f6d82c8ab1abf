package importer

import (
	"bufio"
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"path"
	"slices"
	"strings"
	"time"

	"golang.org/x/sync/errgroup"

	"github.com/tradepost-crm/tradepost/app"
	"github.com/tradepost-crm/tradepost/client/api"
	"github.com/tradepost-crm/tradepost/crm"
	"github.com/tradepost-crm/tradepost/crm/access"
	"github.com/tradepost-crm/tradepost/crm/catalog"
	"github.com/tradepost-crm/tradepost/crm/field"
	"github.com/tradepost-crm/tradepost/internal/blob"
	"github.com/tradepost-crm/tradepost/internal/concurrency"
	"github.com/tradepost-crm/tradepost/internal/mail/mailhtml"
	"github.com/tradepost-crm/tradepost/store"
)

const fileEntity = "file"

// An attachment is a member of an archive that belongs to a record.
type attachment struct {
	key       string       // its ID in the source system
	member    string       // the name of its content in the archive
	name      string       // the file name to show
	parent    string       // the external_id of its record
	entities  []string     // the entities that the record may have
	owner     crm.RecordID // zero for the importing user
	createdAt time.Time    // zero if unknown
	skip      string       // if not "", why the row is skipped
	noteTitle string       // if not "", the content is the HTML of a note
}

// An attachmentParser returns the attachment in a row. cell returns "" for a column that the file lacks. Columns that it
// never asks for are reported as not kept.
type attachmentParser func(cell func(header string) string) attachment

// An attachmentList is the [Step] for a table that lists attachments.
type attachmentList struct {
	archive *Archive
	env     Env
	file    File
	parse   attachmentParser

	encoding       string
	format         FailedRowFormat
	reconciliation api.Reconciliation
}

// attachmentStep returns the step that attaches the members in list to their records.
func (a *Archive) attachmentStep(env Env, list File, rows int, parse attachmentParser) PlannedStep {
	return PlannedStep{File: list.Name, Entity: fileEntity, Rows: rows, Open: func(ctx context.Context, _ *crm.Schema) (Step, error) {
		l := &attachmentList{archive: a, env: env, file: list, parse: parse, encoding: env.Spec.Encoding}
		err := l.analyze(ctx)
		if _, badEncoding := errors.AsType[*encodingError](err); badEncoding && l.encoding == "" {
			l.encoding = fallbackEncoding
			err = l.analyze(ctx)
		}
		return l, err
	}}
}

func (l *attachmentList) Reconciliation() api.Reconciliation { return l.reconciliation }

func (l *attachmentList) FailedRowFormat() FailedRowFormat { return l.format }

// eachRow calls fn with each row and its attachment. It returns the table, and the headers that the parser asked for.
func (l *attachmentList) eachRow(ctx context.Context, fn func(fileRow, attachment) error) (*fileTable, map[string]bool, error) {
	f, err := l.file.Open()
	if err != nil {
		return nil, nil, err
	}
	defer f.Close()
	opts := fileOptions{csvOptions: csvOptions{encoding: l.encoding}, reopen: l.file.Open, limiter: l.file.Limiter}
	t, err := openTable(ctx, l.file.Name, fileEntity, f, opts, nil)
	if err != nil {
		return nil, nil, err
	}
	defer t.release()
	var row fileRow
	used := map[string]bool{}
	cell := func(header string) string {
		if i := slices.Index(t.header, header); i >= 0 && i < len(row.cells) {
			used[header] = true
			return strings.TrimSpace(row.cells[i])
		}
		return ""
	}
	for err == nil {
		if row, err = t.next(); errors.Is(err, io.EOF) {
			return t, used, nil
		} else if err == nil {
			err = fn(row, l.parse(cell))
		}
	}
	return nil, nil, err
}

func (l *attachmentList) analyze(ctx context.Context) error {
	r, filled := api.Reconciliation{File: l.file.Name, Entity: fileEntity}, map[int]int{}
	t, used, err := l.eachRow(ctx, func(row fileRow, _ attachment) error {
		r.Read++
		for i, cell := range row.cells {
			if strings.TrimSpace(cell) != "" {
				filled[i]++
			}
		}
		return nil
	})
	if err != nil {
		return err
	}
	if t.csv != nil && t.csv.hasOtherEncoding() && l.encoding == "" {
		return &encodingError{errors.New("the file is not UTF-8")}
	}
	for i, h := range t.header {
		if isGenerated(t.header, h) {
			continue
		}
		l.format.Header, l.format.Columns = append(l.format.Header, h), append(l.format.Columns, i)
		if !used[h] && filled[i] > 0 {
			r.NotKept = append(r.NotKept, api.DroppedColumn{Header: h, Rows: filled[i]})
		}
	}
	l.reconciliation = r
	return nil
}

// An attachmentRow is a row being processed.
type attachmentRow struct {
	attachment
	row     fileRow
	id      crm.RecordID
	content member               // zero if the archive lacks it
	values  map[string]crm.Value // of the record to create, by field name; nil if there is none
	entity  *crm.Entity          // of that record: file, or activity for a note
	created bool
	err     error // why the row failed
}

// Run implements [Step]. It waits for the masters' outcome of each batch, and so needs no second pass.
func (l *attachmentList) Run(ctx context.Context, run Run) error {
	logged := map[crm.RecordID]bool{}
	for _, e := range run.PriorEdits {
		logged[e.Record] = true
	}
	var batch []*attachmentRow
	var size uint64
	_, _, err := l.eachRow(ctx, func(row fileRow, a attachment) (err error) {
		if row.end <= run.From {
			return nil
		}
		r := l.newRow(row, a)
		repeats := !r.id.IsZero() && slices.ContainsFunc(batch, func(o *attachmentRow) bool { return o.id == r.id })
		if repeats || len(batch) == mutationRows || size >= batchBytes {
			err = l.flush(ctx, run, batch, logged)
			batch, size = nil, 0
		}
		if batch, size = append(batch, r), size+uint64(row.memoryBytes()); !r.id.IsZero() {
			size += r.content.UncompressedSize64
		}
		return err
	})
	if err != nil || batch == nil {
		return err
	}
	return l.flush(ctx, run, batch, logged)
}

// newRow derives the ID of a row's record. Other content gives another ID, because a file's content cannot change.
func (l *attachmentList) newRow(row fileRow, a attachment) *attachmentRow {
	content, found := l.archive.member(a.member)
	r := &attachmentRow{attachment: a, row: row, content: content}
	switch limit := l.env.App.Env().MaxFileBytes; {
	case row.malformed != "":
		r.fail(crm.CodeInvalid, "%s", row.malformed)
	case a.skip != "":
	case !found:
		r.fail(crm.CodeNotFound, "the archive has no file %s; export the data with its attachments, and import all parts together", a.member)
	case content.UncompressedSize64 == 0:
		r.skip = "the file is empty"
	case content.UncompressedSize64 > uint64(limit):
		r.fail(crm.CodeTooLarge, "%s is larger than the maximum file size of %d bytes", a.member, limit)
	default:
		r.id = crm.ImportedID("attachment", a.key, a.parent, fmt.Sprint(content.CRC32, content.UncompressedSize64))
	}
	return r
}

func (r *attachmentRow) fail(code crm.Code, format string, args ...any) {
	r.err = &crm.Error{Code: code, Message: fmt.Sprintf(format, args...)}
}

// flush imports a batch. logged has the records that an interrupted run logged but did not count.
func (l *attachmentList) flush(ctx context.Context, run Run, batch []*attachmentRow, logged map[crm.RecordID]bool) error {
	var missing []*attachmentRow
	var edits []Edit
	_, err := run.Node.Read(ctx, app.Local, func(rd *store.Reader) error {
		for _, r := range batch {
			if err := r.plan(rd); err != nil {
				return err
			}
			if r.created = r.values == nil && logged[r.id]; r.values != nil {
				missing = append(missing, r)
			}
			if r.values != nil && !logged[r.id] {
				edits = append(edits, Edit{Entity: r.entity.ID, Record: r.id})
			}
			delete(logged, r.id)
		}
		return nil
	})
	if err == nil && edits != nil {
		err = run.Log(edits)
	}
	if err == nil {
		err = l.create(ctx, run, missing)
	}
	var results Results
	for _, r := range batch {
		r.addTo(&results)
	}
	if err != nil {
		run.OnBatchFailed(results.JobCounts)
		return err
	}
	return run.OnBatchDone(batch[len(batch)-1].row.end, results)
}

// plan sets r.values if the row needs a new record.
func (r *attachmentRow) plan(rd *store.Reader) error {
	if r.id.IsZero() {
		return nil
	}
	existing, err := rd.Record(catalog.File, r.id)
	if err == nil && r.noteTitle != "" && (existing == nil || existing.ImportUndone()) {
		existing, err = rd.Record(catalog.Activity, r.id)
	}
	if err != nil {
		return err
	}
	if existing != nil && !existing.ImportUndone() {
		if existing.Deleted || existing.Erased() {
			r.skip = deletedSkipReason
		}
		return nil
	}
	parents, err := r.findParents(rd)
	if err != nil {
		return err
	}
	if len(parents) == 0 {
		r.fail(crm.CodeNotFound, "no record has the external_id %q; import the record of the attachment first", r.parent)
		return nil
	}
	parent, e := parents[0], rd.Schema().EntityByID(parents[0].Entity)
	if parent.Deleted || parent.Erased() {
		r.skip = deletedSkipReason
		return nil
	}
	mayEdit, err := rd.May(access.Edit, parent)
	switch activities := rd.Schema().EntityByID(catalog.Activity); {
	case err != nil:
	case len(parents) > 1:
		r.fail(crm.CodeInvalid, "records of several entities have the external_id %q; attach the file manually", r.parent)
	case !mayEdit:
		r.fail(crm.CodeForbidden, "you need permission to edit the record to attach a file; contact the record's owner")
	case r.fitsNote(activities, e):
		r.entity, r.values = activities, map[string]crm.Value{e.Name: crm.LinkValue(parent.ID),
			field.Kind: crm.ChoiceValue("note"), field.Subject: crm.TextValue(r.noteTitle)}
	default:
		r.entity, err = app.EntityOf(rd.Schema(), fileEntity)
		r.name = cmp.Or(r.name, path.Base(r.member))
		r.values = map[string]crm.Value{
			field.Entity: crm.TextValue(e.Name),
			field.Record: crm.TextValue(parent.ID.String()),
			field.Name:   crm.TextValue(r.name),
		}
	}
	return err
}

// fitsNote reports whether the row is a note that an activity can hold and link to its parent. Any other stays a file.
func (r *attachmentRow) fitsNote(activities, parent *crm.Entity) bool {
	if r.noteTitle == "" || activities == nil || r.content.UncompressedSize64 > crm.MaxLongText/2 {
		return false
	}
	link := activities.Field(parent.Name)
	return link != nil && link.Target == parent.Name && activities.Field(field.Body) != nil
}

// readNote sets the text and time of a note.
func (r *attachmentRow) readNote(now time.Time) error {
	f, err := r.content.open()
	if err != nil {
		return err
	}
	defer f.Close()
	html, err := io.ReadAll(io.LimitReader(f, crm.MaxLongText))
	if text := strings.TrimSpace(mailhtml.ToText(string(html))); text != "" {
		r.values[field.Body] = crm.TextValue(text)
	}
	r.values[field.At] = crm.InstantMillis(cmp.Or(r.createdAt, now).UnixMilli())
	return err
}

// findParents also returns deleted and erased records.
func (r *attachmentRow) findParents(rd *store.Reader) (parents []*crm.Record, err error) {
	for _, name := range r.entities {
		e := rd.Schema().Entity(name)
		if e == nil || e.Field(field.ExternalID) == nil || r.parent == "" {
			continue
		}
		rec, err := rd.RecordByKey(e, e.Field(field.ExternalID), crm.TextValue(r.parent))
		if rec == nil && err == nil {
			rec, err = new(draft).recordByID(rd, e, crm.KeyedID(e, e.Field(field.ExternalID), crm.TextValue(r.parent)))
		}
		if err != nil {
			return nil, err
		}
		if rec != nil && !slices.ContainsFunc(parents, func(p *crm.Record) bool { return p.Ref() == rec.Ref() }) {
			parents = append(parents, rec)
		}
	}
	return parents, nil
}

// create stores the content of the rows, and then creates their records.
func (l *attachmentList) create(ctx context.Context, run Run, rows []*attachmentRow) error {
	g, groupCtx := errgroup.WithContext(ctx)
	g.SetLimit(maxInFlight)
	for _, r := range rows {
		defer l.env.App.Env().Blobs.Hold(r.id)()
		g.Go(func() error {
			return concurrency.CatchPanic(run.Logger, func() error { return l.store(groupCtx, r) })
		})
	}
	err := g.Wait()
	if rows = slices.DeleteFunc(rows, func(r *attachmentRow) bool { return r.err != nil }); err != nil || len(rows) == 0 {
		return err
	}
	return Bisect(rows, func(rows []*attachmentRow) error {
		req := crm.Request{Actor: run.Actor, Intent: app.IntentImportContent}
		for _, r := range rows {
			req.Ops = append(req.Ops, r.op())
		}
		err := commitAndAwait(ctx, run.Node, req)
		for _, r := range rows {
			r.created = err == nil
		}
		return err
	}, func(r *attachmentRow, err error) error {
		if code := crm.CodeOf(err); code == app.CodeFileQuota || code == api.CodeOrgQuota {
			return err // every further row would fail too, and a stopped job can be resumed
		}
		r.err = err
		return nil
	})
}

func (l *attachmentList) store(ctx context.Context, r *attachmentRow) (err error) {
	if r.entity.ID == catalog.Activity {
		err = r.readNote(l.file.UploadedAt)
	} else {
		err = r.storeFile(ctx, l.env)
	}
	if crm.CodeOf(err) == crm.CodeInvalid { // a damaged member
		r.err = err
		return nil
	}
	return err
}

func (r *attachmentRow) storeFile(ctx context.Context, env Env) error {
	id, head, err := env.storeContent(ctx, r.id, File{Open: r.content.open})
	r.values[field.Size], r.values[field.SHA256] = crm.IntegerValue(id.Size), crm.TextValue(id.Hash())
	r.values[field.Type] = crm.TextValue(env.MediaType(r.name, head))
	return err
}

func (r *attachmentRow) op() crm.Op {
	e := r.entity
	op := crm.Op{Kind: crm.OpCreate, Entity: e.ID, Record: r.id}
	if !r.owner.IsZero() {
		r.values[field.Owner] = crm.LinkValue(r.owner)
	}
	if !r.createdAt.IsZero() {
		r.values[field.CreatedAt] = crm.InstantMillis(r.createdAt.UnixMilli())
	}
	for name, v := range r.values {
		if f := e.Field(name); f != nil {
			op.Cells = append(op.Cells, crm.Input{Field: f.ID, Value: v})
		}
	}
	app.SortInputs(op.Cells)
	return op
}

func (r *attachmentRow) addTo(results *Results) {
	switch line := r.row.line; {
	case r.err != nil:
		results.Failed++
		results.Problems = append(results.Problems, Problem{Line: line, Row: line, Code: crm.CodeOf(r.err), Subject: fileEntity,
			Message: app.ErrorOf(r.err).Message, Cells: r.row.cells})
	case r.skip != "":
		results.Skipped++
		results.Problems = append(results.Problems, Problem{Line: line, Subject: r.skip})
	case r.created:
		results.Created++
	default:
		results.Unchanged++
	}
}

// StoreContent stores a file as the content of a record, as durably as an edit of this node. Hold the record in the
// blob store until it exists.
func (env Env) StoreContent(ctx context.Context, record crm.RecordID, f File) (blob.ID, error) {
	id, _, err := env.storeContent(ctx, record, f)
	return id, err
}

// storeContent also returns the first bytes, which show the media type.
func (env Env) storeContent(ctx context.Context, record crm.RecordID, f File) (id blob.ID, head []byte, err error) {
	r, err := f.Open()
	if err != nil {
		return id, nil, err
	}
	defer r.Close()
	content, blobs := bufio.NewReader(cancelableReader{ctx, r}), env.App.Env().Blobs
	if head, err = content.Peek(512); err != nil && err != io.EOF {
		return id, nil, err
	}
	head = slices.Clone(head)
	if id, err = blobs.Put(ctx, record, content); err == nil {
		err = blobs.Replicate(ctx, id)
	}
	return id, head, err
}
