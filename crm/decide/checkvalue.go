package decide

import "github.com/tradepost-crm/tradepost/crm"

// checkField checks a field's required, unique and link constraints after all ops.
func (d *decider) checkField(t touchedField) error {
	r := d.working[t.record]
	if r == nil || r.Deleted {
		return nil
	}
	v := r.Value(t.field.ID)
	if v.IsNull() {
		if t.field.Required && !d.mayStayEmpty(r.Entity, t.field) {
			return d.checkMissingValue(t.field)
		}
		if d.identifiesPerson(r, t.field) {
			if err := d.Schema().EntityByID(r.Entity).CheckPerson(r.Value); err != nil {
				return &rejection{reason: *err}
			}
		}
		return nil
	}
	if t.field.Unique {
		if err := d.checkUnique(r, t.field, v); err != nil {
			return err
		}
	}
	if t.field.Kind == crm.Link && d.env.Rev != crm.Pending && t.liveTarget != v.Link() {
		return d.checkLink(r, t.field, v.Link())
	}
	return nil
}

// checkMissingValue rejects the edit for an empty required field, unless it is a custom field and the edit records an
// email, a call or a form submission. A customer's message must not be refused for a value that nobody asked them for.
func (d *decider) checkMissingValue(f *crm.Field) error {
	if f.ID >= crm.FirstCustomField {
		if _, isInbound, err := d.env.Business.InboundSite(&Draft{d}); isInbound || err != nil {
			return err
		}
	}
	return reject(crm.CodeRequired, f.Name, "the field must not be empty")
}

func (d *decider) checkUnique(r *crm.Record, f *crm.Field, v crm.Value) error {
	id, ok, err := d.Lookup(d.Schema().EntityByID(r.Entity), f, v)
	if err != nil {
		return err
	}
	if ok && id != r.ID && d.working[crm.RecordRef{Entity: r.Entity, ID: id}] == nil {
		return d.rejectDuplicateKey(r.Entity, f, v, id)
	}
	for _, id := range d.recordsByUniqueKey(r.Entity, f)[f.EqualityKey(v)] {
		if id != r.ID {
			return d.rejectDuplicateKey(r.Entity, f, v, id)
		}
	}
	return nil
}

// rejectDuplicateKey returns the error for a duplicate unique value. It identifies the other record only if the author
// can read it and the author's site holds it.
func (d *decider) rejectDuplicateKey(entityID crm.EntityID, f *crm.Field, v crm.Value, holderID crm.RecordID) error {
	e := d.Schema().EntityByID(entityID)
	if f.Series != "" && !d.env.AtMaster && d.env.Rev != crm.Pending { // a branch may reuse numbers after a rollback
		return reject(crm.CodeDuplicateKey, f.Name,
			"%q was already issued for another %s; if this one is a different document, "+
				"apply it with an empty number to get a new one, and replace any copy that was sent",
			crm.Clip(v.String()), e.Name)
	}
	r, err := d.record(entityID, holderID)
	if err != nil {
		return err
	}
	if visible, err := d.env.Business.MayDisclose(&Draft{d}, r); err != nil {
		return err
	} else if !visible || d.checkWritable(e, r.Territory) != nil {
		return reject(crm.CodeDuplicateKey, f.Name,
			"%q is already used by another %s record that you do not have access to; ask an administrator",
			crm.Clip(v.String()), e.Name)
	}
	return reject(crm.CodeDuplicateKey, f.Name, "%q is taken by %s %s", crm.Clip(v.String()), e.Name, holderID)
}

// An entityField identifies one field of one entity.
type entityField struct {
	entity crm.EntityID
	field  crm.FieldID
}

// recordsByUniqueKey groups the live records that the mutation wrote by the equality key of a unique field,
// in order of first write. Call it only after all ops are applied.
func (d *decider) recordsByUniqueKey(e crm.EntityID, f *crm.Field) map[string][]crm.RecordID {
	c := entityField{e, f.ID}
	if out, ok := d.uniqueKeyCache[c]; ok {
		return out
	}
	out := map[string][]crm.RecordID{}
	for _, r := range d.written {
		if r.Entity == e && !r.Deleted && !r.Value(f.ID).IsNull() {
			key := f.EqualityKey(r.Value(f.ID))
			out[key] = append(out[key], r.ID)
		}
	}
	if d.uniqueKeyCache == nil {
		d.uniqueKeyCache = map[entityField]map[string][]crm.RecordID{}
	}
	d.uniqueKeyCache[c] = out
	return out
}

// checkLink checks that a link's target exists. A link to a merged record is redirected to the survivor.
func (d *decider) checkLink(r *crm.Record, f *crm.Field, id crm.RecordID) error {
	target := d.Schema().Entity(f.Target)
	if target == nil {
		return nil
	}
	found, err := d.record(target.ID, id)
	if err != nil || found != nil && !found.Deleted {
		return err
	}
	survivor, err := d.merges.redirectLink(r, f)
	if err != nil || survivor != nil || found != nil {
		return err
	}
	return d.rejectMissing(target, id)
}
