package access

import (
	"encoding/json"
	"strings"

	"github.com/tradepost-crm/tradepost/crm"
	"github.com/tradepost-crm/tradepost/crm/field"
)

// canReadCollision checks the actor's read access to a review item's related records and remedies. One readable
// related record is enough, so that a shipping clerk sees that a canceled order was shipped even if it was also
// invoiced. For the unreadable records, the item may disclose only what a link to them would, plus the status
// that a remedy sets.
func (s *Scope) canReadCollision(item referencingRow) (bool, error) {
	related := item.Value(crm.ReviewRelated).Set()
	concernsActor := len(related) == 0
	for _, ref := range related {
		e, id, err := s.view.Schema().ParseSubject(ref)
		if err != nil {
			return false, nil
		}
		readable, err := s.canReadRecord(item, e.Name, id.String())
		if err != nil {
			return false, err
		}
		if concernsActor = concernsActor || readable; readable {
			continue
		}
		r, err := s.view.Record(e.ID, id)
		if r == nil || err != nil {
			return false, err
		}
		if title := e.TitleOf(r); title != "" && strings.Contains(item.Value(crm.ReviewMessage).Str(), title) {
			return false, nil
		}
	}
	var remedies []crm.Remedy
	if json.Unmarshal([]byte(item.Value(crm.ReviewRemedies).Str()), &remedies) != nil {
		return concernsActor, nil // the item has no remedies
	}
	for _, remedy := range remedies {
		for _, op := range remedy.Ops {
			if ok, err := s.canReadValues(item, op); !ok || err != nil {
				return false, err
			}
		}
	}
	return concernsActor, nil
}

// canReadValues reports whether the actor can read the values that the op sets, ignoring the status field.
func (s *Scope) canReadValues(item referencingRow, op crm.OpJSON) (bool, error) {
	hasValues := false
	for name, value := range op.Fields {
		if name == field.Status || string(value) == "null" {
			continue
		}
		if hasValues = true; !s.canReadField(op.Entity, name) {
			return false, nil
		}
	}
	if !hasValues {
		return true, nil
	}
	return s.canReadRecord(item, op.Entity, op.Record)
}
