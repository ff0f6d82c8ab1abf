package derive

import (
	"github.com/tradepost-crm/tradepost/crm"
	"github.com/tradepost-crm/tradepost/crm/decide"
	"github.com/tradepost-crm/tradepost/crm/field"
)

// isFile reports whether e is the entity of file attachments.
func (e entity) isFile() bool {
	return e.name() == "file" && e.isChildOf("account") && e.Field(field.Entity) != nil && e.Field(field.Record) != nil
}

// placeFile gives a file the territory and account of the record that it is attached to.
func (e entity) placeFile(d *decide.Draft, file *crm.Record) error {
	targetEntity := e.entityNamed(d, e.Row(file).Text(field.Entity))
	id, parseErr := crm.ParseRecordID(e.Row(file).Text(field.Record))
	if targetEntity.Entity == nil || parseErr != nil {
		return nil
	}
	target, err := d.Record(targetEntity.ID, id)
	if target == nil || err != nil {
		return err
	}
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

// moveFiles moves a record's attachments to its new account.
func (e entity) moveFiles(d *decide.Draft, r *crm.Record) error {
	fileEntity := e.entityNamed(d, "file")
	if fileEntity.Entity == nil || !fileEntity.isFile() {
		return nil
	}
	for file, err := range d.Before().Having(fileEntity.Entity, fileEntity.Field(field.Record), crm.TextValue(r.ID.String())) {
		if err == nil {
			err = fileEntity.placeFile(d, file)
		}
		if err != nil {
			return err
		}
	}
	return nil
}
