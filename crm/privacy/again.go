package privacy

import (
	"strings"
	"time"

	"github.com/tradepost-crm/tradepost/crm"
)

// PersonsOf returns the contacts and leads that an erasure names, "entity:id" each: none if a
// retention rule has made it, which does so again by itself.
func PersonsOf(s *crm.Schema, erasure *crm.Record) (persons []string) {
	if strings.HasPrefix(erasure.Value(crm.ErasureReason).Str(), byRule) {
		return nil
	}
	for _, f := range []crm.FieldID{crm.ErasureRecords, crm.ErasureNamed} {
		for _, text := range erasure.Value(f).Set() {
			if e, _, err := s.ParseSubject(text); err == nil && isSomebody(e) {
				persons = append(persons, text)
			}
		}
	}
	return persons
}

// Again returns the edits that erase a person whom [PersonsOf] has named, if the records are from
// before: else none.
func Again(v Records, person string, holds []Rule, now time.Time, token func(*crm.Record) crm.Token, newID func() crm.RecordID) ([]crm.Request, error) {
	e, id, err := v.Schema().ParseSubject(person)
	if err != nil {
		return nil, err
	}
	rec, err := v.Record(e.ID, id)
	if err != nil || rec == nil || rec.Erased() {
		return nil, err
	}
	erasure := v.Schema().EntityByID(crm.EntityErasure)
	for _, f := range []crm.FieldID{crm.ErasureRecords, crm.ErasureNamed} {
		for _, err := range v.Having(erasure, erasure.FieldByID(f), crm.ChoicesValue(person)) {
			return nil, err // the backup is from after the erasure
		}
	}
	p, err := About(v, rec)
	if err != nil {
		return nil, err
	}
	plan, err := PlanOf(p, holds, now)
	if err != nil {
		return nil, err
	}
	return plan.Requests("cluster", "erased before, and brought back by a backup", now, token, newID)
}
