package records

import (
	"cmp"
	"context"
	"slices"
	"strings"

	"github.com/tradepost-crm/tradepost/app"
	"github.com/tradepost-crm/tradepost/client/api"
	"github.com/tradepost-crm/tradepost/crm"
	"github.com/tradepost-crm/tradepost/crm/dedupe"
	"github.com/tradepost-crm/tradepost/crm/field"
	"github.com/tradepost-crm/tradepost/crm/query"
)

// DuplicatesInput is the input of ListDuplicates.
type DuplicatesInput struct {
	Entity string `query:"entity" required:"true" doc:"account, contact or lead"`
	Limit  int    `query:"limit" minimum:"1" maximum:"1000" doc:"Maximum number of pairs; 50 by default"`
}

// ListDuplicates compares all records of an entity and returns the most likely duplicate pairs.
func ListDuplicates(ctx context.Context, c *app.Call, in DuplicatesInput) (api.DuplicateList, error) {
	return app.Query(ctx, c, func(rd *app.Reader) (out api.DuplicateList, err error) {
		e, err := entityForDedupe(rd.Schema(), in.Entity)
		if err != nil {
			return out, err
		}
		n, err := rd.Count(e.ID)
		if err != nil {
			return out, err
		}
		rd.RecordsScanned += n
		pairs := dedupe.Scan(ctx, dedupe.Source{
			Entity:          e,
			Count:           n,
			Scan:            rd.Scan(e),
			Record:          rd.Record,
			DismissalEntity: rd.Schema().Entity("dismissed_duplicate"),
		})
		best, count, err := topPairs(pairs, cmp.Or(in.Limit, query.DefaultLimit))
		out = api.DuplicateList{Items: []api.Duplicate{}, Count: count}
		for _, d := range best {
			out.Items = append(out.Items, duplicateOf(rd, e, d.Similarity, d.A, d.B))
		}
		return out, err
	})
}

// topPairs returns up to limit of the highest-ranked pairs, and the total number of pairs.
func topPairs(pairs func(func(dedupe.Pair, error) bool), limit int) (best []dedupe.Pair, count int, err error) {
	sortAndTrim := func() {
		slices.SortFunc(best, func(a, b dedupe.Pair) int {
			return cmp.Or(cmp.Compare(b.Rank(), a.Rank()), slices.Compare(a.A.ID[:], b.A.ID[:]), slices.Compare(a.B.ID[:], b.B.ID[:]))
		})
		best = best[:min(len(best), limit)]
	}
	for p, err := range pairs {
		if err != nil {
			return nil, 0, err
		}
		count++
		if best = append(best, p); len(best) >= 2*limit {
			sortAndTrim()
		}
	}
	sortAndTrim()
	return best, count, nil
}

// entityForDedupe returns the entity with that name, or an error if it does not support duplicate
// detection.
func entityForDedupe(schema *crm.Schema, name string) (*crm.Entity, error) {
	e, err := app.EntityOf(schema, name)
	if err == nil && !slices.Contains(dedupe.Entities, e.Name) {
		err = app.Invalid("entity", "duplicate detection is available only for %s", strings.Join(dedupe.Entities, ", "))
	}
	return e, err
}

func duplicateOf(rd *app.Reader, e *crm.Entity, similarity dedupe.Similarity, records ...*crm.Record) api.Duplicate {
	d := api.Duplicate{Score: similarity.Score, Certain: similarity.Certain, Reasons: similarity.Reasons}
	for _, r := range records {
		d.Records = append(d.Records, rd.SearchHit(e, r))
	}
	return d
}

// maxNameMatches limits how many results of the name search FindMatches compares.
const maxNameMatches = 50

// FindMatches returns the existing records that draft, an unsaved record of entity e, may duplicate, most
// likely first.
func FindMatches(rd *app.Reader, e *crm.Entity, draft *crm.Record) ([]dedupe.Candidate, error) {
	var nameMatches []*crm.Record
	if name := dedupe.NameOf(e, draft); name != "" {
		hits, err := rd.Search(name, []*crm.Entity{e}, maxNameMatches)
		if err != nil {
			return nil, err
		}
		for _, h := range hits {
			nameMatches = append(nameMatches, h.Record)
		}
	}
	return dedupe.Find(rd, draft, nameMatches...)
}

// FindDraftDuplicates returns the records that a new record would duplicate. It creates nothing.
func FindDraftDuplicates(rd *app.Reader, in CreateInput) (out api.DuplicateList, err error) {
	e, err := app.EntityOf(rd.Schema(), in.Entity)
	if err != nil {
		return out, err
	}
	op, err := createOp(rd, e, in.Body)
	if err != nil {
		return out, err
	}
	matches, err := FindMatches(rd, e, op.Draft())
	rd.RecordsScanned += len(matches)
	out = api.DuplicateList{Items: []api.Duplicate{}, Count: len(matches)}
	for _, f := range matches {
		out.Items = append(out.Items, duplicateOf(rd, e, f.Similarity, f.Record))
	}
	return out, err
}

// loadPair returns two different live records of one entity. second is the ID of the second record, and
// item is the name of its parameter, for error messages.
func loadPair(rd *app.Reader, first app.Ref, item, second string) (e *crm.Entity, a, b *crm.Record, err error) {
	id, err := app.ParseID(item, second)
	if err != nil {
		return nil, nil, nil, err
	}
	if e, a, err = app.LiveRecord(rd.Reader, first.Entity, first.ID); err != nil {
		return nil, nil, nil, err
	}
	if _, b, err = app.LiveRecord(rd.Reader, e.Name, id); err == nil && a.ID == b.ID {
		err = app.Invalid(item, "both IDs refer to the same record")
	}
	return e, a, b, err
}

// checkUnedited returns crm.CodeConflict if rec has a value that the version etag does not cover. An empty etag
// covers all. param is the name of its parameter, for error messages.
func checkUnedited(rd *app.Reader, rec *crm.Record, param, etag string) error {
	current := rd.Version(rec)
	if etag == "" || etag == current.String() {
		return nil
	}
	seen, err := crm.ParseVersion(etag)
	if err != nil {
		return app.WithParam(param, err)
	}
	unseen := func(c crm.Cell) bool { return !c.Stamp.Derived() && !c.Stamp.SeenBy(seen.Node, seen) }
	if seen.Timeline == current.Timeline && !slices.ContainsFunc(rec.Cells, unseen) {
		return nil
	}
	const message = "a record has changed since you compared them; check the values and merge again"
	return &crm.Error{Code: crm.CodeConflict, Message: message}
}

// checkSameCustomer refuses two cases of different customers. A case has one, so the other would lose theirs, and the
// first would read their request.
func checkSameCustomer(rd *app.Reader, a, b crm.Row) error {
	if a.Entity.Name != "case" || a.Has(field.Contact) && a.Link(field.Contact) == b.Link(field.Contact) {
		return nil
	}
	differs := func(name string) bool {
		return a.Has(name) && b.Has(name) && !strings.EqualFold(a.Value(name).String(), b.Value(name).String())
	}
	if !differs(field.Account) && !slices.ContainsFunc(requesterFields, differs) {
		if same, err := sameRequester(rd, a, b); same || err != nil {
			return err
		}
	}
	return app.Invalid("into", "the cases belong to different customers; make one the parent case of the other, "+
		"or merge the customers first if they are the same")
}

// requesterFields name the person who made a case's request. The first with a value counts.
var requesterFields = []string{field.Contact, field.Lead, field.RequesterEmail}

// sameRequester reports whether two cases, which differ in none of requesterFields, can be from one person. If they name
// their requesters in different ways, the contact or lead of one must have the address of the other.
func sameRequester(rd *app.Reader, a, b crm.Row) (bool, error) {
	i, j := slices.IndexFunc(requesterFields, a.Has), slices.IndexFunc(requesterFields, b.Has)
	if i > j {
		a, b, i, j = b, a, j, i
	}
	if i < 0 || a.Has(requesterFields[j]) {
		return true, nil
	}
	person := func(c crm.Row, link string) (crm.Row, error) {
		e := rd.Schema().Entity(link)
		if e == nil || !c.Has(link) {
			return crm.Row{}, nil
		}
		r, err := rd.Record(e.ID, c.Link(link))
		return e.Row(r), err
	}
	known, knownErr := person(a, requesterFields[i])
	lead, err := person(b, field.Lead)
	return known.HasEmail(cmp.Or(lead.Text(field.Email), b.Text(field.RequesterEmail))), cmp.Or(knownErr, err)
}

// keepBothRequests makes the patch of a surviving case append the description that the merge would discard, unless an
// email in the conversation has it. A request from the portal or a form is shown to its customer nowhere else.
func keepBothRequests(rd *app.Reader, patch *crm.Op, source, survivor crm.Row) error {
	if source.Entity.Name != "case" || !source.Has(field.Description) || !survivor.Has(field.Description) {
		return nil
	}
	f, kept, dropped := source.Field(field.Description), survivor, source
	isDescription := func(c crm.Input) bool { return c.Field == f.ID }
	if slices.ContainsFunc(patch.Cells, isDescription) {
		kept, dropped = source, survivor
	}
	text := strings.TrimSpace(dropped.Text(f.Name))
	if strings.Contains(kept.Text(f.Name), text) {
		return nil
	}
	if e := rd.Schema().Entity("activity"); e != nil && e.Field(field.Case) != nil {
		for r, err := range rd.Children(crm.Child{Entity: e, Field: e.Field(field.Case)}, dropped.Record.ID) {
			if err != nil || e.Row(r).Text(field.Kind) == "email" && strings.Contains(e.Row(r).Text(field.Body), text) {
				return err
			}
		}
	}
	both := crm.TextValue(kept.Text(f.Name) + "\n\n" + text)
	patch.Cells = append(slices.DeleteFunc(patch.Cells, isDescription), crm.Input{Field: f.ID, Value: both})
	return nil
}

// Merge merges a record into another, and returns the survivor.
func Merge(ctx context.Context, c *app.Call, in Input[api.MergeRequest]) (app.Written, error) {
	return c.WriteOne(ctx, func(rd *app.Reader, ed *app.Edit) error {
		e, source, survivor, err := loadPair(rd, in.Ref, "into", in.Body.Into)
		if err != nil {
			return err
		}
		// The decision reports only the discarded values that this node did not have.
		err = cmp.Or(checkUnedited(rd, source, "etag", in.Body.ETag), checkUnedited(rd, survivor, "into_etag", in.Body.IntoETag))
		if err := cmp.Or(err, checkSameCustomer(rd, rd.Row(source), rd.Row(survivor))); err != nil {
			return err
		}
		patch := crm.Op{Kind: crm.OpPatch, Entity: e.ID, Record: survivor.ID, BaseVersion: rd.Version(survivor)}
		for _, name := range in.Body.Take {
			f, err := app.WritableField(e, name)
			if err != nil {
				return app.WithParam("take", err)
			}
			patch.Cells = append(patch.Cells, crm.Input{Field: f.ID, Value: source.Value(f.ID)})
		}
		if err := keepBothRequests(rd, &patch, rd.Row(source), rd.Row(survivor)); err != nil {
			return err
		}
		if len(patch.Cells) > 0 {
			ed.Ops = append(ed.Ops, patch)
		}
		ed.Intent, ed.Ops = e.Name+".merge", append(ed.Ops, crm.MergeOp(e.ID, source.ID, survivor.ID, rd.Version(source)))
		ed.AddToResult(e, survivor.ID)
		return nil
	})
}

// DismissDuplicate records that two records are not duplicates, so that they are no longer listed as such.
func DismissDuplicate(ctx context.Context, c *app.Call, in Input[api.DismissDuplicateRequest]) (app.Written, error) {
	return c.WriteOne(ctx, func(rd *app.Reader, ed *app.Edit) error {
		if _, err := entityForDedupe(rd.Schema(), in.Entity); err != nil {
			return err
		}
		e, a, b, err := loadPair(rd, in.Ref, "from", in.Body.From)
		if err != nil {
			return err
		}
		ed.Intent = e.Name + ".dismiss_duplicate"
		fields := api.Fields{field.Entity: e.Name, field.Record: a.ID.String(), field.Other: b.ID.String()}
		return EnsureRecord(rd, ed, "dismissed_duplicate", dedupe.DismissalID(a.ID, b.ID), fields)
	})
}

// EnsureRecord builds an edit that creates or restores a record with a deterministic ID. Two nodes can do
// this concurrently without a conflict.
func EnsureRecord(rd *app.Reader, ed *app.Edit, entity string, id crm.RecordID, fields api.Fields) error {
	e, err := app.EntityOf(rd.Schema(), entity)
	if err != nil {
		return err
	}
	old, err := rd.Record(e.ID, id)
	if err != nil {
		return err
	}
	op := crm.Op{Kind: crm.OpFill, Entity: e.ID, Record: id}
	if old != nil && old.Deleted {
		op.Kind, op.BaseVersion = crm.OpRestore, rd.Version(old)
	} else if op.Cells, err = app.ParseFields(e, fields); err != nil {
		return err
	}
	ed.Ops = []crm.Op{op}
	ed.AddToResult(e, id)
	return nil
}
