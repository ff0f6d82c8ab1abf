package records

import (
	"context"
	"fmt"
	"slices"

	"github.com/tradepost-crm/tradepost/app"
	"github.com/tradepost-crm/tradepost/crm"
	"github.com/tradepost-crm/tradepost/crm/field"
	"github.com/tradepost-crm/tradepost/internal/blob"
	"github.com/tradepost-crm/tradepost/syncproto/blobsync"
)

// CodeFileMissing means that neither the masters nor the node at which a file was attached have its content.
const CodeFileMissing crm.Code = "file_missing"

// stateMissing replaces the [blobsync.State] of such a file.
const stateMissing = "missing"

func (f file) isMissing() bool { return f.Value(field.Missing).Bool() }

func (f file) missingError() error {
	return &crm.Error{Code: CodeFileMissing, Op: "read file", Item: f.Text(field.Name),
		Message: "neither head office nor the site where it was attached has its content; attach the file again"}
}

// CheckNotMissing returns an error with [CodeFileMissing] if a file's content is not expected to arrive.
func CheckNotMissing(ctx context.Context, c *app.Call, id crm.RecordID) error {
	f, err := loadFile(ctx, c, id)
	if err == nil && f.isMissing() {
		return f.missingError()
	}
	return err
}

// MarkMissing marks the files whose content the masters lack and for which isLost returns true, and tells the admins
// and the users who attached them. attached says where and when they did. The edit also makes every branch with a
// copy offer it. Files whose content has arrived lose the mark. c must be unrestricted, and at a master.
func MarkMissing(ctx context.Context, c *app.Call, isLost func(content blob.ID, attached crm.Stamp) bool) error {
	var marked, lost []file
	blobs := c.App.Env().Blobs
	err := c.Read(ctx, func(rd *app.Reader) error {
		e, err := app.EntityOf(rd.Schema(), "file")
		if err != nil {
			return err
		}
		for rec, err := range rd.Having(e, e.Field(field.Missing), crm.BoolValue(true)) {
			if err != nil {
				return err
			}
			marked = append(marked, file{e.Row(rec)})
		}
		for _, content := range blobs.Awaited() {
			rec, err := rd.Record(e.ID, content.Owner)
			if err != nil {
				return err
			}
			f := file{e.Row(rec)}
			if id, _ := blobsync.IDOf(e, rec); id == content && !f.Record.Deleted && !f.isMissing() && isLost(id, f.attached()) {
				lost = append(lost, f)
			}
		}
		return nil
	})
	if err != nil {
		return err
	}
	arrived := slices.DeleteFunc(marked, func(f file) bool {
		content, _ := blobsync.IDOf(f.Entity, f.Record)
		return !blobs.IsLocal(content)
	})
	if err := setMissing(ctx, c, arrived, crm.Value{}); err != nil || len(lost) == 0 {
		return err
	}
	if err := setMissing(ctx, c, lost, crm.BoolValue(true)); err != nil {
		return err
	}
	c.App.RaiseAlert(CodeFileMissing, fmt.Sprintf("the masters lack the content of %d of the files; branches send the copies "+
		"that they have. Run `tradepost record list file --filter missing` to see what is left", len(lost)))
	for _, f := range lost {
		if record, err := crm.ParseRecordID(f.Text(field.Record)); err == nil {
			c.App.Notify(f.Text(field.CreatedBy), app.Ref{Entity: f.Text(field.Entity), ID: record}, CodeFileMissing,
				fmt.Sprintf("head office does not have your file %q. If it is still marked as missing, attach it again", f.Text(field.Name)))
		}
	}
	return nil
}

func (f file) attached() crm.Stamp { return f.Record.Cell(f.Entity.Blob.Hash).Stamp }

func setMissing(ctx context.Context, c *app.Call, files []file, v crm.Value) error {
	for batch := range slices.Chunk(files, crm.MaxOps) {
		req := crm.Request{Intent: "file.check"}
		for _, f := range batch {
			req.Ops = append(req.Ops, crm.Op{Kind: crm.OpPatch, Entity: f.Entity.ID, Record: f.Record.ID,
				BaseVersion: crm.Version{Rev: f.Record.Stamp.Rev}, Cells: []crm.Input{f.Entity.Input(field.Missing, v)}})
		}
		if _, err := c.Commit(ctx, req); err != nil {
			return err
		}
	}
	return nil
}
