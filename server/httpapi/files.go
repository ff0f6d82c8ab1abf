package httpapi

import (
	"bytes"
	"cmp"
	"context"
	"crypto/sha256"
	"encoding/hex"
	"fmt"
	"io"
	"mime"
	"net/http"
	"slices"
	"time"

	"github.com/tradepost-crm/tradepost/app"
	"github.com/tradepost-crm/tradepost/client/api"
	"github.com/tradepost-crm/tradepost/crm"
	"github.com/tradepost-crm/tradepost/crm/access"
	"github.com/tradepost-crm/tradepost/crm/catalog"
	"github.com/tradepost-crm/tradepost/store"
)

const (
	// DefaultFile is the longest file that a record takes, in bytes, if Config.MaxFile is 0.
	DefaultFile = 10 << 20

	halfFor  = 24 * time.Hour   // a file that is not whole can be gone on with
	ahead    = 4                // parts that may wait for the masters, so that other edits wait for no more
	patience = 20 * time.Second // with one of them
)

// A file reads the fields of a record of the entity "file".
type file struct {
	e *crm.Entity
	*crm.Record
}

func (f file) value(name string) crm.Value { return f.Value(f.e.Field(name).ID) }
func (f file) size() int64                 { return f.value("size").Int() }
func (f file) whole() bool                 { return !f.value("sha256").IsNull() }

// put returns the cell that gives a field a value.
func (f file) put(name string, v crm.Value) crm.Input {
	return crm.Input{Field: f.e.Field(name).ID, Value: v}
}

// filesOf returns the files of a record, and of those that were merged into it, also half ones.
func filesOf(rd *store.Reader, id crm.RecordID) (out []file, err error) {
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

// listFiles answers GET /api/v1/{entity}/{id}/files, the last one first.
func (s *Server) listFiles(w http.ResponseWriter, r *http.Request, caller Caller) error {
	id, err := pathID(r)
	if err != nil {
		return err
	}
	return s.answer(w, r, caller.Actor, "list", func(rd *store.Reader, p *page) (int, error) {
		_, rec, err := app.LiveRecord(rd, r.PathValue("entity"), id)
		if err != nil {
			return 1, err
		}
		files, err := attached(rd, rec.ID)
		if err != nil {
			return 1, err
		}
		return len(files) + 1, p.marshal(api.Items[api.FileText]{Items: files})
	})
}

// attached returns the files of a record that are whole, the last one first.
func attached(rd *store.Reader, record crm.RecordID) ([]api.FileText, error) {
	files, err := filesOf(rd, record)
	if err != nil {
		return nil, err
	}
	out := []api.FileText{}
	for _, f := range files {
		if f.whole() {
			out = append(out, api.FileText{ID: f.ID.String(), Name: f.value("name").Str(), Type: f.value("type").Str(), Size: f.size(), SHA256: f.value("sha256").Str(),
				AttachedAt: f.Value(crm.FieldCreatedAt).Time(), AttachedBy: f.Value(crm.FieldCreatedBy).Str(), Token: rd.Token(f.Record).String()})
		}
	}
	slices.SortStableFunc(out, func(a, b api.FileText) int { return b.AttachedAt.Compare(a.AttachedAt) })
	return out, nil
}

// attach answers POST /api/v1/{entity}/{id}/files {"name":…,"size":…,"modified_at":…} with where the
// bytes go on. Who says the same of a file that is half there goes on with that one; without modified_at
// nothing tells whether it is still the same.
func (s *Server) attach(w http.ResponseWriter, r *http.Request, caller Caller) error {
	var name, modified string
	var length int
	if err := readShape(w, r, shape{"name": &name, "size": &length, "modified_at": &modified}); err != nil {
		return err
	}
	id, err := pathID(r)
	if err != nil {
		return err
	}
	size := int64(length)
	if most := cmp.Or(s.cfg.MaxFile, DefaultFile); size < 1 || size > most {
		return &crm.Error{Code: crm.CodeTooLarge, Item: name, Message: fmt.Sprintf("a file has 1 to %d bytes here, and this one has %d: make it smaller, or keep it elsewhere and attach a note with its address", most, size)}
	}
	var half *file
	ed, err := s.plan(w, r, caller, func(rd *store.Reader, ed *edit) error {
		of, rec, err := app.LiveRecord(rd, r.PathValue("entity"), id)
		if err != nil {
			return err
		}
		if err := mayAttach(rd, of, rec.ID); err != nil {
			return err
		}
		f := file{e: rd.Schema().Entity("file")}
		if f.e == nil {
			return &crm.Error{Code: crm.CodeUnavailable, Item: "file", Message: "this cluster takes no files yet: upgrade all nodes"}
		}
		at := crm.Value{}
		if modified != "" {
			if at, err = f.e.Field("modified_at").ParseText(modified); err != nil {
				return err
			}
		}
		files, err := filesOf(rd, rec.ID)
		if err != nil {
			return err
		}
		ed.Intent = "file.attach"
		for _, old := range files {
			switch {
			case old.whole():
			case s.now().Sub(old.Value(crm.FieldCreatedAt).Time()) > halfFor:
				ed.Ops = append(ed.Ops, crm.Op{Kind: crm.OpDelete, Entity: f.e.ID, Record: old.ID, Seen: rd.Token(old.Record)})
			case !at.IsNull() && old.Value(crm.FieldCreatedBy).Str() == caller.Actor && old.value("name").Str() == name && old.size() == size && old.value("modified_at").Equal(at):
				half = &old
			}
		}
		op, err := s.createOp(f.e, nil)
		if err != nil {
			return err
		}
		op.Cells = []crm.Input{f.put("entity", crm.TextValue(of.Name)), f.put("record", crm.TextValue(rec.ID.String())), f.put("name", crm.TextValue(name)), f.put("size", crm.IntegerValue(size))}
		if !at.IsNull() {
			op.Cells = append(op.Cells, f.put("modified_at", at))
		}
		ed.Ops = append(ed.Ops, op)
		return nil
	})
	if err != nil {
		return err
	}
	if half != nil {
		return s.sendStored(w, r, caller, half.ID)
	}
	if _, err := s.cfg.App.Commit(r.Context(), caller.Caller, ed.Request); err != nil {
		return err
	}
	return writeJSON(w, http.StatusCreated, api.Stored{ID: ed.Ops[len(ed.Ops)-1].Record.String()})
}

// mayAttach returns nil if the roles of whom the Reader is for let him edit the record.
func mayAttach(rd *store.Reader, e *crm.Entity, id crm.RecordID) error {
	may, err := rd.To(access.Edit)
	if err != nil {
		return err
	}
	if may.Schema().Entity(e.Name) != nil {
		if rec, err := may.Record(e.ID, id); rec != nil || err != nil {
			return err
		}
	}
	return &crm.Error{Code: crm.CodeForbidden, Item: e.Name, Message: "who attaches a file to a record must be able to edit it; ask its owner"}
}

// fileOf returns a file that the actor sees, with the number of its parts that are here.
func (s *Server) fileOf(r *http.Request, actor string, id crm.RecordID) (f file, parts int, err error) {
	_, err = s.read(r, actor, func(rd *store.Reader) error {
		e, rec, err := app.LiveRecord(rd, "file", id)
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

func (s *Server) sendStored(w http.ResponseWriter, r *http.Request, caller Caller, id crm.RecordID) error {
	f, parts, err := s.fileOf(r, caller.Actor, id)
	if err != nil {
		return err
	}
	return writeJSON(w, http.StatusOK, api.Stored{ID: id.String(), At: min(int64(parts)*catalog.PartSize, f.size()), Done: f.whole()})
}

// storeFile answers PUT /api/v1/file/{id}/content?at=, whose body has bytes of the file from there on,
// with where they go on: all before that is on the disk. Bytes from elsewhere are not taken.
func (s *Server) storeFile(w http.ResponseWriter, r *http.Request, caller Caller) error {
	q, err := readParams(r, "at")
	if err != nil {
		return err
	}
	id, err := pathID(r)
	if err != nil {
		return err
	}
	f, parts, err := s.fileOf(r, caller.Actor, id)
	if err != nil {
		return err
	}
	if f.Value(crm.FieldCreatedBy).Str() != caller.Actor {
		return &crm.Error{Code: crm.CodeForbidden, Item: id.String(), Message: "somebody else has begun to attach this file; attach yours"}
	}
	if f.whole() || q.text("at") != fmt.Sprint(min(int64(parts)*catalog.PartSize, f.size())) {
		return s.sendStored(w, r, caller, id)
	}
	unhurried(w)
	var taken []crm.Seq
	for all := partsOf(f.size()); parts < all; parts++ {
		b := make([]byte, min(catalog.PartSize, f.size()-int64(parts)*catalog.PartSize))
		if _, err := io.ReadFull(r.Body, b); err != nil {
			break // the line broke, or this was all for now: whole parts stay
		}
		seq, err := s.storePart(r.Context(), caller, id, parts, b)
		if err != nil {
			return err
		}
		if taken = append(taken, seq); len(taken) > ahead {
			if err := s.pace(r, caller, taken[len(taken)-1-ahead]); err != nil {
				return err
			}
		}
	}
	if parts == partsOf(f.size()) {
		if err := s.finishFile(r, caller, f); err != nil {
			return err
		}
	}
	return s.sendStored(w, r, caller, id)
}

func (s *Server) storePart(ctx context.Context, caller Caller, id crm.RecordID, number int, b []byte) (crm.Seq, error) {
	op := crm.Op{Kind: crm.OpCreate, Entity: catalog.FilePart, Record: catalog.PartID(id, number), Cells: []crm.Input{
		{Field: catalog.PartFile, Value: crm.LinkValue(id)}, {Field: catalog.PartNumber, Value: crm.IntegerValue(int64(number))}, {Field: catalog.PartContent, Value: crm.FileValue(b)}}}
	receipt, err := s.cfg.App.Commit(ctx, caller.Caller, crm.Request{Intent: "file.part", Ops: []crm.Op{op}})
	return receipt.Seq, err
}

// pace waits until the masters have decided on a part, as long as the line is there: what others
// enter meanwhile has only a few parts before it.
func (s *Server) pace(r *http.Request, caller Caller, seq crm.Seq) error {
	if err := caller.still(); err != nil {
		return err
	}
	f, err := s.readAs(r.Context(), caller.Actor, crm.Demand{Level: crm.Local}, func(*store.Reader) error { return nil })
	if err != nil || !f.Connected || f.Pending <= ahead {
		return err
	}
	ctx, cancel := context.WithTimeout(r.Context(), patience)
	defer cancel()
	if _, err := s.cfg.App.Await(ctx, seq); r.Context().Err() != nil {
		return err
	}
	return nil
}

// finishFile shows a file that is here whole.
func (s *Server) finishFile(r *http.Request, caller Caller, f file) error {
	content, err := s.contentOf(r, caller.Actor, f)
	if err != nil {
		return err
	}
	sum := sha256.Sum256(content)
	_, err = s.cfg.App.Commit(r.Context(), caller.Caller, crm.Request{Intent: "file.whole", Ops: []crm.Op{{Kind: crm.OpPatch, Entity: f.e.ID, Record: f.ID,
		Cells: []crm.Input{f.put("type", crm.TextValue(typeOf(f.value("name").Str(), content))), f.put("sha256", crm.TextValue(hex.EncodeToString(sum[:])))}}}})
	return err
}

// contentOf returns the bytes of a file that is here whole. They are gathered before any leaves, so
// that no slow reader keeps the store from using its pages again.
func (s *Server) contentOf(r *http.Request, actor string, f file) (content []byte, err error) {
	_, err = s.read(r, actor, func(rd *store.Reader) error {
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

// sandbox keeps a browser from running anything of a file, whatever that is.
const sandbox = "default-src 'none'; sandbox"

// download answers GET /api/v1/file/{id}/content with the file.
func (s *Server) download(w http.ResponseWriter, r *http.Request, caller Caller) error {
	id, err := pathID(r)
	if err != nil {
		return err
	}
	f, _, err := s.fileOf(r, caller.Actor, id)
	if err == nil && !f.whole() {
		err = &crm.Error{Code: crm.CodeNotFound, Item: id.String(), Message: "the file has not come whole yet"}
	}
	if err != nil {
		return err
	}
	content, err := s.contentOf(r, caller.Actor, f)
	if err != nil {
		return err
	}
	if sum := sha256.Sum256(content); hex.EncodeToString(sum[:]) != f.value("sha256").Str() {
		return &crm.Error{Code: crm.CodeCorrupt, Op: "read file", Item: f.value("name").Str(), Message: "its bytes do not fit its checksum; ask for it at another node, and run `tradepost check` at this one"}
	}
	if beside, err := crm.ParseRecordID(f.value("record").Str()); err == nil {
		l := &w.(*recorder).look // a file tells of its record
		l.entry.Records = append(l.entry.Records, beside)
	}
	s.cost(w, len(content)/catalog.PartSize)
	unhurried(w)
	h := w.Header()
	h.Set("Content-Type", "application/octet-stream")
	if kind := f.value("type").Str(); pictures[kind] {
		h.Set("Content-Type", kind)
	}
	h.Set("Content-Security-Policy", sandbox)
	h.Set("Cross-Origin-Resource-Policy", "same-origin")
	h.Set("Content-Disposition", cmp.Or(mime.FormatMediaType("attachment", map[string]string{"filename": f.value("name").Str()}), "attachment"))
	http.ServeContent(w, r, "", time.Time{}, bytes.NewReader(content))
	return nil
}
