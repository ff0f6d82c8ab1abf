package app

import (
	"fmt"
	"slices"

	"github.com/tradepost-crm/tradepost/crm"
	"github.com/tradepost-crm/tradepost/crm/access"
	"github.com/tradepost-crm/tradepost/crm/catalog"
	"github.com/tradepost-crm/tradepost/crm/field"
	"github.com/tradepost-crm/tradepost/store"
)

// CodeFileQuota means that a user's attachments take too much space.
const CodeFileQuota crm.Code = "file_quota_exceeded"

// DefaultMaxFile is the default size limit of an attachment, in bytes.
const DefaultMaxFile = 100 << 20

// fileQuota is the space that the attachments of one actor may take on a node, in bytes.
const fileQuota = 8 << 30

// customerFileQuota replaces fileQuota for a customer in the portal.
const customerFileQuota = 200 << 20

// minFileCost is the least that a file counts toward the quota, in bytes, which limits the number of files.
const minFileCost = 48 << 10

// IntentImportContent is the intent of an import that creates files whose content it has stored.
var IntentImportContent = crm.MigrationIntent("file.content")

// contentIntents lists the edits that may give a file its content: an upload, and those that repeat one.
var contentIntents = []string{"file.complete", IntentImportContent, crm.IntentRecover}

// checkFileLimits refuses an edit that creates a file of more than maxSize bytes, makes an actor's attachments
// exceed the quota, or sets a checksum without an upload. A file's declared size counts toward the quota as soon as
// its upload starts. rd must be unscoped, because files count even if their creator can no longer see them.
func checkFileLimits(rd *store.Reader, c Caller, req crm.Request, maxSize int64) error {
	e := rd.Schema().EntityByID(catalog.File)
	if e == nil {
		return nil
	}
	added := map[string]int64{} // bytes by actor
	for i := range req.Ops {
		op := &req.Ops[i]
		if op.Entity != catalog.File {
			continue
		}
		for _, cell := range op.Cells {
			if cell.Field == e.Blob.Hash && !slices.Contains(contentIntents, req.Intent) && !crm.IsApplyIntent(req.Intent) {
				return &crm.Error{
					Code:    crm.CodeReadOnly,
					Item:    e.FieldByID(cell.Field).Name,
					Message: "only an upload sets this field; attach the file instead",
				}
			}
		}
		rec, creator, err := addedRecord(rd, op, req.Actor)
		switch {
		case err != nil:
			return err
		case rec == nil:
		case !e.Row(rec).Has(field.Size): // the decision reports required fields
		case fileSize(e, rec) < 1:
			return Invalid("size", "the file must not be empty")
		case fileSize(e, rec) > maxSize && op.Kind != crm.OpRestore:
			message := fmt.Sprintf("the maximum file size is %d bytes, but this file has %d: "+
				"reduce its size, or store it elsewhere and add a note with a link",
				maxSize, fileSize(e, rec))
			return &crm.Error{Code: crm.CodeTooLarge, Item: e.Row(rec).Text(field.Name), Message: message}
		default:
			added[creator] += max(fileSize(e, rec), minFileCost)
		}
	}
	if c.Channel == Mailbox { // the quota must not drop received email
		clear(added)
	}
	for actor, size := range added {
		if err := checkStoredFiles(rd, e, actor, size); err != nil {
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

func fileSize(e *crm.Entity, file *crm.Record) int64 { return e.Row(file).Value(field.Size).Int() }

// checkStoredFiles returns a CodeFileQuota error if adding size bytes would exceed the actor's quota.
func checkStoredFiles(rd *store.Reader, e *crm.Entity, actor string, size int64) error {
	for file, err := range rd.Scan(e) {
		if err != nil {
			return err
		}
		if file.Value(crm.FieldCreatedBy).Str() == actor {
			size += max(fileSize(e, file), minFileCost)
		}
	}
	if access.IsCustomer(actor) && size > customerFileQuota {
		message := fmt.Sprintf("this file would take your attachments over the limit of %d MiB; send it by email", customerFileQuota>>20)
		return &crm.Error{Code: CodeFileQuota, Item: "file", Message: message}
	}
	if size <= fileQuota {
		return nil
	}
	message := fmt.Sprintf("this file would take the user's attachments over the limit of %d GiB; "+
		"delete attachments and unfinished uploads that are no longer needed", fileQuota>>30)
	return &crm.Error{Code: CodeFileQuota, Item: actor, Message: message}
}
