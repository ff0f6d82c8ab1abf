package privacy

import (
	"context"
	"slices"
	"strings"

	"github.com/tradepost-crm/tradepost/app"
	"github.com/tradepost-crm/tradepost/crm"
	"github.com/tradepost-crm/tradepost/crm/catalog"
	"github.com/tradepost-crm/tradepost/crm/privacy"
	"github.com/tradepost-crm/tradepost/crm/privacy/mention"
	"github.com/tradepost-crm/tradepost/store"
)

// ToRepeat returns what a restore must erase again, as a comma-separated list of "entity:id", or "". For a request, that is
// the person's records, followed by the excluded records with a minus sign. For one of its parts, it is the files, because a
// restore cannot search their content.
func ToRepeat(erasure *crm.Record) string {
	if !erasure.Value(crm.ErasurePartOf).IsNull() {
		isOther := func(subject string) bool { return !strings.HasPrefix(subject, "file:") }
		return strings.Join(slices.DeleteFunc(slices.Clone(erasure.Value(crm.ErasureRecords).Set()), isOther), ",")
	}
	person := strings.Join(erasure.Value(crm.ErasurePerson).Set(), ",")
	return strings.Join(slices.Concat([]string{person}, erasure.Value(crm.ErasureExcluded).Set()), ",-")
}

const restoredReason = "previously erased, then restored from a backup"

// EraseAgain repeats erasures after a restore, and returns the number of persons that it erased. Each list comes from
// [ToRepeat]. The node of a must be the leader.
func EraseAgain(ctx context.Context, a *app.App, lists []string, searches []OpenSearch) (persons int, err error) {
	for _, list := range lists {
		x := newEraser(a, a.NewID())
		var files []crm.Row
		var absent []string
		err := x.read(ctx, func(rd *store.Reader) (err error) {
			files, absent, err = x.findRestored(rd, list)
			if err != nil || x.person == nil {
				return err
			}
			return x.continueSearches(rd, list, searches)
		})
		if err == nil && len(files) > 0 {
			err = x.eraseFiles(ctx, files)
		} else if err == nil && x.person != nil {
			err = x.reopen(ctx, absent)
			persons++
		}
		if err != nil {
			return persons, err
		}
	}
	return persons, nil
}

// continueSearches adds what the lost erasure knew about the person of a list, which the backup may predate.
func (x *eraser) continueSearches(rd *store.Reader, list string, searches []OpenSearch) error {
	var all storedSearch
	for _, s := range searches {
		if s.List != list {
			continue
		}
		stored, err := s.decrypt(x.app)
		if err != nil {
			return err
		}
		all.Identifiers, all.Selected = append(all.Identifiers, stored.Identifiers...), append(all.Selected, stored.Selected...)
	}
	if len(all.Identifiers) == 0 {
		return nil
	}
	x.opts.Selected = selection(all.Selected)
	return x.person.AddIdentifiers(recordsOf(rd), all.Identifiers)
}

// findRestored sets the person of a list, or returns its files, unless they are erased already. absent has the person's
// records that were created after the backup, which a branch or its second copy may bring back.
func (x *eraser) findRestored(rd *store.Reader, list string) (files []crm.Row, absent []string, err error) {
	var records []*crm.Record
	for subject := range strings.SplitSeq(list, ",") {
		if excluded, ok := strings.CutPrefix(subject, "-"); ok {
			x.opts.Excluded = append(x.opts.Excluded, excluded)
			continue
		}
		e, id, err := rd.Schema().ParseSubject(subject)
		if err != nil {
			return nil, nil, err
		}
		switch r, err := rd.Record(e.ID, id); {
		case err != nil:
			return nil, nil, err
		case r == nil && e.ID != catalog.File:
			if listed, err := isListed(rd, subject); err != nil {
				return nil, nil, err
			} else if !listed {
				absent = append(absent, subject)
			}
		case r == nil || r.Erased():
		case e.ID == catalog.File:
			files = append(files, e.Row(r))
		default:
			records = append(records, r)
		}
	}
	if len(records) > 0 {
		x.person, err = privacy.Identify(recordsOf(rd), records...)
	} else if len(absent) > 0 {
		x.person = &privacy.Person{Matcher: mention.NewMatcher(nil)}
	}
	return files, absent, err
}

// isListed reports whether an erasure has the subject among its person's records.
func isListed(rd *store.Reader, subject string) (bool, error) {
	e := rd.Schema().EntityByID(crm.EntityErasure)
	for _, err := range rd.Having(e, e.FieldByID(crm.ErasurePerson), crm.ChoicesValue(subject)) {
		return err == nil, err
	}
	return false, nil
}

func (x *eraser) eraseFiles(ctx context.Context, files []crm.Row) error {
	var subjects []string
	for _, f := range files {
		subjects = append(subjects, f.Subject())
	}
	var originals []crm.Row
	err := x.read(ctx, func(rd *store.Reader) (err error) {
		originals, err = privacy.OriginalFiles(recordsOf(rd), files)
		return err
	})
	if err != nil {
		return err
	}
	return x.commit(ctx, append(x.FileEdits(originals), x.EraseRecords(subjects, restoredReason))...)
}

func (x *eraser) reopen(ctx context.Context, absent []string) error {
	plan, err := x.plan(ctx)
	if err != nil {
		return err
	}
	edits := []crm.Request{x.Open(x.schema, x.person, restoredReason, x.opts.Excluded, absent...)}
	if len(x.person.Records) == 0 { // the plan has no record of theirs to erase, but a mailbox may have their email
		edits = append(edits, x.AddressEdits(x.person.Matcher)...)
	}
	if err := x.commit(ctx, edits...); err != nil {
		return err
	}
	return x.run(ctx, plan)
}
