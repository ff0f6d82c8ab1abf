package records

import (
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

// DefaultMaxFile is the default size limit of an attachment, in bytes.
const DefaultMaxFile = 10 << 20

const (
	resumable   = 24 * time.Hour   // how long a partial upload can be continued
	ahead       = 4                // parts that may wait for the masters, so that other edits wait for no more
	partTimeout = 20 * time.Second // for the masters' decision on one part
)

// Files attaches files to records. A file is stored and replicated in parts.
type Files struct {
	MaxSize int64 // in bytes; 0: DefaultMaxFile
	// DetectType returns the media type of content, by its first bytes.
	DetectType func(content []byte) string
}

// A file reads the fields of a record of the entity "file".
type file struct {
	e *crm.Entity
	*crm.Record
}

func (f file) value(name string) crm.Value { return f.Value(f.e.Field(name).ID) }

func (f file) size() int64 { return f.value("size").Int() }

func (f file) whole() bool { return !f.value("sha256").IsNull() }

// put returns the cell that gives a field a value.
func (f file) put(name string, v crm.Value) crm.Input {
	return crm.Input{Field: f.e.Field(name).ID, Value: v}
}

// filesOf returns the files of a record, and of those that were merged into it, also half ones.
func filesOf(rd *app.Reader, id crm.RecordID) (out []file, err error) {
	e, err := app.EntityOf(rd.Schema(), "file")
	if err != nil {
		return nil, err
	}
	merge := rd.Schema().EntityByID(crm.EntityMerge)
	ids := []string{id.String()}
	for i := 0; i < len(ids); i++ {
		for rec, err := range rd.Having(e, e.Field("record"), crm.TextValue(ids[i])) {
			if err != nil {
				return nil, err
			}
			out = append(out, file{e, rec})
		}
		if merge == nil {
			continue
		}
		for m, err := range rd.Having(merge, merge.FieldByID(crm.MergeInto), crm.TextValue(ids[i])) {
			if err != nil {
				return nil, err
			}
			if gone := m.Value(crm.MergeRecord).Str(); !slices.Contains(ids, gone) {
				ids = append(ids, gone)
			}
		}
	}
	return out, nil
}

// ListFiles returns the files of a record, the newest first.
func ListFiles(rd *app.Reader, in app.Ref) (out api.Items[api.FileText], err error) {
	_, rec, err := app.LiveRecord(rd.Reader, in.Entity, in.ID)
	if err == nil {
		out.Items, err = attached(rd, rec.ID)
	}
	return out, err
}

// attached returns the files of a record that are whole, the last one first.
func attached(rd *app.Reader, record crm.RecordID) ([]api.FileText, error) {
	files, err := filesOf(rd, record)
	if err != nil {
		return nil, err
	}
	rd.Scanned += 1 + len(files)
	out := []api.FileText{}
	for _, f := range files {
		if f.whole() {
			out = append(out, api.FileText{ID: rd.Disclose(f.ID), Name: f.value("name").Str(), Type: f.value("type").Str(), Size: f.size(), SHA256: f.value("sha256").Str(),
				AttachedAt: f.Value(crm.FieldCreatedAt).Time(), AttachedBy: f.Value(crm.FieldCreatedBy).Str(), Token: rd.Token(f.Record).String()})
		}
	}
	slices.SortStableFunc(out, func(a, b api.FileText) int { return b.AttachedAt.Compare(a.AttachedAt) })
	return out, nil
}

// An Upload is the state of an upload.
type Upload struct {
	api.Stored
	Created bool `json:"-"` // false: an earlier upload continues
}

// Attach starts the upload of a file, or finds the caller's partial upload of it. Send the bytes
// with Store.
func (fs Files) Attach(ctx context.Context, c *app.Call, in Input[api.AttachRequest]) (Upload, error) {
	if in.Body.Size < 1 {
		return Upload{}, app.Invalid("size", "a file needs at least one byte")
	}
	if most := cmp.Or(fs.MaxSize, DefaultMaxFile); in.Body.Size > most {
		return Upload{}, &crm.Error{Code: crm.CodeTooLarge, Item: in.Body.Name, Message: fmt.Sprintf("a file has 1 to %d bytes here, and this one has %d: make it smaller, or keep it elsewhere and attach a note with its address", most, in.Body.Size)}
	}
	if earlier, err := c.Replay(ctx); err != nil {
		return Upload{}, err
	} else if c.Replayed {
		return attachedBy(c, earlier[0]), nil
	}
	var partial crm.RecordID
	ed, err := c.Plan(ctx, func(rd *app.Reader, ed *app.Edit) (err error) {
		partial, err = fillAttach(rd, in, ed)
		return err
	})
	if err != nil {
		return Upload{}, err
	}
	if !partial.IsZero() {
		out, err := stored(ctx, c, partial)
		return Upload{Stored: out}, err
	}
	receipt, err := c.Commit(ctx, ed.Request)
	if err != nil {
		return Upload{}, err
	}
	return attachedBy(c, receipt), nil
}

// attachedBy returns the upload that an edit of fillAttach began, whose last op creates the file.
func attachedBy(c *app.Call, receipt crm.Receipt) Upload {
	records := receipt.Result.Records
	return Upload{api.Stored{ID: c.Disclose(records[len(records)-1].ID)}, true}
}

// fillAttach fills the edit that creates a file and deletes abandoned uploads. It returns the id
// of the caller's partial upload of the same file, if there is one.
func fillAttach(rd *app.Reader, in Input[api.AttachRequest], ed *app.Edit) (partial crm.RecordID, err error) {
	of, rec, err := app.LiveRecord(rd.Reader, in.Entity, in.ID)
	if err != nil {
		return partial, err
	}
	if ok, err := app.May(rd.Reader, access.Edit, of, rec.ID); !ok {
		return partial, cmp.Or(err, error(&crm.Error{Code: crm.CodeForbidden, Item: of.Name, Message: "who attaches a file to a record must be able to edit it; ask its owner"}))
	}
	files, err := filesOf(rd, rec.ID)
	if err != nil {
		return partial, err
	}
	f, name, size := file{e: rd.Schema().Entity("file")}, in.Body.Name, in.Body.Size
	op := crm.Op{Kind: crm.OpCreate, Entity: f.e.ID, Record: rd.App.NewID(), Cells: []crm.Input{
		f.put("entity", crm.TextValue(of.Name)), f.put("record", crm.TextValue(rec.ID.String())), f.put("name", crm.TextValue(name)), f.put("size", crm.IntegerValue(size))}}
	var modified crm.Value // without it, nothing shows that a file is still the same
	if in.Body.ModifiedAt != "" {
		if modified, err = f.e.Field("modified_at").ParseText(in.Body.ModifiedAt); err != nil {
			return partial, err
		}
		op.Cells = append(op.Cells, f.put("modified_at", modified))
	}
	for _, old := range files {
		switch {
		case old.whole():
		case rd.App.Now().Sub(old.Value(crm.FieldCreatedAt).Time()) > resumable:
			ed.Ops = append(ed.Ops, crm.Op{Kind: crm.OpDelete, Entity: f.e.ID, Record: old.ID, Seen: rd.Token(old.Record)})
		case !modified.IsNull() && old.Value(crm.FieldCreatedBy).Str() == rd.Actor && old.value("name").Str() == name && old.size() == size && old.value("modified_at").Equal(modified):
			partial = old.ID
		}
	}
	ed.Intent, ed.Ops = "file.attach", append(ed.Ops, op)
	return partial, nil
}

// fileOf returns a file that the actor sees, with the number of its parts that are here.
func fileOf(ctx context.Context, c *app.Call, id crm.RecordID) (f file, parts int, err error) {
	err = c.Read(ctx, func(rd *app.Reader) error {
		e, rec, err := app.LiveRecord(rd.Reader, "file", id)
		if err != nil {
			return err
		}
		f, parts = file{e, rec}, 0
		if f.whole() {
			parts = partsOf(f.size())
			return nil
		}
		part, err := app.EntityOf(rd.Schema(), "file_part")
		for err == nil && parts < partsOf(f.size()) {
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

func partsOf(size int64) int { return int((size + catalog.PartSize - 1) / catalog.PartSize) }

func (f file) stored(parts int) int64 { return min(int64(parts)*catalog.PartSize, f.size()) }

func stored(ctx context.Context, c *app.Call, id crm.RecordID) (api.Stored, error) {
	f, parts, err := fileOf(ctx, c, id)
	if err != nil {
		return api.Stored{}, err
	}
	return api.Stored{ID: c.Disclose(id), At: f.stored(parts), Done: f.whole()}, nil
}

// StoreInput is the input of Store.
type StoreInput struct {
	app.ByID
	At   int64     `query:"at" minimum:"0" required:"true" doc:"Offset of the first byte of the body. If it is not where the upload continues, nothing is stored."`
	Body io.Reader `contentType:"application/octet-stream"`
}

// Store stores bytes of a file and returns how many are durable. If the body ends early, the whole
// parts that arrived are kept.
func (fs Files) Store(ctx context.Context, c *app.Call, in StoreInput) (out api.Stored, err error) {
	id := in.ID
	f, parts, err := fileOf(ctx, c, id)
	if err != nil {
		return out, err
	}
	if f.Value(crm.FieldCreatedBy).Str() != c.Actor {
		return out, &crm.Error{Code: crm.CodeForbidden, Item: id.String(), Message: "somebody else has begun to attach this file; attach yours"}
	}
	if f.whole() || in.At != f.stored(parts) {
		return stored(ctx, c, id)
	}
	var taken []crm.Seq
	for ; parts < partsOf(f.size()); parts++ {
		b := make([]byte, f.stored(parts+1)-f.stored(parts))
		if _, err := io.ReadFull(in.Body, b); err != nil {
			return stored(ctx, c, id)
		}
		if parts == partsOf(f.size())-1 {
			if extra, _ := io.ReadFull(in.Body, make([]byte, 1)); extra > 0 {
				return out, &crm.Error{Code: crm.CodeTooLarge, Item: "body", Message: fmt.Sprintf("the file was announced with %d bytes, and more arrived; attach it again with its real size", f.size())}
			}
		}
		receipt, err := c.Commit(ctx, crm.Request{Intent: "file.part", Ops: []crm.Op{{Kind: crm.OpCreate, Entity: catalog.FilePart, Record: catalog.PartID(id, parts), Cells: []crm.Input{
			{Field: catalog.PartFile, Value: crm.LinkValue(id)}, {Field: catalog.PartNumber, Value: crm.IntegerValue(int64(parts))}, {Field: catalog.PartContent, Value: crm.FileValue(b)}}}}})
		if err != nil {
			return out, err
		}
		if taken = append(taken, receipt.Seq); len(taken) > ahead {
			if err := pace(ctx, c, taken[len(taken)-1-ahead]); err != nil {
				return out, err
			}
		}
	}
	if err := fs.finish(ctx, c, f); err != nil {
		return out, err
	}
	return stored(ctx, c, id)
}

// pace waits for the masters' decision on a part while the node is online, so that other users'
// edits queue behind only a few parts.
func pace(ctx context.Context, c *app.Call, seq crm.Seq) error {
	if err := c.Admitted(); err != nil {
		return err
	}
	if online, err := c.Online(ctx); err != nil || !online || c.Freshness.Pending <= ahead {
		return err
	}
	wait, cancel := context.WithTimeout(ctx, partTimeout)
	defer cancel()
	_, _ = c.App.Await(wait, seq) // the part is durable here, whatever ends the wait
	return ctx.Err()
}

// finish sets the type and checksum of a complete file, which makes it visible.
func (fs Files) finish(ctx context.Context, c *app.Call, f file) error {
	content, err := contentOf(ctx, c, f)
	if err != nil {
		return err
	}
	kind, _, _ := strings.Cut(fs.DetectType(content), ";")
	if outer := containers[strings.ToLower(filepath.Ext(f.value("name").Str()))]; outer[0] == kind {
		kind = outer[1]
	}
	_, err = c.Commit(ctx, crm.Request{Intent: "file.whole", Ops: []crm.Op{{Kind: crm.OpPatch, Entity: f.e.ID, Record: f.ID,
		Cells: []crm.Input{f.put("type", crm.TextValue(kind)), f.put("sha256", crm.TextValue(checksum(content)))}}}})
	return err
}

func checksum(content []byte) string {
	sum := sha256.Sum256(content)
	return hex.EncodeToString(sum[:])
}

// containers are formats that look like another one from outside, by the ends of their names. A name
// only tells them apart: what is no ZIP file is no .docx either.
var containers = map[string][2]string{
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

// contentOf returns the bytes of a file that is here whole. They are gathered before any leaves, so
// that no slow reader keeps the store from using its pages again.
func contentOf(ctx context.Context, c *app.Call, f file) (content []byte, err error) {
	err = c.Read(ctx, func(rd *app.Reader) error {
		e, err := app.EntityOf(rd.Schema(), "file_part")
		if err != nil {
			return err
		}
		content = make([]byte, 0, f.size())
		for n := range partsOf(f.size()) {
			p, err := rd.Record(e.ID, catalog.PartID(f.ID, n))
			if err != nil {
				return err
			}
			if p == nil || p.Deleted {
				return &crm.Error{Code: crm.CodeUnavailable, Op: "read file", Item: f.value("name").Str(), Message: "a part of it has not come to this node yet; try again in a moment"}
			}
			content = append(content, p.Value(catalog.PartContent).File()...)
		}
		return nil
	})
	return content, err
}

// Content returns a complete file. The error has crm.CodeCorrupt if its checksum does not match.
func Content(ctx context.Context, c *app.Call, in app.ByID) (app.File, error) {
	f, _, err := fileOf(ctx, c, in.ID)
	if err == nil && !f.whole() {
		err = &crm.Error{Code: crm.CodeNotFound, Item: in.ID.String(), Message: "the file has not come whole yet"}
	}
	if err != nil {
		return app.File{}, err
	}
	out := app.File{Name: f.value("name").Str(), Type: f.value("type").Str()}
	if out.Content, err = contentOf(ctx, c, f); err != nil {
		return out, err
	}
	if checksum(out.Content) != f.value("sha256").Str() {
		return out, &crm.Error{Code: crm.CodeCorrupt, Op: "read file", Item: out.Name, Message: "its bytes do not fit its checksum; ask for it at another node, and run `tradepost check` at this one"}
	}
	c.DiscloseText(f.value("record").Str()) // a file discloses something about its record
	c.Cost(len(out.Content) / catalog.PartSize)
	return out, nil
}
