package records

import (
	"bytes"
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"path/filepath"
	"slices"
	"strings"

	"github.com/tradepost-crm/tradepost/app"
	"github.com/tradepost-crm/tradepost/client/api"
	"github.com/tradepost-crm/tradepost/crm"
	"github.com/tradepost-crm/tradepost/crm/access"
	"github.com/tradepost-crm/tradepost/crm/catalog"
	"github.com/tradepost-crm/tradepost/crm/field"
	"github.com/tradepost-crm/tradepost/internal/blob"
	"github.com/tradepost-crm/tradepost/store"
	"github.com/tradepost-crm/tradepost/syncproto/blobsync"
)

const (
	uploadChunk  = 1 << 20  // bytes of a request body that are stored at a time
	bytesPerCost = 48 << 10 // bytes of a file that count as one record toward the rate limit
)

// Files attaches files to records. A file's content is a blob; see package blobsync.
type Files struct {
	// DetectType detects the media type of content from its first bytes.
	DetectType func(content []byte) string
}

// A file is a record of the entity "file".
type file struct {
	crm.Row
}

func (f file) size() int64 { return f.Value(field.Size).Int() }

func (f file) isComplete() bool { return f.Has(field.SHA256) }

// createOp returns the op that starts an upload.
func (f file) createOp(id crm.RecordID, to app.Ref, name string, size int64) crm.Op {
	return crm.Op{Kind: crm.OpCreate, Entity: f.Entity.ID, Record: id, Cells: []crm.Input{
		f.Entity.Input(field.Entity, crm.TextValue(to.Entity)),
		f.Entity.Input(field.Record, crm.TextValue(to.ID.String())),
		f.Entity.Input(field.Name, crm.TextValue(name)),
		f.Entity.Input(field.Size, crm.IntegerValue(size)),
	}}
}

// filesOf returns the files of a record and of the records merged into it, including partial uploads.
func filesOf(rd *app.Reader, record crm.RecordRef) (out []file, err error) {
	e, err := app.EntityOf(rd.Schema(), "file")
	if err != nil {
		return nil, err
	}
	merge := rd.Schema().EntityByID(crm.EntityMerge)
	refs := []crm.RecordRef{record}
	for i := 0; i < len(refs); i++ {
		for rec, err := range crm.Referring(rd.Reader, e, e.Field(field.Entity).ID, e.Field(field.Record).ID, refs[i]) {
			if err != nil {
				return nil, err
			}
			out = append(out, file{e.Row(rec)})
		}
		if merge == nil {
			continue
		}
		for m, err := range crm.MergesInto(rd.Reader, refs[i]) {
			if err != nil {
				return nil, err
			}
			id, parseErr := crm.ParseRecordID(m.Value(crm.MergeRecord).Str())
			merged := crm.RecordRef{Entity: record.Entity, ID: id}
			if parseErr == nil && m.MergeUndoneRev() == 0 && !slices.Contains(refs, merged) {
				refs = append(refs, merged)
			}
		}
	}
	return out, nil
}

// UploadedFiles returns the complete files of a record and of the records merged into it. It discloses none.
func UploadedFiles(rd *app.Reader, record crm.RecordRef) (out []crm.Row, err error) {
	files, err := filesOf(rd, record)
	for _, f := range files {
		if f.isComplete() {
			out = append(out, f.Row)
		}
	}
	return out, err
}

// ListFiles returns the files of a record, the newest first.
func ListFiles(rd *app.Reader, in app.Ref) (out api.Items[api.Attachment], err error) {
	_, rec, err := app.LiveRecord(rd.Reader, in.Entity, in.ID)
	if err == nil {
		out.Items, err = listAttachments(rd, rec.Ref())
	}
	return out, err
}

// listAttachments returns the fully uploaded files of a record, newest first.
func listAttachments(rd *app.Reader, record crm.RecordRef) ([]api.Attachment, error) {
	files, err := filesOf(rd, record)
	if err != nil {
		return nil, err
	}
	return describeFiles(rd, files), nil
}

// EmailFile returns a file, or nil unless rd shows it and it belongs to an activity or case that is not deleted.
func EmailFile(rd *store.Reader, id crm.RecordID) (*crm.Record, error) {
	file, err := rd.Record(catalog.File, id)
	parent, parseErr := crm.ParseRecordID(rd.Row(file).Text(field.Record))
	e := rd.Schema().Entity(rd.Row(file).Text(field.Entity))
	if file == nil || file.Deleted || parseErr != nil || e == nil || e.ID != catalog.Activity && e.ID != catalog.Case {
		return nil, err
	}
	if r, err := app.Survivor(rd, e, parent); r == nil || r.Deleted {
		return nil, err
	}
	return file, nil
}

// EmailFiles is like [ListFiles] for the files with the given IDs that [EmailFile] returns.
func EmailFiles(rd *app.Reader, ids []crm.RecordID) ([]api.Attachment, error) {
	var files []file
	for _, id := range ids {
		r, err := EmailFile(rd.Reader, id)
		if err != nil {
			return nil, err
		} else if r != nil {
			files = append(files, file{rd.Row(r)})
		}
	}
	return describeFiles(rd, files), nil
}

func describeFiles(rd *app.Reader, files []file) []api.Attachment {
	rd.RecordsScanned += 1 + len(files)
	out, blobs := []api.Attachment{}, rd.App.Env().Blobs
	for _, f := range files {
		if content, ok := blobsync.IDOf(f.Entity, f.Record); ok {
			state, local := string(blobs.State(content)), blobs.IsLocal(content)
			if f.isMissing() && !local {
				state = stateMissing
			}
			out = append(out, api.Attachment{
				ID:         rd.Disclose("file", f.Record.ID),
				Name:       f.Text(field.Name),
				Type:       f.Text(field.Type),
				Size:       f.size(),
				SHA256:     f.Text(field.SHA256),
				State:      state,
				Local:      local,
				AttachedAt: f.Value(field.CreatedAt).Time(),
				AttachedBy: f.Text(field.CreatedBy),
				ETag:       rd.Version(f.Record).String(),
			})
		}
	}
	slices.SortStableFunc(out, func(a, b api.Attachment) int { return b.AttachedAt.Compare(a.AttachedAt) })
	return out
}

// An Upload is the result of Attach: the status of a new or resumed upload.
type Upload struct {
	api.UploadStatus
	Created bool `json:"-"` // false if an earlier upload is resumed
}

// Attach starts the upload of a file, or finds the caller's partial upload of it. Send the bytes
// with Store.
func (fs Files) Attach(ctx context.Context, c *app.Call, in Input[api.AttachRequest]) (Upload, error) {
	if in.Body.Size < 1 {
		return Upload{}, app.Invalid("size", "the file must not be empty")
	}
	if receipts, err := c.Replay(ctx); err != nil {
		return Upload{}, err
	} else if c.Replayed {
		return uploadFromReceipt(c, receipts[0]), nil
	}
	var partialID crm.RecordID
	ed, err := c.Plan(ctx, func(rd *app.Reader, ed *app.Edit) (err error) {
		partialID, err = buildAttachEdit(rd, in, ed)
		return err
	})
	if err != nil {
		return Upload{}, err
	}
	if !partialID.IsZero() {
		out, err := uploadStatus(ctx, c, partialID)
		return Upload{UploadStatus: out}, err
	}
	receipt, err := c.Commit(ctx, ed.Request)
	if err != nil {
		return Upload{}, err
	}
	return uploadFromReceipt(c, receipt), nil
}

// uploadFromReceipt returns the upload started by an edit from buildAttachEdit, whose last op creates the
// file.
func uploadFromReceipt(c *app.Call, receipt crm.Receipt) Upload {
	records := receipt.Result.Records
	return Upload{api.UploadStatus{ID: c.Disclose("file", records[len(records)-1].ID)}, true}
}

// buildAttachEdit builds the edit that creates a file and deletes abandoned uploads. It returns the ID of
// the caller's partial upload of the same file, if there is one.
func buildAttachEdit(rd *app.Reader, in Input[api.AttachRequest], ed *app.Edit) (partialID crm.RecordID, err error) {
	entity, rec, err := app.LiveRecord(rd.Reader, in.Entity, in.ID)
	if err != nil {
		return partialID, err
	}
	if ok, err := app.May(rd.Reader, access.Edit, entity, rec.ID); !ok {
		const message = "you need permission to edit the record to attach a file; contact the record's owner"
		return partialID, cmp.Or(err, error(&crm.Error{Code: crm.CodeForbidden, Item: entity.Name, Message: message}))
	}
	files, err := filesOf(rd, rec.Ref())
	if err != nil {
		return partialID, err
	}
	f, name, size := file{crm.Row{Entity: rd.Schema().Entity("file")}}, in.Body.Name, in.Body.Size
	op := f.createOp(rd.App.NewID(), app.Ref{Entity: entity.Name, ID: rec.ID}, name, size)
	var modified crm.Value // resuming requires an equal modification time, which shows that the file has not changed
	if in.Body.ModifiedAt != "" {
		if modified, err = f.Entity.Field(field.ModifiedAt).ParseText(in.Body.ModifiedAt); err != nil {
			return partialID, err
		}
		op.Cells = append(op.Cells, f.Entity.Input(field.ModifiedAt, modified))
	}
	for _, old := range files {
		switch {
		case old.isComplete():
		case rd.App.Now().Sub(old.Value(field.CreatedAt).Time()) > blobsync.UploadLifetime:
			ed.Ops = append(ed.Ops, crm.Op{
				Kind:        crm.OpDelete,
				Entity:      f.Entity.ID,
				Record:      old.Record.ID,
				BaseVersion: rd.Version(old.Record),
			})
		case modified.IsNull() || old.Text(field.CreatedBy) != rd.Actor: // cannot be resumed
		case old.Text(field.Name) == name && old.size() == size && old.Value(field.ModifiedAt).Equal(modified):
			partialID = old.Record.ID
		}
	}
	ed.Intent, ed.Ops = "file.attach", append(ed.Ops, op)
	return partialID, nil
}

// loadFile returns a file that the caller can see.
func loadFile(ctx context.Context, c *app.Call, id crm.RecordID) (f file, err error) {
	err = c.Read(ctx, func(rd *app.Reader) (err error) {
		f.Entity, f.Record, err = app.LiveRecord(rd.Reader, "file", id)
		return err
	})
	return f, err
}

func uploadStatus(ctx context.Context, c *app.Call, id crm.RecordID) (api.UploadStatus, error) {
	f, err := loadFile(ctx, c, id)
	if err != nil {
		return api.UploadStatus{}, err
	}
	out := api.UploadStatus{ID: c.Disclose("file", id), Offset: f.size(), Done: f.isComplete()}
	if !out.Done {
		out.Offset, err = c.App.Env().Blobs.Upload(id).Size()
	}
	return out, err
}

// StoreInput is the input of Store.
type StoreInput struct {
	app.ByID
	Offset int64     `query:"offset" minimum:"0" required:"true" doc:"Offset of the first byte of the body. If it differs from the upload's current offset, nothing is stored."`
	Body   io.Reader `contentType:"application/octet-stream"`
}

// Store appends the request body to an upload, and returns the upload's status, including how many bytes
// are durable. If the body ends early, the bytes received so far are kept.
func (fs Files) Store(ctx context.Context, c *app.Call, in StoreInput) (out api.UploadStatus, err error) {
	id := in.ID
	f, err := loadFile(ctx, c, id)
	if err != nil {
		return out, err
	}
	if f.Text(field.CreatedBy) != c.Actor {
		return out, &crm.Error{Code: crm.CodeForbidden, Item: id.String(), Message: "this upload was started by another user; start your own upload"}
	}
	if out, err = uploadStatus(ctx, c, id); err != nil || out.Done || out.Offset != in.Offset {
		return out, err
	}
	if err := fs.receive(ctx, c, f, in.Offset, in.Body); err != nil && !errors.Is(err, blobsync.ErrOffset) {
		return out, err
	}
	return uploadStatus(ctx, c, id)
}

// receive appends body to the upload of f, and completes the file if nothing is missing then.
func (fs Files) receive(ctx context.Context, c *app.Call, f file, offset int64, body io.Reader) error {
	blobs := c.App.Env().Blobs
	defer blobs.Hold(f.Record.ID)()
	upload := blobs.Upload(f.Record.ID)
	chunk := make([]byte, min(f.size(), uploadChunk)+1)
	for offset < f.size() {
		want := int64(uploadChunk)
		if left := f.size() - offset; left <= want {
			want = left + 1
		}
		n, readErr := io.ReadFull(body, chunk[:want])
		if offset+int64(n) > f.size() {
			return &crm.Error{Code: crm.CodeTooLarge, Item: "body",
				Message: fmt.Sprintf("the upload exceeds the declared size of %d bytes; attach the file again with the correct size", f.size())}
		}
		if err := c.CheckAccess(); err != nil {
			return err
		}
		if err := upload.Append(offset, chunk[:n]); err != nil {
			return err
		}
		c.AddCost(n / bytesPerCost)
		if offset += int64(n); readErr != nil && offset < f.size() {
			return nil // the status says where to continue
		}
	}
	content, head, err := upload.Commit(ctx, f.size())
	if err != nil {
		return err
	}
	patch := crm.Op{Kind: crm.OpPatch, Entity: f.Entity.ID, Record: f.Record.ID}
	return f.complete(ctx, c, intentComplete, patch, content, fs.MediaType(f.Text(field.Name), head))
}

// complete commits op together with the type and checksum of stored content, which makes the file visible.
func (f file) complete(ctx context.Context, c *app.Call, intent string, op crm.Op, content blob.ID, mediaType string) error {
	if err := c.App.Env().Blobs.Replicate(ctx, content); err != nil {
		return err
	}
	op.Cells = append(op.Cells, f.Entity.Input(field.Type, crm.TextValue(mediaType)), f.Entity.Input(field.SHA256, crm.TextValue(content.Hash())))
	_, err := c.Commit(ctx, crm.Request{Intent: intent, Ops: []crm.Op{op}})
	return err
}

const intentComplete = "file.complete"

// A NewFile is a file that the node has received or generated.
type NewFile struct {
	ID      crm.RecordID
	Name    string
	Content []byte // not empty
	Source  string // the entity that it was generated from, which its readers must be allowed to read; may be empty
	History bool   // it is copied from another system, so it starts no workflow; see [crm.MigrationIntent]
}

// Put attaches a file to a record in one edit. It does nothing if the file exists or was deleted.
func (fs Files) Put(ctx context.Context, c *app.Call, to app.Ref, in NewFile) error {
	defer func(key *app.IdempotencyKey) { c.IdempotencyKey = key }(c.IdempotencyKey)
	c.IdempotencyKey = nil // the ID makes it idempotent
	var f file
	err := c.Read(ctx, func(rd *app.Reader) (err error) {
		if f.Entity, err = app.EntityOf(rd.Schema(), "file"); err == nil {
			f.Record, err = rd.Record(f.Entity.ID, in.ID)
		}
		return err
	})
	if err != nil || f.Record != nil && (f.Record.Deleted || f.isComplete()) {
		return err
	}
	blobs := c.App.Env().Blobs
	defer blobs.Hold(in.ID)()
	content, err := blobs.Put(ctx, in.ID, bytes.NewReader(in.Content))
	if err != nil {
		return err
	}
	op := f.createOp(in.ID, to, in.Name, content.Size)
	if in.Source != "" {
		op.Cells = append(op.Cells, f.Entity.Input(field.Source, crm.TextValue(in.Source)))
	}
	intent := intentComplete
	if in.History {
		intent = app.IntentImportContent
	}
	return f.complete(ctx, c, intent, op, content, fs.MediaType(in.Name, in.Content))
}

// MediaType returns the type of a file, given its name and its first bytes.
func (fs Files) MediaType(name string, head []byte) string {
	detected, _, _ := strings.Cut(fs.DetectType(head), ";")
	if types := containerTypes[strings.ToLower(filepath.Ext(name))]; types[0] == detected {
		return types[1]
	}
	return detected
}

// containerTypes maps a file extension to the media type detected from the content and the more specific
// type to use instead. The extension only refines the detected type: a .docx file that is not a ZIP
// archive keeps its detected type.
var containerTypes = map[string][2]string{
	".docx": {"application/zip", "application/vnd.openxmlformats-officedocument.wordprocessingml.document"},
	".xlsx": {"application/zip", "application/vnd.openxmlformats-officedocument.spreadsheetml.sheet"},
	".pptx": {"application/zip", "application/vnd.openxmlformats-officedocument.presentationml.presentation"},
	".odt":  {"application/zip", "application/vnd.oasis.opendocument.text"},
	".ods":  {"application/zip", "application/vnd.oasis.opendocument.spreadsheet"},
	".csv":  {"text/plain", "text/csv"},
	".ics":  {"text/plain", "text/calendar"},
	".vcf":  {"text/plain", "text/vcard"},
	".eml":  {"text/plain", "message/rfc822"},
}

// A Download is an open file, which the caller must close.
type Download struct {
	Name, Type string
	blob.Reader
}

// OpenFile opens a fully uploaded file, and first downloads it if this node lacks it. Besides those of the record, the
// errors are [CodeFileMissing] and those of [blobsync.Replicator.Open].
func OpenFile(ctx context.Context, c *app.Call, in app.ByID) (out Download, err error) {
	f, err := loadFile(ctx, c, in.ID)
	if err != nil {
		return out, err
	}
	return OpenContent(ctx, c, f.Row)
}

// OpenContent is like [OpenFile], for a file that the use case has authorized itself.
func OpenContent(ctx context.Context, c *app.Call, row crm.Row) (out Download, err error) {
	f := file{row}
	content, ok := blobsync.IDOf(f.Entity, f.Record)
	if !ok {
		return out, &crm.Error{Code: crm.CodeNotFound, Item: f.Record.ID.String(), Message: "the file has not finished uploading"}
	}
	if f.isMissing() && !c.App.Env().Blobs.IsLocal(content) {
		return out, f.missingError()
	}
	out = Download{Name: f.Text(field.Name), Type: f.Text(field.Type)}
	if out.Reader, err = c.App.Env().Blobs.Open(ctx, content); crm.CodeOf(err) == crm.CodeCorrupt {
		return out, &crm.Error{Code: crm.CodeCorrupt, Op: "read file", Item: out.Name,
			Message: "the content does not match its checksum, and no other copy is reachable; download the file from another node"}
	} else if err != nil {
		return out, err
	}
	c.DiscloseIDString(f.Text(field.Entity), f.Text(field.Record)) // downloading a file counts as reading the record that it is attached to
	c.AddCost(int(content.Size / bytesPerCost))
	return out, nil
}

// FileContent is like [OpenFile], and reads the whole file into memory.
func FileContent(ctx context.Context, c *app.Call, in app.ByID) (app.File, error) {
	f, err := OpenFile(ctx, c, in)
	if err != nil {
		return app.File{}, err
	}
	defer f.Close()
	content, err := io.ReadAll(f)
	return app.File{Name: f.Name, Type: f.Type, Content: content}, err
}
