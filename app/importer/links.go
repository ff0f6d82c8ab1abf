package importer

import (
	"cmp"
	"context"
	"fmt"
	"maps"
	"slices"

	"github.com/tradepost-crm/tradepost/client/api"
	"github.com/tradepost-crm/tradepost/crm"
	"github.com/tradepost-crm/tradepost/crm/query"
	"github.com/tradepost-crm/tradepost/store"
)

// A linkKey is what a link is looked up by.
type linkKey struct {
	by     *crm.Field
	folded string
}

func (l linkText) key() linkKey { return linkKey{l.by, crm.FoldText(l.value.String())} }

// A made record is one that a run makes because rows link to it and nobody has it.
type made struct {
	linkText
	d     *draft
	id    crm.RecordID
	round int       // 1: it links to nothing that is made; else one more than what it links to
	err   error     // why it could not be made; errUnmade until it is
	seqs  []crm.Seq // the Mutation that creates it, if that is unconfirmed
}

var errUnmade = &crm.Error{Code: crm.CodeInternal, Message: "a record was to be made and was not"}

// follow looks up what the items link to, and drafts what is missing and may be made;
// then the same for what those link to, until nothing is unknown.
func (r *runner) follow(rd *store.Reader, items []*item) error {
	drafts := make([]*draft, 0, len(items))
	for _, it := range items {
		drafts = append(drafts, it.d)
	}
	for len(drafts) > 0 {
		ask := map[*crm.Field][]linkText{}
		seen := map[linkKey]bool{}
		for _, d := range drafts {
			for _, l := range d.links {
				if k := l.key(); len(r.links[k]) == 0 && r.making[k] == nil && !seen[k] {
					seen[k] = true
					ask[l.by] = append(ask[l.by], l)
				}
			}
		}
		for by, list := range ask {
			if err := r.lookUp(rd, by, list); err != nil {
				return err
			}
		}
		drafts = r.draftMissing(drafts)
	}
	return nil
}

func (r *runner) lookUp(rd *store.Reader, by *crm.Field, list []linkText) error {
	values := make([]crm.Value, len(list))
	for i, l := range list {
		values[i] = l.value
	}
	return find(rd, list[0].m.entity, by, values, func(rec *crm.Record) {
		k := linkKey{by, crm.FoldText(rec.Value(by.ID).String())}
		if !slices.Contains(r.links[k], rec.ID) {
			r.links[k] = append(r.links[k], rec.ID)
		}
		if r.begun[rec.ID] { // by this import, before it was interrupted
			delete(r.begun, rec.ID)
			r.countLink(Edit{Entity: rec.Entity, Record: rec.ID}, newCurrent(rd, rec).pendingSeqs())
		}
	})
}

// countLink counts a record that was created for a link, by Mutations that may be unconfirmed.
func (r *runner) countLink(e Edit, seqs []crm.Seq) {
	if r.Retry.hasLogged(e) {
		return
	}
	r.fates.Linked++
	if seqs != nil {
		r.tentative(Tentative{Entity: e.Entity, Record: e.Record, Counts: api.Counts{Linked: 1}, Seqs: seqs})
	}
}

// draftMissing drafts the records that links of the drafts name, that nobody has, and
// that may be made. Of the rows that name one, the first that tells enough makes it.
func (r *runner) draftMissing(drafts []*draft) (out []*draft) {
	for _, d := range drafts {
		for i, l := range d.links {
			k := l.key()
			if len(r.links[k]) > 0 || r.making[k] != nil || !l.makes {
				continue
			}
			to, bad := l.m.contents(d.row, r.form)
			if bad == nil {
				if f := l.m.missing(to, to.links...); f != nil && len(l.m.targets) == 1 {
					continue // nobody has it, and a name alone does not make it
				} else if f != nil {
					bad = &rowError{d.row.line, crm.CodeRequired, l.m.path + f.Name, l.m.path + f.Name + ": a new " + l.m.entity.Name + " needs it", nil}
				}
			}
			if d.links[i].unmade = bad; bad != nil {
				continue
			}
			r.making[k] = &made{linkText: l, d: to, id: r.madeID(l), err: errUnmade}
			out = append(out, to)
		}
	}
	return out
}

// madeID returns the id of a record that a link makes. It follows from what it is named
// by, so that it is made once, and found again under another name; and from the site,
// because another one may have a company of that name that is not held here.
func (r *runner) madeID(l linkText) crm.RecordID {
	return crm.ImportedID("link", r.site, l.m.entity.Name, l.by.Name, crm.FoldText(l.value.String()))
}

// make creates the records that links miss, those first that others link to.
func (r *runner) make(ctx context.Context) error {
	all := slices.Collect(maps.Values(r.making))
	for _, m := range all {
		r.rank(m)
	}
	slices.SortFunc(all, func(a, b *made) int {
		return cmp.Or(a.round-b.round, cmp.Compare(a.m.entity.ID, b.m.entity.ID), a.d.row.line-b.d.row.line)
	})
	for len(all) > 0 {
		n := 0
		for n < len(all) && all[n].round == all[0].round {
			n++
		}
		var steps []*step
		for _, m := range all[:n] {
			st, err := r.creation(m)
			if m.err = err; err == nil {
				m.err = errUnmade
				steps = append(steps, st)
			}
		}
		if err := r.commit(ctx, steps); err != nil {
			return err
		}
		for _, m := range all[:n] {
			if m.err == nil {
				r.countLink(Edit{Entity: m.m.entity.ID, Record: m.id}, m.seqs)
			} else if crm.CodeOf(m.err) == crm.CodeExists { // it was renamed since, or deleted
				m.err = r.still(ctx, m)
			}
			if m.err == nil {
				r.links[m.key()] = []crm.RecordID{m.id}
			}
		}
		all = all[n:]
	}
	return nil
}

// rank finds the round in which a record is made.
func (r *runner) rank(m *made) int {
	if m.round > 0 {
		return m.round
	}
	m.round = 1 // also ends a circle, as of companies that own each other
	for _, l := range m.d.links {
		if to := r.making[l.key()]; to != nil {
			m.round = max(m.round, r.rank(to)+1)
		}
	}
	return m.round
}

func (r *runner) creation(m *made) (*step, error) {
	if bad := r.link(m.d, nil); bad != nil {
		return nil, &crm.Error{Code: bad.code, Message: bad.text}
	}
	changes, err := m.d.changes(nil)
	if err != nil {
		return nil, err
	}
	return &step{made: m, edit: Edit{Entity: m.m.entity.ID, Record: m.id}, cells: inputs(changes)}, nil
}

func inputs(changes []change) []crm.Input {
	out := make([]crm.Input, len(changes))
	for i, c := range changes {
		out[i] = crm.Input{Field: c.field, Value: c.is}
	}
	return out
}

// still returns nil if the record is there under another name.
func (r *runner) still(ctx context.Context, m *made) error {
	_, err := r.Node.Read(ctx, crm.Demand{Level: crm.Local}, func(rd *store.Reader) error {
		rec, err := rd.Record(m.m.entity.ID, m.id)
		if err == nil && rec != nil && rec.Deleted {
			err = gone(m.m.entity, rec)
		}
		return err
	})
	return err
}

// link fills in the draft's links, and returns what is wrong if one that must be was
// not found.
func (r *runner) link(d *draft, have *current) *rowError {
	for _, l := range d.links {
		to, err := r.linked(l, have.value(l.field))
		if err == nil {
			d.values[l.field] = to
			continue
		}
		bad := l.unmade
		if bad == nil {
			bad = r.m.rowError(d.row, l.column, err)
		}
		if !r.m.leaveOut(d, l.optional, bad) {
			return bad
		}
	}
	return nil
}

// linked returns the record that a link names. Where several have the name, the one
// that was linked to already is meant.
func (r *runner) linked(l linkText, was crm.Value) (crm.Value, error) {
	k := l.key()
	ids := r.links[k]
	switch {
	case slices.Contains(ids, was.Link()):
		return was, nil
	case len(ids) == 1:
		return crm.LinkValue(ids[0]), nil
	case len(ids) == 0 && r.making[k] != nil:
		return was, r.making[k].err
	case len(ids) == 0:
		return was, &crm.Error{Code: crm.CodeNotFound, Message: r.noLink(l)}
	}
	return was, &crm.Error{
		Code:    crm.CodeInvalid,
		Message: fmt.Sprintf("more than one %s has the %s %q; look them up by a field that tells them apart, or name the one by its id", l.m.entity.Name, l.by.Name, l.value),
	}
}

// noLink says that nobody has what a link names, and what to do.
func (r *runner) noLink(l linkText) string {
	s := fmt.Sprintf("this node holds no %s whose %s is %q", l.m.entity.Name, l.by.Name, l.value)
	title, link := l.m.entity.Title, l.m.path[:len(l.m.path)-1]
	if l.column < 0 { // of a record that a person enters
		if len(title) == 1 && title[0] != l.by.Name {
			s += fmt.Sprintf("; to name it by its %s write %s.%s=%s", title[0], link, title[0], query.Literal(l.value))
		}
		return s
	}
	s += "; import those first"
	switch {
	case !l.makes && l.m.missing(&draft{values: map[*crm.Field]crm.Value{l.by: l.value}}) == nil:
		return s + ", or have them made with --create-links " + link
	case len(title) == 1 && title[0] != l.by.Name && l.column < len(r.m.header):
		return s + fmt.Sprintf(`, or look them up by what the file has of them, such as --map "%s=%s.%s"`, r.m.header[l.column], link, title[0])
	}
	return s
}
