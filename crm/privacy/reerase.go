package privacy

import (
	"strings"
	"time"

	"github.com/tradepost-crm/tradepost/crm"
)

// ErasedPersons returns the contacts and leads that an erasure covers, each as "entity:id". It returns
// none for an erasure made by a retention rule, because the rule will erase them again by itself.
func ErasedPersons(s *crm.Schema, erasure *crm.Record) (persons []string) {
	if strings.HasPrefix(erasure.Value(crm.ErasureReason).Str(), ruleReasonPrefix) {
		return nil
	}
	for _, f := range []crm.FieldID{crm.ErasureRecords, crm.ErasureNameRetained} {
		for _, subjectRef := range erasure.Value(f).Set() {
			if e, _, err := s.ParseSubject(subjectRef); err == nil && isParty(e) {
				persons = append(persons, subjectRef)
			}
		}
	}
	return persons
}

// Reerase returns the edits that erase a person again after a restore from a backup. person is an element
// of the result of [ErasedPersons]. It returns no edits if the restored data already includes the erasure.
func Reerase(v Records, person string, keepRules []Rule, now time.Time, version func(*crm.Record) crm.Version, newID func() crm.RecordID) ([]crm.Request, error) {
	e, id, err := v.Schema().ParseSubject(person)
	if err != nil {
		return nil, err
	}
	rec, err := v.Record(e.ID, id)
	if err != nil || rec == nil || rec.Erased() {
		return nil, err
	}
	erasure := v.Schema().EntityByID(crm.EntityErasure)
	for _, f := range []crm.FieldID{crm.ErasureRecords, crm.ErasureNameRetained} {
		for _, err := range v.Having(erasure, erasure.FieldByID(f), crm.ChoicesValue(person)) {
			return nil, err // the backup was taken after the erasure
		}
	}
	p, err := CollectPersonData(v, rec)
	if err != nil {
		return nil, err
	}
	plan, err := PlanErasure(p, keepRules, now)
	if err != nil {
		return nil, err
	}
	return plan.Requests("cluster", "previously erased, then restored from a backup", now, version, newID)
}
