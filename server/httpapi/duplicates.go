package httpapi

import (
	"cmp"
	"context"
	"iter"
	"net/http"
	"slices"
	"strings"

	"github.com/tradepost-crm/tradepost/app"
	"github.com/tradepost-crm/tradepost/client/api"
	"github.com/tradepost-crm/tradepost/crm"
	"github.com/tradepost-crm/tradepost/crm/dedupe"
	"github.com/tradepost-crm/tradepost/crm/query"
	"github.com/tradepost-crm/tradepost/store"
)

// listDuplicates answers GET /api/v1/duplicates?entity=&limit=. It compares all records
// of the entity that this node holds.
func (s *Server) listDuplicates(w http.ResponseWriter, r *http.Request, caller Caller) error {
	q, err := readParams(r, "entity", "limit")
	if err != nil {
		return err
	}
	limit, err := q.limit("limit", query.MaxLimit)
	if err != nil {
		return err
	}
	limit = cmp.Or(limit, query.DefaultLimit)
	unhurried(w)
	return s.answer(w, r, caller.Actor, "duplicates", func(rd *store.Reader, p *page) (int, error) {
		e, err := matched(rd.Schema(), q.text("entity"))
		if err != nil {
			return 0, err
		}
		n, err := rd.Count(e.ID)
		if err != nil {
			return 0, err
		}
		best, count, err := likeliest(dedupe.Scan(dedupe.Source{Entity: e, Count: n, Scan: until(r.Context(), rd.Scan(e)), Record: rd.Record, Distinction: rd.Schema().Entity("distinction")}), limit)
		if err != nil {
			return n, err
		}
		out := api.Duplicates{Items: []api.Duplicate{}, Count: count}
		for _, d := range best {
			out.Items = append(out.Items, duplicateOf(rd, e, d.Likeness, d.A, d.B))
		}
		return n, p.marshal(out)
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

func duplicateOf(rd *store.Reader, e *crm.Entity, l dedupe.Likeness, records ...*crm.Record) api.Duplicate {
	d := api.Duplicate{Score: l.Score, Sure: l.Sure, Reasons: l.Reasons}
	for _, r := range records {
		d.Records = append(d.Records, api.Hit{ID: r.ID.String(), Entity: e.Name, Title: e.TitleOf(r), Token: rd.Token(r).String()})
	}
	return d
}

// findDuplicates answers POST /api/v1/{entity}/duplicates: the body is that of a creation,
// and nothing is created.
func (s *Server) findDuplicates(w http.ResponseWriter, r *http.Request, caller Caller) error {
	in, err := readObject(w, r)
	if err != nil {
		return err
	}
	return s.answer(w, r, caller.Actor, "duplicates", func(rd *store.Reader, p *page) (int, error) {
		e, err := app.EntityOf(rd.Schema(), r.PathValue("entity"))
		if err != nil {
			return 0, err
		}
		op, err := s.createOp(e, in)
		if err != nil {
			return 0, err
		}
		found, err := alike(rd, e, op.Draft())
		if err != nil {
			return 0, err
		}
		out := api.Duplicates{Items: []api.Duplicate{}, Count: len(found)}
		for _, f := range found {
			out.Items = append(out.Items, duplicateOf(rd, e, f.Likeness, f.Record))
		}
		return len(found), p.marshal(out)
	})
}

// merge answers POST /api/v1/{entity}/{id}/merge {"into":…,"take":[…]}: the record is
// merged into the other, which takes the values of the named fields from it. Restoring the
// record undoes it.
func (s *Server) merge(w http.ResponseWriter, r *http.Request, caller Caller) error {
	id, err := pathID(r)
	if err != nil {
		return err
	}
	var text string
	var take []string
	if err := readShape(w, r, shape{"into": &text, "take": &take}); err != nil {
		return err
	}
	into, err := crm.ParseRecordID(text)
	if err != nil {
		return app.Invalid("into", "%s", err.Error())
	}
	return s.write(w, r, caller, func(rd *store.Reader, ed *edit) error {
		e, gone, err := app.LiveRecord(rd, r.PathValue("entity"), id)
		if err != nil {
			return err
		}
		_, kept, err := app.LiveRecord(rd, e.Name, into)
		if err != nil {
			return err
		}
		if kept.ID == gone.ID {
			return app.Invalid("into", "the two are one record already")
		}
		choice := crm.Op{Kind: crm.OpPatch, Entity: e.ID, Record: kept.ID, Seen: rd.Token(kept)}
		for _, name := range take {
			f, err := writableField(e, name)
			if err != nil {
				return app.InParam("take", err)
			}
			choice.Cells = append(choice.Cells, crm.Input{Field: f.ID, Value: gone.Value(f.ID)})
		}
		if len(take) > 0 {
			ed.Ops = append(ed.Ops, choice)
		}
		ed.Ops = append(ed.Ops, crm.MergeOp(e.ID, gone.ID, kept.ID, rd.Token(gone)))
		ed.Intent, ed.shown, ed.one = e.Name+".merge", []subject{{e, kept.ID}}, true
		return nil
	})
}

// distinguish answers POST /api/v1/{entity}/{id}/distinguish {"from":…}: the two records are
// not the same, and are not listed as duplicates any more.
func (s *Server) distinguish(w http.ResponseWriter, r *http.Request, caller Caller) error {
	id, err := pathID(r)
	if err != nil {
		return err
	}
	var text string
	if err := readShape(w, r, shape{"from": &text}); err != nil {
		return err
	}
	from, err := crm.ParseRecordID(text)
	if err != nil {
		return app.Invalid("from", "%s", err.Error())
	}
	return s.write(w, r, caller, func(rd *store.Reader, ed *edit) error {
		of, err := matched(rd.Schema(), r.PathValue("entity"))
		if err != nil {
			return err
		}
		_, a, err := app.LiveRecord(rd, of.Name, id)
		if err != nil {
			return err
		}
		_, b, err := app.LiveRecord(rd, of.Name, from)
		if err != nil {
			return err
		}
		if a.ID == b.ID {
			return app.Invalid("from", "the two are one record")
		}
		e, err := app.EntityOf(rd.Schema(), "distinction")
		if err != nil {
			return err
		}
		op := crm.Op{Kind: crm.OpFill, Entity: e.ID, Record: dedupe.DistinctionID(a.ID, b.ID)}
		old, err := rd.Record(e.ID, op.Record)
		if err != nil {
			return err
		}
		if old != nil && old.Deleted {
			op.Kind, op.Seen = crm.OpRestore, rd.Token(old)
		} else {
			for _, c := range [][2]string{{"entity", of.Name}, {"record", a.ID.String()}, {"other", b.ID.String()}} {
				op.Cells = append(op.Cells, crm.Input{Field: e.Field(c[0]).ID, Value: crm.TextValue(c[1])})
			}
		}
		ed.Intent, ed.Ops, ed.shown, ed.one = of.Name+".distinguish", []crm.Op{op}, []subject{{e, op.Record}}, true
		return nil
	})
}
