package derive

import (
	"github.com/tradepost-crm/tradepost/crm"
	"github.com/tradepost-crm/tradepost/crm/decide"
)

// isFile reports whether records of e are files, which name the record that they are attached to.
func (e entity) isFile() bool {
	return e.name() == "file" && e.isPartOf("account") && e.Field("entity") != nil && e.Field("record") != nil
}

// stayBeside has a file be in the territory of its record, and found at that one's account.
func (e entity) stayBeside(d *decide.Draft, file *crm.Record) error {
	of := e.of(d, file.Value(e.Field("entity").ID).Str())
	id, wrong := crm.ParseRecordID(file.Value(e.Field("record").ID).Str())
	if of.Entity == nil || wrong != nil {
		return nil
	}
	beside, err := d.Record(of.ID, id)
	if beside == nil || err != nil {
		return err
	}
	if joined, err := d.Join(file, beside); !joined || err != nil {
		return err
	}
	account, err := d.Record(e.of(d, "account").ID, beside.Root)
	if err != nil {
		return err
	}
	at := crm.Value{}
	if account != nil {
		at = crm.LinkValue(account.ID)
	}
	d.Set(file, e.Field(e.Parent).ID, at)
	return nil
}

// bringFiles takes the files of a record along to another account.
func (e entity) bringFiles(d *decide.Draft, r *crm.Record) error {
	at := e.of(d, "file")
	if at.Entity == nil || !at.isFile() {
		return nil
	}
	for file, err := range d.Before().Having(at.Entity, at.Field("record"), crm.TextValue(r.ID.String())) {
		if err == nil {
			err = at.stayBeside(d, file)
		}
		if err != nil {
			return err
		}
	}
	return nil
}
