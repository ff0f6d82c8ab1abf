package privacy

import (
	"cmp"
	"slices"
	"time"

	"github.com/tradepost-crm/tradepost/crm"
	"github.com/tradepost-crm/tradepost/crm/field"
	"github.com/tradepost-crm/tradepost/crm/privacy/disclosure"
)

// OriginalFiles returns those of the records of files that no other file with the same content precedes. Content belongs to
// whoever had it first. It reads all files. v must hide nothing.
func OriginalFiles(v Records, files []crm.Row) (originals []crm.Row, _ error) {
	if len(files) == 0 {
		return nil, nil
	}
	sameContent := map[string][]crm.Row{}
	for _, f := range files {
		if sum := f.Text(field.SHA256); sum != "" {
			sameContent[sum] = append(sameContent[sum], f)
		}
	}
	e := v.Schema().Entity("file")
	for r, err := range v.Scan(e) {
		if err != nil {
			return nil, err
		}
		if sum := e.Row(r).Text(field.SHA256); sameContent[sum] != nil {
			sameContent[sum] = append(sameContent[sum], e.Row(r))
		}
	}
	isFirst := map[crm.RecordID]bool{}
	for _, group := range sameContent {
		first, err := firstFile(v, group)
		if err != nil {
			return nil, err
		}
		isFirst[first.Record.ID] = true
	}
	return slices.DeleteFunc(slices.Clone(files), func(f crm.Row) bool { return !isFirst[f.Record.ID] }), nil
}

// firstFile returns the earliest of one or more files. The file of a fetched email has the email's date, because a mailbox
// does not store its emails in that order.
func firstFile(v Records, files []crm.Row) (crm.Row, error) {
	created := func(f crm.Row) time.Time { return f.Value(field.CreatedAt).Time() }
	dates := map[crm.RecordID]time.Time{}
	for _, f := range files {
		parent, err := v.load(v.attachedTo(f))
		if err != nil {
			return crm.Row{}, err
		}
		if dates[f.Record.ID] = created(f); parent.Has(field.Mailbox) && parent.Has(field.At) && !parent.Has(field.Delivery) {
			dates[f.Record.ID] = parent.Value(field.At).Time()
		}
	}
	return slices.MinFunc(files, func(a, b crm.Row) int {
		return cmp.Or(dates[a.Record.ID].Compare(dates[b.Record.ID]), created(a).Compare(created(b)))
	}), nil
}

const copyReason = "the file is a copy of one of the person's files"

// addFileCopies adds the copies of the person's original files on emails whose text certainly quotes or names the person.
// Elsewhere, the same content need not be personal.
func (s *search) addFileCopies() error {
	var own []crm.Row
	var attached []crm.RecordRef
	isInText := func(m Match) bool { return isCertain(m) && m.Field != nil && m.Field.Name == field.Body }
	for _, i := range s.Items {
		if i.Entity.Name == "file" && i.isOwn() && !slices.Contains(s.opts.Excluded, i.Subject()) {
			own = append(own, i.Row)
		} else if i.Text(field.Kind) == "email" && slices.ContainsFunc(i.Matches, isInText) {
			attached = append(attached, s.attached[i.Record.Ref()]...)
		}
	}
	originals, err := OriginalFiles(s.view, own)
	if err != nil {
		return err
	}
	sums := map[string]bool{}
	for _, f := range originals {
		sums[f.Text(field.SHA256)] = true
	}
	for _, ref := range attached {
		r, err := s.view.load(ref)
		if err != nil {
			return err
		}
		if !sums[r.Text(field.SHA256)] {
			continue
		}
		if item := s.add(r, disclosure.Mention); !item.isOwn() {
			item.Relation, item.isCopy = disclosure.Related, true
		}
	}
	return nil
}
