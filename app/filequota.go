package app

import (
	"fmt"

	"github.com/tradepost-crm/tradepost/crm"
	"github.com/tradepost-crm/tradepost/crm/catalog"
	"github.com/tradepost-crm/tradepost/store"
)

// CodeFileQuota means that a user's attachments take too much space.
const CodeFileQuota crm.Code = "file_quota_exceeded"

// DefaultMaxFile is the default size limit of an attachment, in bytes.
const DefaultMaxFile = 10 << 20

// fileQuota is the space that the attachments of one actor may take on a node, in bytes.
const fileQuota = 8 << 30

// PartCount returns the number of parts of a file that has size bytes. size must be positive.
func PartCount(size int64) int { return int((size-1)/catalog.PartSize + 1) }

// checkFileLimits refuses an edit that creates a file of more than maxSize bytes, makes an actor's attachments
// exceed the quota, or adds a part to someone else's upload. A file's declared size counts toward the quota as soon
// as its upload starts, so the edit is also refused if it adds more parts than that size needs. rd must be unscoped,
// because files count even if their creator can no longer see them.
func checkFileLimits(rd *store.Reader, c Caller, req crm.Request, maxSize int64) error {
	e := rd.Schema().EntityByID(catalog.File)
	if e == nil {
		return nil
	}
	sizes := map[crm.RecordID]int64{} // of the files that the edit adds
	partsByActor, partsByFile := map[string]int{}, map[crm.RecordID]int{}
	for i := range req.Ops {
		op := &req.Ops[i]
		if op.Entity != catalog.File && op.Entity != catalog.FilePart {
			continue
		}
		rec, creator, err := addedRecord(rd, op, req.Actor)
		switch {
		case err != nil:
			return err
		case rec == nil:
		case op.Entity == catalog.FilePart:
			id := rec.Value(catalog.PartFile).Link()
			if err := checkUploader(rd, id, creator); err != nil {
				return err
			}
			partsByFile[id]++
		case rec.Value(e.Field("size").ID).IsNull(): // the decision reports required fields
		case fileSize(e, rec) < 1:
			return Invalid("size", "the file must not be empty")
		case fileSize(e, rec) > maxSize && op.Kind != crm.OpRestore:
			return &crm.Error{Code: crm.CodeTooLarge, Item: rec.Value(e.Field("name").ID).Str(),
				Message: fmt.Sprintf("the maximum file size is %d bytes, but this file has %d: reduce its size, or store it elsewhere and add a note with a link", maxSize, fileSize(e, rec))}
		default:
			sizes[rec.ID] = fileSize(e, rec)
			partsByActor[creator] += PartCount(sizes[rec.ID])
		}
	}
	if c.Channel == Mailbox { // the quota must not drop received email
		clear(partsByActor)
	}
	for actor, parts := range partsByActor {
		if err := checkStoredFiles(rd, e, actor, parts); err != nil {
			return err
		}
	}
	for id, parts := range partsByFile {
		if err := checkPartCount(rd, e, id, sizes[id], parts); err != nil {
			return err
		}
	}
	return nil
}

// addedRecord returns the record that op creates or restores, and its creator. For a new record, the creator is
// actor. The record is nil for any other op.
func addedRecord(rd *store.Reader, op *crm.Op, actor string) (rec *crm.Record, creator string, err error) {
	old, err := rd.Record(op.Entity, op.Record)
	switch {
	case err != nil:
		return nil, "", err
	case old == nil && op.Kind.MayCreate():
		return op.Draft(), actor, nil
	case old != nil && old.Deleted && op.Kind == crm.OpRestore:
		return old, old.Value(crm.FieldCreatedBy).Str(), nil
	}
	return nil, "", nil
}

// checkUploader refuses a part whose creator did not start the upload of the file.
func checkUploader(rd *store.Reader, id crm.RecordID, creator string) error {
	file, err := rd.Record(catalog.File, id)
	if file == nil || err != nil || file.Value(crm.FieldCreatedBy).Str() == creator {
		return err
	}
	return &crm.Error{Code: crm.CodeForbidden, Item: id.String(), Message: "this upload was started by another user; start your own upload"}
}

func fileSize(e *crm.Entity, file *crm.Record) int64 { return file.Value(e.Field("size").ID).Int() }

// checkStoredFiles returns a CodeFileQuota error if adding the given number of parts would exceed the actor's
// quota.
func checkStoredFiles(rd *store.Reader, e *crm.Entity, actor string, parts int) error {
	for file, err := range rd.Scan(e) {
		if err != nil {
			return err
		}
		if file.Value(crm.FieldCreatedBy).Str() == actor {
			parts += PartCount(max(fileSize(e, file), 1))
		}
	}
	if parts <= fileQuota/catalog.PartSize {
		return nil
	}
	return &crm.Error{Code: CodeFileQuota, Item: actor, Message: fmt.Sprintf("this file would take the user's attachments over the limit of %d GiB; delete attachments and unfinished uploads that are no longer needed", fileQuota>>30)}
}

// checkPartCount returns an error if adding the given number of parts would exceed the file's declared size.
// size is 0 unless the same edit adds the file.
func checkPartCount(rd *store.Reader, e *crm.Entity, id crm.RecordID, size int64, parts int) error {
	if size == 0 {
		file, err := rd.Record(e.ID, id)
		if file == nil || err != nil { // the decision rejects a part without a file
			return err
		}
		size = max(fileSize(e, file), 1)
	}
	part := rd.Schema().EntityByID(catalog.FilePart)
	stored, err := rd.CountChildren(crm.Child{Entity: part, Field: part.FieldByID(catalog.PartFile)}, id, PartCount(size))
	if err != nil || stored+parts <= PartCount(size) {
		return err
	}
	return &crm.Error{Code: crm.CodeTooLarge, Item: id.String(), Message: fmt.Sprintf("the upload exceeds the declared size of %d bytes; attach the file again with the correct size", size)}
}
