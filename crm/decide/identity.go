package decide

import "github.com/tradepost-crm/tradepost/crm"

// isRoot reports whether the records of e are roots. A root's territory field determines the territory of the
// root and of all records under it.
func isRoot(e *crm.Entity) bool {
	return e.Home == crm.HomeRoot && e.Parent == "" && e.Field(territoryField) != nil
}

// checkOpIDs rejects a mutation whose ops use one ID for records of different entities. Results and audit
// entries list the records of an edit by ID.
func checkOpIDs(ops []crm.Op) error {
	entities := map[crm.RecordID]crm.EntityID{}
	for i := range ops {
		op := &ops[i]
		if e, ok := entities[op.Record]; ok && e != op.Entity {
			return reject(crm.CodeInvalid, op.Record.String(), "the edit uses this ID for records of two entities; give each record an ID of its own")
		}
		entities[op.Record] = op.Entity
	}
	return nil
}

// checkNewRoot rejects a new root that has the same ID as a root of another entity, or as a deleted root whose
// tombstone has expired but whose records remain in another site's territory. [crm.Record.Root] stores only an
// ID, so the other root's records would move with the new root.
func checkNewRoot(d *decider, e *crm.Entity, r *crm.Record) error {
	for _, other := range d.Schema().Entities {
		if other.ID == e.ID || !isRoot(other) {
			continue
		}
		if found, err := d.record(other.ID, r.ID); err != nil {
			return err
		} else if found != nil {
			return rejectExisting(e, r.ID)
		}
	}
	if d.env.Rev == crm.Pending || d.env.Writable == nil {
		return nil
	}
	for orphan, err := range d.Under(r.ID) {
		if err != nil {
			return err
		}
		if !d.env.Writable(orphan.Territory) {
			return rejectExisting(e, r.ID)
		}
	}
	return nil
}

func rejectExisting(e *crm.Entity, id crm.RecordID) error {
	return reject(crm.CodeExists, e.Name, "record %s already exists", id)
}

// checkChildIDs rejects a mutation that puts a record under a root with the same ID. The store would mistake the
// record for the root, and would not move it when the root moves.
func checkChildIDs(d *decider) error {
	for _, r := range (&Draft{d}).Changes() {
		if r.Root != r.ID || r.Deleted {
			continue
		}
		if e := d.Schema().EntityByID(r.Entity); e != nil && e.Parent != "" {
			return reject(crm.CodeInvalid, e.Name, "record %s has the same ID as the record that it would belong to; "+
				"replace it with one that has another ID", r.ID)
		}
	}
	return nil
}
