package lostdata

import (
	"slices"
	"time"

	"github.com/tradepost-crm/tradepost/crm"
)

// Retention is how long a branch keeps a copy that nobody recovers.
const Retention = 30 * 24 * time.Hour

// Retain returns the copies that a branch must keep. v holds its committed records, in the given timeline, and
// holds reports whether its site has a territory. It drops the copies that have expired, that add nothing to the
// current record, that contain erased data, and whose record or account is no longer in the site's territories.
// Copies from the timeline of v are all kept, because the switch that saved them is not complete.
func Retain(v crm.View, timeline uint64, holds func(crm.TerritoryID) bool, copies []Copy, now time.Time) ([]Copy, error) {
	all, roots := make([]*saved, len(copies)), map[crm.RecordID]bool{{}: true}
	for i, c := range copies {
		s, err := load(v, c)
		if err != nil {
			return nil, err
		}
		if all[i] = s; s.Root == s.ID && s.isHeld(holds) {
			roots[s.ID] = true
		}
	}
	erased, err := findErased(v, all, nil)
	if err != nil {
		return nil, err
	}
	var out []Copy
	for i, s := range all {
		keep := now.Sub(s.SavedAt) < Retention && s.isHeld(holds) && s.differs() && (!erased[s] || s.Erased())
		if keep && !roots[s.Root] {
			if keep, err = hasRoot(v, s.Root); err != nil {
				return nil, err
			}
		}
		if keep || s.Timeline == timeline {
			out = append(out, copies[i])
		}
	}
	return out, nil
}

// isHeld reports whether the record belongs to a branch. One that is older than the backup and missing at the
// branch is in another territory.
func (s *saved) isHeld(holds func(crm.TerritoryID) bool) bool {
	return s.current != nil || holds(s.Territory) && (s.created().Rev > s.Fork || s.Erased())
}

// differs reports whether the copy has anything that the current record lacks.
func (s *saved) differs() bool {
	switch {
	case s.current == nil:
		return true
	case s.Erased():
		return !s.current.Erased()
	}
	return s.Deleted != s.current.Deleted || len(s.unknown) > 0 || len(s.newerCells()) > 0
}

func hasRoot(v crm.View, id crm.RecordID) (bool, error) {
	for _, e := range v.Schema().Entities {
		if e.Home != crm.HomeRoot || e.Parent != "" {
			continue
		}
		if rec, err := v.Record(e.ID, id); rec != nil || err != nil {
			return err == nil, err
		}
	}
	return false, nil
}

// findErased returns the copies that contain erased data. These are the copies of erased records and, directly or
// not, of records that refer to them. As in an erasure, records with amounts are exempt from the second rule. A
// record counts as erased if v, a copy or the list of persons, as "entity:id", says so.
func findErased(v crm.View, copies []*saved, persons []string) (map[*saved]bool, error) {
	schema, erased := v.Schema(), map[crm.RecordRef]bool{}
	for _, person := range persons {
		if e, id, err := schema.ParseSubject(person); err == nil {
			erased[e.Ref(id)] = true
		}
	}
	known := slices.DeleteFunc(slices.Clone(copies), func(s *saved) bool { return s.e == nil })
	sources := map[*saved][]crm.RecordRef{}
	for _, s := range known {
		erased[s.Ref()] = erased[s.Ref()] || s.Erased() && s.e.Home == crm.HomeRoot
		sources[s] = []crm.RecordRef{s.Ref()}
		if !slices.ContainsFunc(s.e.Fields, func(f *crm.Field) bool { return f.Money }) {
			sources[s] = append(sources[s], references(schema, s.Record)...)
		}
		for _, ref := range sources[s] {
			is, err := isErased(v, ref)
			if err != nil {
				return nil, err
			}
			erased[ref] = erased[ref] || is
		}
	}
	out := map[*saved]bool{}
	for found := true; found; {
		found = false
		for _, s := range known {
			cleaned := s.current != nil && s.current.ErasureRev() > s.Fork // its values may mention an erased person
			if !out[s] && (cleaned || slices.ContainsFunc(sources[s], func(ref crm.RecordRef) bool { return erased[ref] })) {
				out[s], found = true, true
				erased[s.Ref()] = erased[s.Ref()] || s.current == nil
			}
		}
	}
	return out, nil
}

// isErased reports whether the record was erased, even if its tombstone has expired.
func isErased(v crm.View, ref crm.RecordRef) (bool, error) {
	if rec, err := v.Record(ref.Entity, ref.ID); rec != nil || err != nil {
		return rec != nil && rec.Erased(), err
	}
	erasure, subject := v.Schema().EntityByID(crm.EntityErasure), crm.SubjectRef(v.Schema().EntityByID(ref.Entity), ref.ID)
	for _, f := range []crm.FieldID{crm.ErasureRecords, crm.ErasureNameRetained, crm.ErasureAnonymized, crm.ErasurePerson} {
		for _, err := range v.Having(erasure, erasure.FieldByID(f), crm.ChoicesValue(subject)) {
			return err == nil, err
		}
	}
	return false, nil
}
