package privacy

import (
	"slices"

	"github.com/tradepost-crm/tradepost/crm"
)

// mentions looks for the person's traces in all records, and in what was replaced in them.
func (p *Person) mentions() error {
	known := map[crm.RecordID]int{}
	for i, item := range p.Items {
		known[item.Record.ID] = i
	}
	for rec, err := range p.view.All {
		if err != nil {
			return err
		}
		e := p.Schema.EntityByID(rec.Entity)
		if e != nil && e.System {
			if err := p.spokenOf(rec); err != nil {
				return err
			}
			for i := len(known); i < len(p.Items); i++ {
				known[p.Items[i].Record.ID] = i
			}
		}
		if e == nil || e.System || rec.Erased() {
			continue
		}
		at, there := known[rec.ID]
		if there && p.Items[at].Part != Paper && p.Items[at].Part != Mention {
			continue
		}
		fields := p.traces.in(e, rec)
		told := len(fields) > 0
		if !told {
			past, err := p.view.Past(rec)
			if err != nil {
				return err
			}
			told = slices.ContainsFunc(past, func(was *crm.Record) bool { return len(p.traces.in(e, was)) > 0 })
		}
		switch {
		case there:
			p.Items[at].Mentions = fields
		case told:
			known[rec.ID] = len(p.Items)
			p.Items = append(p.Items, Item{Entity: e, Record: rec, Part: Mention, Mentions: fields})
		}
	}
	return nil
}

// speakers are the entities that keep what other records had: the fields with the name of the
// record's entity, and its id.
var speakers = map[crm.EntityID][2]crm.FieldID{
	crm.EntityAttention: {crm.AttentionEntity, crm.AttentionRecord},
	crm.EntityMerge:     {crm.MergeEntity, crm.MergeInto},
}

// spokenOf takes in the record of which a note or a merge keeps something that names the person.
func (p *Person) spokenOf(r *crm.Record) error {
	by, ok := speakers[r.Entity]
	if !ok || !slices.ContainsFunc(r.Cells, func(c crm.Cell) bool { return !p.traces.without(c.Value).Equal(c.Value) }) {
		return nil
	}
	e, id, err := p.Schema.ParseSubject(r.Value(by[0]).Str() + ":" + r.Value(by[1]).Str())
	if err != nil || e.System || p.has(id) {
		return nil
	}
	rec, err := p.view.Record(e.ID, id)
	if rec != nil && err == nil {
		p.add(rec, Mention)
	}
	return err
}
