package records

import (
	"bytes"
	"cmp"
	"context"
	"crypto/sha256"
	"encoding/hex"
	"fmt"
	"io"
	"path/filepath"
	"slices"
	"strings"
	"time"

	"github.com/tradepost-crm/tradepost/app"
	"github.com/tradepost-crm/tradepost/client/api"
	"github.com/tradepost-crm/tradepost/crm"
	"github.com/tradepost-crm/tradepost/crm/access"
	"github.com/tradepost-crm/tradepost/crm/catalog"
)

const (
	resumeWindow    = 24 * time.Hour   // how long a partial upload can be resumed
	maxPendingParts = 4                // unconfirmed parts allowed in the outbox, which limits the delay for other edits
	partTimeout     = 20 * time.Second // how long to wait for the masters' decision on one part
)

// Files attaches files to records. A file is stored and replicated in parts.
type Files struct {
	// DetectType detects the media type of content from its first bytes.
	DetectType func(content []byte) string
}

// A file wraps a record of the entity "file" to access its fields by name.
type file struct {
	e *crm.Entity
	*crm.Record
}

func (f file) value(name string) crm.Value { return f.Value(f.e.Field(name).ID) }

func (f file) size() int64 { return f.value("size").Int() }

func (f file) isComplete() bool { return !f.value("sha256").IsNull() }

// input returns an input that sets the named field to v.
func (f file) input(name string, v crm.Value) crm.Input {
	return crm.Input{Field: f.e.Field(name).ID, Value: v}
}

// createOp returns the op that starts an upload.
func (f file) createOp(id crm.RecordID, to app.Ref, name string, size int64) crm.Op {
	return crm.Op{Kind: crm.OpCreate, Entity: f.e.ID, Record: id, Cells: []crm.Input{
		f.input("entity", crm.TextValue(to.Entity)), f.input("record", crm.TextValue(to.ID.String())), f.input("name", crm.TextValue(name)), f.input("size", crm.IntegerValue(size))}}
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
		for rec, err := range crm.Referring(rd.Reader, e, e.Field("entity").ID, e.Field("record").ID, refs[i]) {
			if err != nil {
				return nil, err
			}
			out = append(out, file{e, rec})
		}
		if merge == nil {
			continue
		}
		for m, err := range crm.MergesInto(rd.Reader, refs[i]) {
			if err != nil {
				return nil, err
			}
			id, parseErr := crm.ParseRecordID(m.Value(crm.MergeRecord).Str())
			if merged := (crm.RecordRef{Entity: record.Entity, ID: id}); parseErr == nil && !slices.Contains(refs, merged) {
				refs = append(refs, merged)
			}
		}
	}
	return out, nil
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
	rd.RecordsScanned += 1 + len(files)
	out := []api.Attachment{}
	for _, f := range files {
		if f.isComplete() {
			out = append(out, api.Attachment{ID: rd.Disclose("file", f.ID), Name: f.value("name").Str(), Type: f.value("type").Str(), Size: f.size(), SHA256: f.value("sha256").Str(),
				AttachedAt: f.Value(crm.FieldCreatedAt).Time(), AttachedBy: f.Value(crm.FieldCreatedBy).Str(), ETag: rd.Version(f.Record).String()})
		}
	}
	slices.SortStableFunc(out, func(a, b api.Attachment) int { return b.AttachedAt.Compare(a.AttachedAt) })
	return out, nil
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
		return partialID, cmp.Or(err, error(&crm.Error{Code: crm.CodeForbidden, Item: entity.Name, Message: "you need permission to edit the record to attach a file; contact the record's owner"}))
	}
	files, err := filesOf(rd, rec.Ref())
	if err != nil {
		return partialID, err
	}
	f, name, size := file{e: rd.Schema().Entity("file")}, in.Body.Name, in.Body.Size
	op := f.createOp(rd.App.NewID(), app.Ref{Entity: entity.Name, ID: rec.ID}, name, size)
	var modified crm.Value // resuming requires an equal modification time, which shows that the file has not changed
	if in.Body.ModifiedAt != "" {
		if modified, err = f.e.Field("modified_at").ParseText(in.Body.ModifiedAt); err != nil {
			return partialID, err
		}
		op.Cells = append(op.Cells, f.input("modified_at", modified))
	}
	for _, old := range files {
		switch {
		case old.isComplete():
		case rd.App.Now().Sub(old.Value(crm.FieldCreatedAt).Time()) > resumeWindow:
			ed.Ops = append(ed.Ops, crm.Op{Kind: crm.OpDelete, Entity: f.e.ID, Record: old.ID, BaseVersion: rd.Version(old.Record)})
		case !modified.IsNull() && old.Value(crm.FieldCreatedBy).Str() == rd.Actor && old.value("name").Str() == name && old.size() == size && old.value("modified_at").Equal(modified):
			partialID = old.ID
		}
	}
	ed.Intent, ed.Ops = "file.attach", append(ed.Ops, op)
	return partialID, nil
}

// loadFile returns a file that the caller can see, and the number of its parts on this node.
func loadFile(ctx context.Context, c *app.Call, id crm.RecordID) (f file, parts int, err error) {
	err = c.Read(ctx, func(rd *app.Reader) error {
		e, rec, err := app.LiveRecord(rd.Reader, "file", id)
		if err != nil {
			return err
		}
		f, parts = file{e, rec}, 0
		if f.isComplete() {
			parts = app.PartCount(f.size())
			return nil
		}
		part, err := app.EntityOf(rd.Schema(), "file_part")
		for err == nil && parts < app.PartCount(f.size()) {
			var p *crm.Record
			if p, err = rd.Record(part.ID, catalog.PartID(id, parts)); p == nil || err != nil {
				break
			}
			parts++
		}
		return err
	})
	return f, parts, err
}

func (f file) storedBytes(parts int) int64 { return min(int64(parts)*catalog.PartSize, f.size()) }

func uploadStatus(ctx context.Context, c *app.Call, id crm.RecordID) (api.UploadStatus, error) {
	f, parts, err := loadFile(ctx, c, id)
	if err != nil {
		return api.UploadStatus{}, err
	}
	return api.UploadStatus{ID: c.Disclose("file", id), Offset: f.storedBytes(parts), Done: f.isComplete()}, nil
}

// StoreInput is the input of Store.
type StoreInput struct {
	app.ByID
	Offset int64     `query:"offset" minimum:"0" required:"true" doc:"Offset of the first byte of the body. If it differs from the upload's current offset, nothing is stored."`
	Body   io.Reader `contentType:"application/octet-stream"`
}

// Store appends the request body to an upload, and returns the upload's status, including how many bytes
// are durable. If the body ends early, the complete parts received so far are kept.
func (fs Files) Store(ctx context.Context, c *app.Call, in StoreInput) (out api.UploadStatus, err error) {
	id := in.ID
	f, parts, err := loadFile(ctx, c, id)
	if err != nil {
		return out, err
	}
	if f.Value(crm.FieldCreatedBy).Str() != c.Actor {
		return out, &crm.Error{Code: crm.CodeForbidden, Item: id.String(), Message: "this upload was started by another user; start your own upload"}
	}
	if f.isComplete() || in.Offset != f.storedBytes(parts) {
		return uploadStatus(ctx, c, id)
	}
	var partSeqs []crm.Seq
	for ; parts < app.PartCount(f.size()); parts++ {
		b := make([]byte, f.storedBytes(parts+1)-f.storedBytes(parts))
		if _, err := io.ReadFull(in.Body, b); err != nil {
			return uploadStatus(ctx, c, id)
		}
		if parts == app.PartCount(f.size())-1 {
			if extra, _ := io.ReadFull(in.Body, make([]byte, 1)); extra > 0 {
				return out, &crm.Error{Code: crm.CodeTooLarge, Item: "body", Message: fmt.Sprintf("the upload exceeds the declared size of %d bytes; attach the file again with the correct size", f.size())}
			}
		}
		receipt, err := c.Commit(ctx, crm.Request{Intent: "file.part", Ops: []crm.Op{{Kind: crm.OpCreate, Entity: catalog.FilePart, Record: catalog.PartID(id, parts), Cells: []crm.Input{
			{Field: catalog.PartFile, Value: crm.LinkValue(id)}, {Field: catalog.PartNumber, Value: crm.IntegerValue(int64(parts))}, {Field: catalog.PartContent, Value: crm.FileValue(b)}}}}})
		if err != nil {
			return out, err
		}
		if partSeqs = append(partSeqs, receipt.Seq); len(partSeqs) > maxPendingParts {
			if err := throttleUpload(ctx, c, partSeqs[len(partSeqs)-1-maxPendingParts]); err != nil {
				return out, err
			}
		}
	}
	if err := fs.finish(ctx, c, f); err != nil {
		return out, err
	}
	return uploadStatus(ctx, c, id)
}

// A NewFile is a file that the node has received or generated.
type NewFile struct {
	ID      crm.RecordID
	Name    string
	Content []byte // not empty
	Source  string // the entity that it was generated from, which its readers must be allowed to read; may be empty
}

// Put attaches a file to a record. Each part is an edit of its own, so other edits are not held up. Repeating the call
// continues an interrupted one, and does nothing if the file is complete or was deleted.
func (fs Files) Put(ctx context.Context, c *app.Call, to app.Ref, in NewFile) error {
	id, name, content := in.ID, in.Name, in.Content
	defer func(key *app.IdempotencyKey) { c.IdempotencyKey = key }(c.IdempotencyKey)
	c.IdempotencyKey = nil // the ID makes it idempotent
	var f file
	err := c.Read(ctx, func(rd *app.Reader) (err error) {
		if f.e, err = app.EntityOf(rd.Schema(), "file"); err == nil {
			f.Record, err = rd.Record(f.e.ID, id)
		}
		return err
	})
	switch {
	case err != nil || f.Record != nil && (f.Deleted || f.isComplete()):
		return err
	case f.Record == nil:
		op := f.createOp(id, to, name, int64(len(content)))
		if in.Source != "" {
			op.Cells = append(op.Cells, f.input("source", crm.TextValue(in.Source)))
		}
		if _, err := c.Commit(ctx, crm.Request{Intent: "file.attach", Ops: []crm.Op{op}}); err != nil {
			return err
		}
	case f.size() != int64(len(content)):
		return &crm.Error{Code: crm.CodeExists, Item: name, Message: "the file has changed since its upload started; start again"}
	}
	status, err := uploadStatus(ctx, c, id)
	if err == nil {
		_, err = fs.Store(ctx, c, StoreInput{ByID: app.ByID{ID: id}, Offset: status.Offset, Body: bytes.NewReader(content[status.Offset:])})
	}
	return err
}

// throttleUpload waits for the masters' decision on a part while the node is online, so that other users'
// edits queue behind only a few parts.
func throttleUpload(ctx context.Context, c *app.Call, seq crm.Seq) error {
	if err := c.CheckAccess(); err != nil {
		return err
	}
	if online, err := c.Online(ctx); err != nil || !online || c.Freshness.Pending <= maxPendingParts {
		return err
	}
	waitCtx, cancel := context.WithTimeout(ctx, partTimeout)
	defer cancel()
	_, _ = c.App.Await(waitCtx, seq) // the part is already durable on this node, so ignore the result
	return ctx.Err()
}

// finish sets the type and checksum of a complete file, which makes it visible.
func (fs Files) finish(ctx context.Context, c *app.Call, f file) error {
	content, err := readContent(ctx, c, f)
	if err != nil {
		return err
	}
	mediaType, _, _ := strings.Cut(fs.DetectType(content), ";")
	if types := containerTypes[strings.ToLower(filepath.Ext(f.value("name").Str()))]; types[0] == mediaType {
		mediaType = types[1]
	}
	_, err = c.Commit(ctx, crm.Request{Intent: "file.complete", Ops: []crm.Op{{Kind: crm.OpPatch, Entity: f.e.ID, Record: f.ID,
		Cells: []crm.Input{f.input("type", crm.TextValue(mediaType)), f.input("sha256", crm.TextValue(checksum(content)))}}}})
	return err
}

func checksum(content []byte) string {
	sum := sha256.Sum256(content)
	return hex.EncodeToString(sum[:])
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

// readContent returns the content of a fully uploaded file. The content is buffered in memory before it is sent,
// so that a slow client does not hold a read transaction open and prevent the store from reusing pages.
func readContent(ctx context.Context, c *app.Call, f file) (content []byte, err error) {
	err = c.Read(ctx, func(rd *app.Reader) error {
		e, err := app.EntityOf(rd.Schema(), "file_part")
		if err != nil {
			return err
		}
		content = make([]byte, 0, f.size())
		for n := range app.PartCount(f.size()) {
			p, err := rd.Record(e.ID, catalog.PartID(f.ID, n))
			if err != nil {
				return err
			}
			if p == nil || p.Deleted {
				return &crm.Error{Code: crm.CodeUnavailable, Op: "read file", Item: f.value("name").Str(), Message: "part of the file has not synced to this node yet; try again in a moment"}
			}
			if p.Value(catalog.PartFile).Link() != f.ID { // part IDs are predictable, so another file may use this one
				return &crm.Error{Code: crm.CodeExists, Op: "read file", Item: f.value("name").Str(), Message: "the ID of one of its parts is in use by another file; attach the file again"}
			}
			content = append(content, p.Value(catalog.PartContent).File()...)
		}
		return nil
	})
	return content, err
}

// FileContent returns a fully uploaded file. The error has crm.CodeCorrupt if its checksum does not match.
func FileContent(ctx context.Context, c *app.Call, in app.ByID) (app.File, error) {
	f, _, err := loadFile(ctx, c, in.ID)
	if err == nil && !f.isComplete() {
		err = &crm.Error{Code: crm.CodeNotFound, Item: in.ID.String(), Message: "the file has not finished uploading"}
	}
	if err != nil {
		return app.File{}, err
	}
	out := app.File{Name: f.value("name").Str(), Type: f.value("type").Str()}
	if out.Content, err = readContent(ctx, c, f); err != nil {
		return out, err
	}
	if checksum(out.Content) != f.value("sha256").Str() {
		return out, &crm.Error{Code: crm.CodeCorrupt, Op: "read file", Item: out.Name, Message: "the content does not match its checksum; download the file from another node, and run `tradepost node check` on this one"}
	}
	c.DiscloseIDString(f.value("entity").Str(), f.value("record").Str()) // downloading a file counts as reading the record that it is attached to
	c.AddCost(len(out.Content) / catalog.PartSize)
	return out, nil
}
