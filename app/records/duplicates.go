package records

import (
	"cmp"
	"context"
	"iter"
	"slices"
	"strings"

	"github.com/tradepost-crm/tradepost/app"
	"github.com/tradepost-crm/tradepost/client/api"
	"github.com/tradepost-crm/tradepost/crm"
	"github.com/tradepost-crm/tradepost/crm/dedupe"
	"github.com/tradepost-crm/tradepost/crm/query"
)

// DuplicatesInput is the input of Duplicates.
type DuplicatesInput struct {
	Entity string `query:"entity" required:"true" doc:"account, contact or lead"`
	Limit  int    `query:"limit" minimum:"1" maximum:"1000" doc:"Maximum number of pairs; 50 by default"`
}

// Duplicates compares all records of an entity and returns the likeliest pairs of duplicates.
func Duplicates(ctx context.Context, c *app.Call, in DuplicatesInput) (api.Duplicates, error) {
	return app.Query(ctx, c, func(rd *app.Reader) (out api.Duplicates, err error) {
		e, err := matched(rd.Schema(), in.Entity)
		if err != nil {
			return out, err
		}
		n, err := rd.Count(e.ID)
		if err != nil {
			return out, err
		}
		rd.Scanned += n
		pairs := dedupe.Scan(dedupe.Source{Entity: e, Count: n, Scan: until(ctx, rd.Scan(e)), Record: rd.Record, Distinction: rd.Schema().Entity("distinction")})
		best, count, err := likeliest(pairs, cmp.Or(in.Limit, query.DefaultLimit))
		out = api.Duplicates{Items: []api.Duplicate{}, Count: count}
		for _, d := range best {
			out.Items = append(out.Items, duplicateOf(rd, e, d.Likeness, d.A, d.B))
		}
		return out, err
	})
}

// until yields what records does, but ends with an error once nobody waits any more.
func until(ctx context.Context, records iter.Seq2[*crm.Record, error]) iter.Seq2[*crm.Record, error] {
	return func(yield func(*crm.Record, error) bool) {
		for r, err := range records {
			if err == nil {
				err = ctx.Err()
			}
			if !yield(r, err) || err != nil {
				return
			}
		}
	}
}

// likeliest keeps the best pairs, limit of them at most, and counts all.
func likeliest(pairs func(func(dedupe.Pair, error) bool), limit int) (best []dedupe.Pair, count int, err error) {
	sort := func() {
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
			sort()
		}
	}
	sort()
	return best, count, nil
}

// matched returns the entity whose records may be duplicates.
func matched(schema *crm.Schema, name string) (*crm.Entity, error) {
	e, err := app.EntityOf(schema, name)
	if err == nil && !slices.Contains(dedupe.Entities, e.Name) {
		err = app.Invalid("entity", "duplicates are looked for among %s", strings.Join(dedupe.Entities, ", "))
	}
	return e, err
}

func duplicateOf(rd *app.Reader, e *crm.Entity, l dedupe.Likeness, records ...*crm.Record) api.Duplicate {
	d := api.Duplicate{Score: l.Score, Sure: l.Sure, Reasons: l.Reasons}
	for _, r := range records {
		d.Records = append(d.Records, rd.Hit(e, r))
	}
	return d
}

// maxAlike bounds how many records with the words of a name Alike compares.
const maxAlike = 50

// Alike returns the records that a draft of e may repeat, the likeliest first.
func Alike(rd *app.Reader, e *crm.Entity, draft *crm.Record) ([]dedupe.Found, error) {
	var named []*crm.Record
	if name := dedupe.NameOf(e, draft); name != "" {
		hits, err := rd.Search(name, []*crm.Entity{e}, maxAlike)
		if err != nil {
			return nil, err
		}
		for _, h := range hits {
			named = append(named, h.Record)
		}
	}
	return dedupe.Find(rd, draft, named...)
}

// FindDuplicates returns the records that a new record would duplicate. It creates nothing.
func FindDuplicates(rd *app.Reader, in CreateInput) (out api.Duplicates, err error) {
	e, err := app.EntityOf(rd.Schema(), in.Entity)
	if err != nil {
		return out, err
	}
	op, err := createOp(rd, e, in.Body)
	if err != nil {
		return out, err
	}
	found, err := Alike(rd, e, op.Draft())
	rd.Scanned += len(found)
	out = api.Duplicates{Items: []api.Duplicate{}, Count: len(found)}
	for _, f := range found {
		out.Items = append(out.Items, duplicateOf(rd, e, f.Likeness, f.Record))
	}
	return out, err
}

// pair returns two different live records of one entity. item names the second id in errors.
func pair(rd *app.Reader, first app.Ref, item, second string) (e *crm.Entity, a, b *crm.Record, err error) {
	id, err := app.ParseID(item, second)
	if err != nil {
		return nil, nil, nil, err
	}
	if e, a, err = app.LiveRecord(rd.Reader, first.Entity, first.ID); err != nil {
		return nil, nil, nil, err
	}
	if _, b, err = app.LiveRecord(rd.Reader, e.Name, id); err == nil && a.ID == b.ID {
		err = app.Invalid(item, "the two are one record already")
	}
	return e, a, b, err
}

// Merge merges a record into another, and returns the one that remains.
func Merge(ctx context.Context, c *app.Call, in Input[api.MergeRequest]) (app.Written, error) {
	return c.WriteOne(ctx, func(rd *app.Reader, ed *app.Edit) error {
		e, gone, kept, err := pair(rd, in.Ref, "into", in.Body.Into)
		if err != nil {
			return err
		}
		choice := crm.Op{Kind: crm.OpPatch, Entity: e.ID, Record: kept.ID, Seen: rd.Token(kept)}
		for _, name := range in.Body.Take {
			f, err := app.WritableField(e, name)
			if err != nil {
				return app.InParam("take", err)
			}
			choice.Cells = append(choice.Cells, crm.Input{Field: f.ID, Value: gone.Value(f.ID)})
		}
		if len(choice.Cells) > 0 {
			ed.Ops = append(ed.Ops, choice)
		}
		ed.Intent, ed.Ops = e.Name+".merge", append(ed.Ops, crm.MergeOp(e.ID, gone.ID, kept.ID, rd.Token(gone)))
		ed.Show(e, kept.ID)
		return nil
	})
}

// Distinguish records that two records are not duplicates, so that they are no longer listed as such.
func Distinguish(ctx context.Context, c *app.Call, in Input[api.DistinguishRequest]) (app.Written, error) {
	return c.WriteOne(ctx, func(rd *app.Reader, ed *app.Edit) error {
		if _, err := matched(rd.Schema(), in.Entity); err != nil {
			return err
		}
		of, a, b, err := pair(rd, in.Ref, "from", in.Body.From)
		if err != nil {
			return err
		}
		ed.Intent = of.Name + ".distinguish"
		return ensure(rd, ed, "distinction", dedupe.DistinctionID(a.ID, b.ID), api.Fields{"entity": of.Name, "record": a.ID.String(), "other": b.ID.String()})
	})
}

// ensure fills an edit that makes a record with a derived id exist, whether it is missing or
// deleted. Two nodes can do so at once without a conflict.
func ensure(rd *app.Reader, ed *app.Edit, entity string, id crm.RecordID, fields api.Fields) error {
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
		op.Kind, op.Seen = crm.OpRestore, rd.Token(old)
	} else if op.Cells, err = app.Inputs(e, fields); err != nil {
		return err
	}
	ed.Ops = []crm.Op{op}
	ed.Show(e, id)
	return nil
}
