package derive

import (
	"slices"

	"github.com/tradepost-crm/tradepost/crm"
	"github.com/tradepost-crm/tradepost/crm/decide"
	"github.com/tradepost-crm/tradepost/crm/field"
)

// isFile reports whether e is the entity of file attachments.
func (e entity) isFile() bool {
	return e.name() == "file" && e.isChildOf("account") && e.Field(field.Entity) != nil && e.Field(field.Record) != nil
}

// placeFiles places the changed files, and those of the records that have moved.
func placeFiles(d *decide.Draft) error {
	for was, now := range d.Changes() {
		var err error
		switch e := entityOf(d, now); {
		case e.Entity == nil || e.System || now.Deleted && !now.Merged():
		case e.isFile():
			err = e.placeFile(d, now)
		case was != nil && leftRoot(was, now):
			err = e.forEachFile(d, now.Ref(), entity.placeFile)
		}
		if err != nil {
			return err
		}
	}
	return nil
}

// placeFile gives a file the territory and account of the record that it is attached to. It erases a new file of an erased
// record, because no search could tell later whose file it is.
func (e entity) placeFile(d *decide.Draft, file *crm.Record) error {
	targetEntity := e.entityNamed(d, e.Row(file).Text(field.Entity))
	id, parseErr := crm.ParseRecordID(e.Row(file).Text(field.Record))
	if targetEntity.Entity == nil || parseErr != nil {
		return nil
	}
	target, err := d.Record(targetEntity.ID, id)
	if err == nil && (target == nil || target.Merged()) {
		target, err = crm.Survivor(d.Record, targetEntity.ID, id)
	}
	if target == nil || err != nil {
		return err
	}
	d.FollowErasure(file, target)
	if moved, err := d.MoveToRootOf(file, target); !moved || err != nil {
		return err
	}
	account, err := d.Record(e.entityNamed(d, "account").ID, target.Root)
	if err != nil {
		return err
	}
	accountLink := crm.Value{}
	if account != nil {
		accountLink = crm.LinkValue(account.ID)
	}
	d.Set(file, e.Field(e.Parent).ID, accountLink)
	return nil
}

// A fileAction changes a record of the entity of files.
type fileAction func(entity, *decide.Draft, *crm.Record) error

// forEachFile applies an action to the attachments of a record, and of the records that were merged into it. survivors are
// the records through which r was reached.
func (e entity) forEachFile(d *decide.Draft, r crm.RecordRef, action fileAction, survivors ...crm.RecordID) error {
	fileEntity := e.entityNamed(d, "file")
	if fileEntity.Entity == nil || !fileEntity.isFile() {
		return nil
	}
	for file, err := range d.Before().Having(fileEntity.Entity, fileEntity.Field(field.Record), crm.TextValue(r.ID.String())) {
		if err == nil {
			file, err = d.Record(file.Entity, file.ID) // the mutation may have attached it to another record
		}
		if err == nil {
			err = action(fileEntity, d, file)
		}
		if err != nil {
			return err
		}
	}
	for merge, err := range crm.MergesInto(d.Before(), r) {
		if err != nil {
			return err
		}
		id, parseErr := crm.ParseRecordID(merge.Value(crm.MergeRecord).Str())
		if parseErr == nil && merge.Value(crm.MergeStatus).Str() == crm.StatusMerged && !slices.Contains(survivors, id) {
			if err := e.forEachFile(d, e.Ref(id), action, append(survivors, r.ID)...); err != nil {
				return err
			}
		}
	}
	return nil
}

// attach makes file an attachment of target, if the author's site holds that record. placeFiles then moves it.
func (e entity) attach(d *decide.Draft, file, target *crm.Record) {
	if d.Writable(target) {
		d.Set(file, e.Field(field.Entity).ID, crm.TextValue(entityOf(d, target).Name))
		d.Set(file, e.Field(field.Record).ID, crm.TextValue(target.ID.String()))
	}
}
