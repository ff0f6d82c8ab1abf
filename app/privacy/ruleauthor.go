package privacy

import (
	"cmp"
	"iter"
	"slices"

	"github.com/tradepost-crm/tradepost/app"
	"github.com/tradepost-crm/tradepost/crm"
	"github.com/tradepost-crm/tradepost/crm/access"
	"github.com/tradepost-crm/tradepost/crm/field"
	"github.com/tradepost-crm/tradepost/crm/privacy"
	"github.com/tradepost-crm/tradepost/store"
)

// ruleFields lists the fields of a retention rule that determine what it erases.
var ruleFields = []string{field.Entity, field.Condition, field.CountedFrom, field.Months, field.Action, field.Active}

// erasableBy returns the records of rd, with Scan limited to those that the rule's author can read. The
// author is the last editor of one of ruleFields. The error has crm.CodeForbidden if the rule must not run.
func erasableBy(rd *store.Reader, rule privacy.Rule) (privacy.Records, error) {
	records, e := recordsOf(rd), rd.Schema().EntityByID(rule.Record.Entity)
	author, edits := authorOfRule(e, rule.Record)
	if changed, err := author.ChangedAtOtherBranch(rd, rule.Record, edits); changed || err != nil {
		const message = "a branch wrote part of this rule; review it and create it again"
		return records, cmp.Or(err, error(&crm.Error{Code: crm.CodeForbidden, Item: rule.Name, Message: message}))
	}
	scoped, err := rd.AsAuthor(author)
	if err != nil {
		return records, err
	}
	if ok, err := scoped.May(access.Create, &crm.Record{Entity: crm.EntityErasure, Territory: crm.Shared}); !ok || err != nil {
		message := "its last editor, " + author.Actor + ", has no permission to erase personal data; " +
			"have a user with that permission deactivate the rule and activate it again"
		return records, cmp.Or(err, error(&crm.Error{Code: crm.CodeForbidden, Item: rule.Name, Message: message}))
	}
	// Yield the records with all their fields, because the rules that retain them may depend on fields that are
	// hidden from the author.
	records.Scan = func(e *crm.Entity) iter.Seq2[*crm.Record, error] {
		return func(yield func(*crm.Record, error) bool) {
			for r, err := range rd.Scan(e) {
				readable := false
				if err == nil {
					readable, err = scoped.May(access.Read, r)
				}
				if (readable || err != nil) && !yield(r, err) {
					return
				}
			}
		}
	}
	return records, nil
}

// authorOfRule returns the author of a retention rule, and the edits that determine what it erases.
func authorOfRule(e *crm.Entity, r *crm.Record) (access.Author, []crm.Stamp) {
	edits := []crm.Stamp{r.Cell(crm.FieldCreatedBy).Stamp}
	for _, c := range r.Cells {
		if f := e.FieldByID(c.Field); f != nil && slices.Contains(ruleFields, f.Name) && !c.Stamp.Derived() {
			edits = append(edits, c.Stamp)
		}
	}
	author := access.AuthorOf(slices.MaxFunc(edits, func(a, b crm.Stamp) int { return cmp.Compare(a.Rev, b.Rev) }))
	return author, edits
}

// whyStopped returns the reason why an active rule that erases records is prevented from running, or "" if there
// is none.
func whyStopped(rd *app.Reader, rule privacy.Rule) (string, error) {
	if !rule.Active || rule.Action == privacy.Ask {
		return "", nil
	}
	all, err := rd.As(app.ClusterActor, access.Read, rd.App.Now())
	if err == nil {
		_, err = erasableBy(all, rule)
	}
	if crm.CodeOf(err) == crm.CodeForbidden {
		return app.ErrorOf(err).Message, nil
	}
	return "", err
}
