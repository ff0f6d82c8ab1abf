package access

import (
	"fmt"

	"github.com/tradepost-crm/tradepost/crm"
)

// DependsOnSubject reports whether access to the records of e depends on the records that they describe, or on whose
// private records they are. Examples are files, favorites and dashboards.
func DependsOnSubject(e *crm.Entity) bool {
	return e.Name == attachmentEntity || referenceSpecs[e.Name] != nil
}

// ReadRule identifies the rule by which a service account reads the records of an entity. It is "" if the rule allows
// all records. While it stays the same, access to a record changes only with the record or one of its ancestors,
// unless the entity [DependsOnSubject]. s may be nil.
func (s *Scope) ReadRule(e crm.EntityID) (string, error) {
	if s == nil || s.level(Read, e) == All {
		return "", nil
	}
	territories, err := s.heldTerritories()
	if err != nil {
		return "", err
	}
	headOffice, err := s.isAtHeadOffice()
	return fmt.Sprint(s.level(Read, e), territories, headOffice, s.actor), err
}
