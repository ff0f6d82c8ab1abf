package importer

import (
	"fmt"
	"slices"
	"strings"

	"golang.org/x/text/unicode/norm"

	"github.com/tradepost-crm/tradepost/app"
	"github.com/tradepost-crm/tradepost/crm"
	"github.com/tradepost-crm/tradepost/store"
)

// A linkKey is the lookup key of a link. Records with the same key are the candidates for its target.
type linkKey struct {
	field *crm.Field
	value string
}

// linkKeyOf returns the key for looking up a record by the value v of the field f. A name keeps its accents,
// because Bär AG and Bar AG are different companies, but not its case, because ACME is usually Acme.
func linkKeyOf(f *crm.Field, v crm.Value) linkKey {
	if f.IsIdentifier() || v.Kind() != crm.Text && v.Kind() != crm.Choice && v.Kind() != crm.URL {
		return linkKey{f, f.EqualityKey(v)}
	}
	return linkKey{f, crm.FoldCase(spellingOf(v))}
}

// spellingOf returns the text of v without the differences that a reader cannot see.
func spellingOf(v crm.Value) string {
	return norm.NFC.String(strings.Join(strings.Fields(v.String()), " "))
}

// A candidate is a record that a link may refer to, with the value by which it was found.
type candidate struct {
	id    crm.RecordID
	value crm.Value
}

// findCandidates calls fn with each live record of e that one of the values of f may refer to. A unique value
// of a merged record refers to the survivor. A national phone number also refers to the records that have it
// with the country code of the site.
func findCandidates(rd *store.Reader, e *crm.Entity, f *crm.Field, values []crm.Value, fn func(*crm.Record, crm.Value)) error {
	if err := findAsWritten(rd, e, f, values, fn); err != nil || f.Kind != crm.Phone {
		return err
	}
	var converted []crm.Value
	national := map[linkKey][]crm.Value{} // by the key of the converted number
	for _, v := range values {
		w, err := app.SitePhones(rd)(v)
		if err != nil {
			return err
		}
		if k := linkKeyOf(f, w); k != linkKeyOf(f, v) {
			converted, national[k] = append(converted, w), append(national[k], v)
		}
	}
	return findAsWritten(rd, e, f, converted, func(rec *crm.Record, w crm.Value) {
		for _, v := range national[linkKeyOf(f, w)] {
			fn(rec, v)
		}
	})
}

// findAsWritten is like findCandidates, but does not convert phone numbers.
func findAsWritten(rd *store.Reader, e *crm.Entity, f *crm.Field, values []crm.Value, fn func(*crm.Record, crm.Value)) error {
	if !f.Unique {
		wanted := map[linkKey]bool{}
		for _, v := range values {
			wanted[linkKeyOf(f, v)] = true
		}
		check := func(rec *crm.Record) {
			if v := lookupValue(e, f, func(f *crm.Field) crm.Value { return rec.Value(f.ID) }); wanted[linkKeyOf(f, v)] {
				fn(rec, v)
			}
		}
		if isFullName(f) {
			return findByFullNames(rd, e, values, check)
		}
		return findByValues(rd, e, f, values, check)
	}
	for _, v := range values {
		rec, err := rd.RecordByKey(e, f, v)
		if err != nil {
			return err
		}
		if rec != nil && !rec.Deleted {
			fn(rec, v)
		}
	}
	return nil
}

// findByOtherNames calls fn with each live record of e that is also known by a wanted name: a user by the first name, and
// any other record by the name of one that was merged into it.
func findByOtherNames(rd *store.Reader, e *crm.Entity, wanted func(crm.Value) bool, fn func(*crm.Record, crm.Value)) error {
	if e.Name == "user" {
		return findAll(rd, e, nil, func(user *crm.Record) {
			if first, _, _ := strings.Cut(e.TitleOf(user), " "); wanted(crm.TextValue(first)) {
				fn(user, crm.TextValue(first))
			}
		})
	}
	merges := rd.Schema().EntityByID(crm.EntityMerge)
	if merges == nil {
		return nil
	}
	for merge, err := range rd.Scan(merges) {
		if err != nil {
			return err
		}
		name := merge.Value(crm.MergeTitle)
		if merge.Value(crm.MergeEntity).Str() != e.Name || merge.Value(crm.MergeStatus).Str() != crm.StatusMerged || !wanted(name) {
			continue
		}
		id, err := crm.ParseRecordID(merge.Value(crm.MergeRecord).Str())
		if err != nil {
			return err
		}
		if survivor, err := rd.Survivor(e.ID, id); err != nil {
			return err
		} else if survivor != nil && !survivor.Deleted {
			fn(survivor, name)
		}
	}
	return nil
}

// bestCandidates returns the ids of the candidates whose value is spelled like v. If there are none, or the
// field declares that case is irrelevant, it returns all.
func bestCandidates(f *crm.Field, v crm.Value, candidates []candidate) (ids []crm.RecordID) {
	exact := func(c candidate) bool { return spellingOf(c.value) == spellingOf(v) }
	all := len(candidates) == 1 || f.IgnoresCase() || f.Kind == crm.Phone || !slices.ContainsFunc(candidates, exact)
	for _, c := range candidates {
		if all || exact(c) {
			ids = append(ids, c.id)
		}
	}
	return ids
}

func ambiguousLinkError(e *crm.Entity, f *crm.Field, v crm.Value) error {
	message := fmt.Sprintf(
		"more than one %s has the %s %q; use the external ID or the ID of the right one, or merge or rename them",
		e.Name, f.Name, v)
	return &crm.Error{Code: crm.CodeInvalid, Message: message}
}

// FindLinkTarget returns the live record of e that an import links to for the value v of the field f.
//
// A unique field is compared as [crm.Field.EqualityKey] describes, and the value of a merged record leads to
// the survivor. For any other text, such as a name, accents must match, and a record that differs in case is
// chosen only if none matches exactly. The error has crm.CodeNotFound if no record matches, and
// crm.CodeInvalid if several do.
func FindLinkTarget(rd *store.Reader, e *crm.Entity, f *crm.Field, v crm.Value) (crm.RecordID, error) {
	var candidates []candidate
	err := findCandidates(rd, e, f, []crm.Value{v}, func(rec *crm.Record, v crm.Value) { candidates = append(candidates, candidate{rec.ID, v}) })
	switch ids := bestCandidates(f, v, candidates); {
	case err != nil:
		return crm.RecordID{}, err
	case len(ids) == 0:
		return crm.RecordID{}, &crm.Error{Code: crm.CodeNotFound, Message: fmt.Sprintf("this node has no %s with %s %q", e.Name, f.Name, v)}
	case len(ids) > 1:
		return crm.RecordID{}, ambiguousLinkError(e, f, v)
	default:
		return ids[0], nil
	}
}
