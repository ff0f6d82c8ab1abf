package access

import (
	"encoding/json"

	"github.com/tradepost-crm/tradepost/crm"
)

// A speaker is an entity whose records speak of another one: which of its fields name that
// record's entity, its id, and a field of it. Who does not see what a record speaks of does not
// see the record. A private one only its owner sees, unless its field shared says otherwise.
type speaker struct {
	entity, record, field, by, ops string
	private, part                  bool
	shared                         string
}

var speakers = map[string]*speaker{
	"attention":        {entity: "entity", record: "record", field: "field", by: "actor", ops: "ops"},
	"merge":            {entity: "of", record: "into"},
	"favourite":        {entity: "entity", record: "record", private: true},
	"saved_view":       {entity: "entity", private: true, shared: "shared"},
	"saved_report":     {entity: "entity", private: true, shared: "shared"},
	"dashboard":        {private: true, shared: "shared"},
	"dashboard_card":   {private: true, part: true},
	"report_schedule":  {private: true},
	"mass_update":      {entity: "entity", private: true},
	"mass_update_part": {private: true},
	"share":            {entity: "entity", record: "record"},
	"distinction":      {entity: "entity", record: "record"},
}

// A note is a record that speaks of others, as it is read.
type note struct {
	Row
	by  string // whose edit it tells of
	ops []crm.OpText
}

// seesSubject reports whether the actor sees all that the record speaks of.
func (s *Sight) seesSubject(r Row) (bool, error) {
	speaks := s.grants[r.Entity].speaks
	if speaks == nil {
		return true, nil
	}
	e := s.view.Schema().EntityByID(r.Entity)
	text := func(name string) string {
		if f := e.Field(name); f != nil {
			return r.Value(f.ID).Str()
		}
		return ""
	}
	if ok, err := s.unreserved(r); !ok || err != nil || speaks.entity == "" {
		return ok, err
	}
	if e.ID == crm.EntityAttention {
		switch r.Value(crm.AttentionKind).Str() {
		case crm.KindNotice: // is for one person alone
			return crm.FoldText(text(speaks.by)) == crm.FoldText(s.actor), nil
		case crm.KindAlert:
			return s.reach(Read, crm.EntityEmergency) == All, nil
		}
	}
	n := note{Row: r, by: text(speaks.by)}
	if json.Unmarshal([]byte(text(speaks.ops)), &n.ops) != nil {
		n.ops = nil // it has none
	}
	if !s.seesField(text(speaks.entity), text(speaks.field)) {
		return false, nil
	}
	if ok, err := s.seesNamed(n, text(speaks.entity), text(speaks.record)); !ok || err != nil {
		return false, err
	}
	for _, op := range n.ops {
		for name := range op.Fields {
			if !s.seesField(op.Entity, name) {
				return false, nil
			}
		}
		if ok, err := s.seesNamed(n, op.Entity, op.Record); !ok || err != nil {
			return false, err
		}
	}
	return true, nil
}

// unreserved reports whether the record is none that somebody else keeps for himself.
func (s *Sight) unreserved(r Row) (bool, error) {
	speaks := s.grants[r.Entity].speaks
	if speaks == nil || !speaks.private {
		return true, nil
	}
	e := s.view.Schema().EntityByID(r.Entity)
	if f := e.Field(speaks.shared); f != nil && r.Value(f.ID).Bool() {
		return true, nil
	}
	if f := e.Field(e.Parent); speaks.part && f != nil {
		whole, err := s.view.Record(s.view.Schema().Entity(f.Target).ID, r.Value(f.ID).Link())
		if whole == nil || err != nil {
			return false, err
		}
		return s.unreserved(rowOf(whole))
	}
	who, err := s.standingOf(r, 0)
	return who == self, err
}

func (s *Sight) seesField(entity, name string) bool {
	e := s.schema.Entity(entity)
	return e != nil && (name == "" || e.Field(name) != nil)
}

// seesNamed reports whether the actor sees a record that a note names. One that is not there,
// because its creation was refused, is what that would have made of it.
func (s *Sight) seesNamed(n note, entity, id string) (bool, error) {
	e := s.view.Schema().Entity(entity)
	record, wrong := crm.ParseRecordID(id)
	if e == nil || wrong != nil {
		return e != nil, nil
	}
	found, err := s.view.Record(e.ID, record)
	if err != nil {
		return false, err
	}
	if found != nil {
		if ok, err := s.May(Read, found); !ok || err != nil {
			return false, err
		}
		return s.unreserved(rowOf(found))
	}
	wanted := &crm.Record{Entity: e.ID, ID: record}
	for _, op := range n.ops {
		if op.Seen = ""; op.Record == id {
			if ops, err := crm.ParseOps(s.view.Schema(), []crm.OpText{op}); err == nil {
				wanted = ops[0].Draft()
			}
		}
	}
	row := Row{Entity: e.ID, ID: record, Territory: n.Territory, Value: func(f crm.FieldID) crm.Value {
		if f == crm.FieldCreatedBy {
			return crm.TextValue(n.by)
		}
		return wanted.Value(f)
	}}
	if f := e.Field(e.Parent); f != nil && !wanted.Value(f.ID).IsNull() {
		parent, err := s.view.Record(s.view.Schema().Entity(f.Target).ID, wanted.Value(f.ID).Link())
		if err != nil {
			return false, err
		}
		if parent != nil {
			row.Territory = parent.Territory
		}
	}
	if ok, err := s.may(Read, row); !ok || err != nil {
		return false, err
	}
	return s.unreserved(row)
}
