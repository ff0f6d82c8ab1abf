package records

import (
	"maps"
	"slices"
	"strings"

	"github.com/tradepost-crm/tradepost/app"
	"github.com/tradepost-crm/tradepost/client/api"
	"github.com/tradepost-crm/tradepost/crm"
	"github.com/tradepost-crm/tradepost/crm/field"
)

// opToCorrect returns the index of the op that takes a reviewer's values for the record. If no op can, it appends a patch.
// The index is -1 if the edit does not change the record, or removes it.
func opToCorrect(ops []crm.OpJSON, record string, fields api.Fields) ([]crm.OpJSON, int) {
	if i := indexOfSave(ops, record); i >= 0 {
		return ops, i
	}
	entity := ""
	for i, op := range ops {
		switch {
		case op.Record != record:
		case op.Op == "delete" || op.Op == "merge":
			return ops, -1
		case slices.Equal(slices.Sorted(maps.Keys(op.Fields)), slices.Sorted(maps.Keys(fields))):
			return ops, i
		default:
			entity = op.Entity
		}
	}
	if entity == "" {
		return ops, -1
	}
	return append(ops, crm.OpJSON{Op: "patch", Entity: entity, Record: record}), len(ops)
}

// A linkCorrection replaces the links to a missing record. The zero value replaces nothing.
type linkCorrection struct {
	field   string // in which the reviewer entered the value
	missing string // the record's ID, as JSON
	value   any
}

// findLinkCorrection returns the one of fields that replaces the record whose ID is in reason, the message of a rejection.
// The link may be in any op, such as that of a line.
func findLinkCorrection(ops []crm.OpJSON, reason string, fields api.Fields) linkCorrection {
	for _, op := range ops {
		for _, name := range slices.Sorted(maps.Keys(fields)) {
			raw := string(op.Fields[name])
			if id, err := crm.ParseRecordID(strings.Trim(raw, `"`)); err == nil && strings.Contains(reason, id.String()) {
				return linkCorrection{field: name, missing: raw, value: fields[name]}
			}
		}
	}
	return linkCorrection{}
}

// addTo adds a correction for each link of the ops to the missing record.
func (l linkCorrection) addTo(all corrections, ops []crm.OpJSON) {
	for _, op := range ops {
		for name, raw := range op.Fields {
			if l.missing != "" && string(raw) == l.missing {
				fields := api.Fields{name: l.value}
				maps.Copy(fields, all[op.Record])
				all[op.Record] = fields
			}
		}
	}
}

// missingRecordOf returns the record for whose absence the edit in an open entry was rejected. The entity is nil if there
// is none, or if the entry is part of a dispute.
func missingRecordOf(schema *crm.Schema, entry *crm.Record) (*crm.Entity, crm.RecordID) {
	name, id, _ := strings.Cut(entry.Value(crm.ReviewMessage).Str(), ": no record ")
	e, record, err := schema.ParseSubject(name + ":" + id)
	isMissing := entry.Value(crm.ReviewCode).Str() == string(crm.CodeNotFound)
	if err != nil || !isMissing || !isOpen(entry) || isRetry(entry) || crm.DisputeKindOf(entry) != "" {
		return nil, crm.RecordID{}
	}
	return e, record
}

// linkingTo returns the entries whose edits were rejected for a link to the missing record.
func (q *reviewQueue) linkingTo(missing crm.RecordID) ([]*crm.Record, error) {
	if q.byMissing != nil {
		return q.byMissing[missing], nil
	}
	q.byMissing = map[crm.RecordID][]*crm.Record{}
	err := scanEntries(q.Reader, `status == "open" && code == "not_found"`, field.CreatedAt, func(entry *crm.Record) bool {
		e, id := missingRecordOf(q.Schema(), entry)
		ids := map[string]bool{id.String(): true}
		links := func(op crm.OpJSON) bool { return !ids[op.Record] && namesAny([]crm.OpJSON{op}, ids) }
		if e != nil && slices.ContainsFunc(parseReviewOps(entry.Value(crm.ReviewOps).Str()), links) {
			q.byMissing[id] = append(q.byMissing[id], entry)
		}
		return true
	})
	return q.byMissing[missing], err
}

// blockedBy returns the entries that a replacement of the missing record lets the caller apply, with their dependents,
// oldest first.
func (q *reviewQueue) blockedBy(missing crm.RecordID) (out []*crm.Record, _ error) {
	entries, err := q.linkingTo(missing)
	if err != nil {
		return nil, err
	}
	for _, entry := range entries {
		if !appliesUnread(q.Reader, entry) {
			continue
		}
		dependents, err := dependentsOf(q.Reader, entry)
		if err != nil {
			return nil, err
		}
		out = append(append(out, entry), dependents...)
	}
	return sortedEntries(out), nil
}

// sortedEntries sorts entries, oldest first, and removes repeated ones.
func sortedEntries(entries []*crm.Record) []*crm.Record {
	slices.SortFunc(entries, crm.CompareEntries)
	return slices.CompactFunc(entries, func(a, b *crm.Record) bool { return a.ID == b.ID })
}

// describeMissing adds to an item what is known about the missing record that its edit links to.
func (q *reviewQueue) describeMissing(entry *crm.Record, item *api.ReviewItem) error {
	e, missing := missingRecordOf(q.Schema(), entry)
	if e == nil {
		return nil
	}
	blocked, err := q.blockedBy(missing)
	if err != nil {
		return err
	}
	if slices.ContainsFunc(blocked, func(other *crm.Record) bool { return other.ID == entry.ID }) {
		item.AlsoBlocked = len(blocked) - 1 - item.Dependents
	}
	invoices := q.Schema().Entity("invoice")
	if e.Name != "account" || invoices == nil {
		return nil
	}
	v, err := newHeldView(q.Reader, q.byMissing[missing])
	if err != nil {
		return err
	}
	for _, id := range v.byEntity[invoices.ID] {
		invoice, err := v.row(invoices, id)
		if err == nil && invoice.Link(field.Account) == missing {
			item.MissingName, err = v.accountName(invoice)
		}
		if item.MissingName != "" || err != nil {
			return err
		}
	}
	return nil
}

// planReplacement adds the other edits that need a missing record, if the reviewer has chosen a replacement for it.
func (r *reapplication) planReplacement(rd *app.Reader, named *crm.Record) error {
	e, missing := missingRecordOf(rd.Schema(), named)
	link := findLinkCorrection(parseReviewOps(named.Value(crm.ReviewOps).Str()), named.Value(crm.ReviewMessage).Str(), r.fields)
	var id crm.RecordID
	for _, raw := range (api.Fields{link.field: link.value}).JSON() {
		id, _ = crm.ParseRecordID(strings.Trim(string(raw), `"`)) // no record has the zero ID
	}
	if e == nil || id.IsZero() {
		return nil
	}
	if replacement, err := rd.Record(e.ID, id); replacement == nil || replacement.Deleted {
		return err
	}
	others, err := (&reviewQueue{Reader: rd}).blockedBy(missing)
	all := sortedEntries(append(others, r.items...))
	r.link, r.items, r.hasOthers = link, all, len(all) > len(r.items)
	return err
}
