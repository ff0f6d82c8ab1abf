package crm

import (
	"iter"
)

// A View is the state that a mutation is evaluated against: a master's decided records inside the deciding
// transaction, or a replica's base with its overlay. Its errors are storage failures, never faults of the
// mutation.
type View interface {
	Schema() *Schema
	// Record returns the live record or its tombstone, or nil if neither exists.
	Record(EntityID, RecordID) (*Record, error)
	// Lookup returns the live record whose unique field has the value, compared by [Field.EqualityKey].
	Lookup(*Entity, *Field, Value) (RecordID, bool, error)
	// Children yields the live records of c.Entity whose c.Field links to parent.
	Children(c Child, parent RecordID) iter.Seq2[*Record, error]
	// Deleted yields the tombstones of c.Entity whose c.Field links to parent.
	Deleted(c Child, parent RecordID) iter.Seq2[*Record, error]
	// Having yields the live records whose indexed field has the value, compared by [Field.EqualityKey] if
	// the field is an identifier, and by index key otherwise.
	Having(*Entity, *Field, Value) iter.Seq2[*Record, error]
	// Latest groups the live records by all fields of the index but the last, and yields from each group the record
	// with the greatest last field that does not exceed limit. It may yield other live records of the entity too.
	Latest(e *Entity, x Index, limit Value) iter.Seq2[*Record, error]
	// Under yields every live record whose Root is root, root itself excluded.
	Under(root RecordID) iter.Seq2[*Record, error]
	// Refused returns the id of the review item for the rejected mutation that would have created the record,
	// and whether there is one.
	Refused(RecordRef) (RecordID, bool, error)
	// TerritoryByCode returns the number of the territory with that code.
	TerritoryByCode(code string) (TerritoryID, bool, error)
	// NextNumber returns the number that the next territory or node gets.
	NextNumber(EntityID) (int64, error)
}

// CodeOfTerritory returns the code of a territory, or "" if v does not have it. It reverses [View.TerritoryByCode].
func CodeOfTerritory(v View, t TerritoryID) (string, error) {
	switch t {
	case Shared:
		return string(HomeShared), nil
	case HeadOffice:
		return string(HomeHeadOffice), nil
	}
	e := v.Schema().EntityByID(EntityTerritory)
	for r, err := range v.Having(e, e.FieldByID(TerritoryNumber), IntegerValue(int64(t))) {
		if err != nil {
			return "", err
		}
		return r.Value(TerritoryCode).Str(), nil
	}
	return "", nil
}
