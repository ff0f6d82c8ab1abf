package support

import (
	"slices"

	"github.com/tradepost-crm/tradepost/app"
	"github.com/tradepost-crm/tradepost/crm"
	"github.com/tradepost-crm/tradepost/crm/access"
	"github.com/tradepost-crm/tradepost/crm/catalog"
	"github.com/tradepost-crm/tradepost/crm/field"
)

// maxVersions is the maximum number of changes to a record between a change and the call of ChangedCases for it.
const maxVersions = 16

// ChangedCases returns the cases in whose [Conversation] the calling customer sees a changed email or file, or saw it
// before the change. Any other change returns none, so not even the time of an internal note is disclosed.
func ChangedCases(rd *app.Reader, change crm.Change) (cases []crm.RecordRef, err error) {
	if change.Entity != catalog.Activity && change.Entity != catalog.File || rd.Schema().EntityByID(catalog.Case) == nil {
		return nil, nil
	}
	all, err := readAll(rd)
	if err != nil {
		return nil, err
	}
	version, err := all.Record(change.Entity, change.Record)
	if version == nil {
		return nil, err
	}
	if may, err := mayShow(rd, all, all.Row(version), min(change.Rev, version.Stamp.Rev)); !may {
		return nil, err
	}
	history, err := all.HistoryUpTo(version, maxVersions)
	if err != nil {
		return nil, err
	}
	for i := 0; ; i++ {
		id, err := caseShowing(rd, all, all.Row(version))
		if err != nil {
			return nil, err
		}
		if ref := (crm.RecordRef{Entity: catalog.Case, ID: id}); !id.IsZero() && !slices.Contains(cases, ref) {
			cases = append(cases, ref)
		}
		if i >= len(history) || i > 0 && version.Stamp.Rev < change.Rev {
			return cases, nil
		}
		version = version.BeforeLastChange(history[i])
	}
}

// mayShow reports whether an activity or a file belongs to a case that the customer sees, or may have belonged to one
// before the revision since. It reads no history, and rules out nearly every change.
func mayShow(rd, all *app.Reader, r crm.Row, since crm.Rev) (bool, error) {
	isChanged := func(name string) bool { return r.Cell(name) != nil && r.Cell(name).Stamp.Rev >= since }
	if r.Entity.ID == catalog.Activity {
		if isChanged(field.Case) {
			return true, nil
		}
		return isVisibleCase(rd, r.Link(field.Case))
	}
	parent, parseErr := crm.ParseRecordID(r.Text(field.Record))
	switch entity := r.Text(field.Entity); {
	case isChanged(field.Entity) || isChanged(field.Record):
		return true, nil
	case parseErr != nil:
	case entity == "case":
		return isVisibleCase(rd, parent)
	case entity == "activity":
		email, err := all.Record(catalog.Activity, parent)
		if err != nil {
			return false, err
		}
		return isVisibleCase(rd, all.Row(email).Link(field.Case))
	}
	return false, nil
}

// caseShowing returns the case in whose conversation the customer sees an activity or a file, or the zero ID.
func caseShowing(rd, all *app.Reader, r crm.Row) (none crm.RecordID, err error) {
	if r.Record.Deleted {
		return none, nil
	}
	if r.Entity.ID == catalog.File {
		return caseShowingFile(rd, all, r)
	}
	id := r.Link(field.Case)
	if visible, err := isVisibleCase(rd, id); !visible {
		return none, err
	}
	if c, err := openConversation(rd, id); err != nil || c.sideOf(r) == "" {
		return none, err
	}
	return id, nil
}

func caseShowingFile(rd, all *app.Reader, file crm.Row) (none crm.RecordID, err error) {
	parent, parseErr := crm.ParseRecordID(file.Text(field.Record))
	switch entity := file.Text(field.Entity); {
	case parseErr != nil || !file.Has(field.SHA256): // the upload is incomplete
	case entity == "case" && access.IsCustomer(file.Text(field.CreatedBy)):
		if visible, err := isVisibleCase(rd, parent); !visible {
			return none, err
		}
		return parent, nil
	case entity == "activity":
		email, err := all.Record(catalog.Activity, parent)
		if email == nil || !isPartOf(file, all.Row(email)) {
			return none, err
		}
		return caseShowing(rd, all, all.Row(email))
	}
	return none, nil
}

func isVisibleCase(rd *app.Reader, id crm.RecordID) (bool, error) {
	if id.IsZero() {
		return false, nil
	}
	r, err := rd.Record(catalog.Case, id)
	return r != nil && !r.Deleted, err
}
