package importer

import (
	"context"
	"regexp"
	"slices"
	"strings"

	"github.com/tradepost-crm/tradepost/crm"
	"github.com/tradepost-crm/tradepost/crm/catalog"
	"github.com/tradepost-crm/tradepost/crm/field"
	"github.com/tradepost-crm/tradepost/store"
)

// The reasons reported for a row, or for some of its values, that would replace something newer.
const (
	olderSkipReason      = "a newer version was imported"
	editedSkipReason     = "changed later in Tradepost"
	deletedSkipReason    = "deleted in Tradepost"
	supersededSkipReason = "a later row has the same key"

	bothEditedSkipReason  = "changed in both systems, and later in Tradepost"
	unknownBaseSkipReason = "changed in Tradepost, and perhaps also in the other system"
)

// replacedReason is reported for an edit that a migration replaces.
const replacedReason = "an edit in Tradepost was replaced by a later one in the other system"

// sourceTimeHeaders are the usual names of a column with the modification time, as normalizeName returns them.
var sourceTimeHeaders = []string{"updatedat", "systemmodstamp", "lastmodifieddate", "lastmodified", "modifiedon",
	"modifiedat", "modifiedtime", "updatetime"}

// acceptsSourceTime reports whether f is updated_at, and stands for the time at which the source last changed a row.
func (m *mapping) acceptsSourceTime(f *crm.Field) bool {
	return f.ID == crm.FieldUpdatedAt && m.header != nil && m.pathPrefix == "" && !m.entity.System
}

func (m *mapping) sourceTimeField() *crm.Field { return m.entity.FieldByID(crm.FieldUpdatedAt) }

// matchSourceTime matches the first column with a modification time.
func (m *mapping) matchSourceTime(header string) (target, bool) {
	f := m.sourceTimeField()
	return target{field: f, optional: true},
		m.acceptsSourceTime(f) && !m.hasTarget(f) && slices.Contains(sourceTimeHeaders, normalizeName(header))
}

const millisPerMinute = 60_000

var timeWithoutSeconds = regexp.MustCompile(`^[^:]*\d:\d\d($|[^:\d])`)

// omitsSeconds reports whether the row's modification time has hours and minutes only.
func (m *mapping) omitsSeconds(row fileRow) bool {
	return slices.ContainsFunc(m.targets, func(t target) bool {
		return t.field == m.sourceTimeField() && timeWithoutSeconds.MatchString(m.textFor(row, t))
	})
}

// isMigration reports whether the file is a copy of another system's records: a known export, or one with modification
// times. Any other file is a list of edits that its user makes now. See design note 0022.
func (p *Plan) isMigration() bool {
	m, f := p.mapping, p.mapping.sourceTimeField()
	return m.preset != nil || m.hasTarget(f) || m.hasConstant(target{field: f})
}

// copiesSource reports whether the row is a copy of another system's record. A row of a Tradepost export is an ordinary
// edit, and so is one that the user has added to it. Its modification time only protects later edits. it is nil for a
// new link target.
func (r *runner) copiesSource(it *item) bool {
	if m := r.mapping; !r.migrates || m.preset != nil || it == nil {
		return r.migrates
	} else if it.existing == nil {
		return !it.draft.sourceTime.IsNull() || m.key == nil || m.key.ID != crm.FieldIDField
	}
	return !it.draft.namesByID(it.existing)
}

// exportedAt returns the latest time, in Unix milliseconds, that the row's modification time can stand for.
func (d *draft) exportedAt() int64 {
	at := d.sourceTime.Int()
	if d.isRounded {
		return at + millisPerMinute - 1
	} else if at%1000 == 0 { // the file may have lost the milliseconds
		return at + 999
	}
	return at
}

// replacesLaterEdit reports whether a value in a Tradepost export would replace an edit that was made since. Users may
// correct a file that they have imported, so their own edits count only if the field has had that value since the export.
func (d *draft) replacesLaterEdit(actor string, rec *existingRecord, f *crm.Field, v crm.Value) bool {
	for state, history := rec.Record, rec.history; ; state, history = state.BeforeLastChange(history[0]), history[1:] {
		cell := state.Cell(f.ID)
		switch {
		case state != rec.Record && equalInFile(f, v, state.Value(f.ID)):
			return true
		case cell == nil || causeOf(state, cell).HLC.Millis() <= d.exportedAt():
			return false
		case causeOf(state, cell).Actor != actor || len(history) == 0:
			return true
		}
	}
}

// namesByID reports whether the row has the record's ID, which means that it was exported from Tradepost.
func (d *draft) namesByID(rec *existingRecord) bool { return d.key.String() == rec.ID.String() }

// hasSourceOf reports whether the row's time can be compared with the source time of the record.
func (d *draft) hasSourceOf(rec *existingRecord) bool {
	return rec != nil && !d.sourceTime.IsNull() && !d.merged && !d.namesByID(rec)
}

// reasonToKeep returns why the actor's migration must not make a change to the record, or "" if it may.
func (d *draft) reasonToKeep(actor string, rec *existingRecord, f *crm.Field, c change) string {
	cell, source := rec.Cell(f.ID), rec.Cell(crm.FieldSourceTime)
	switch {
	case cell == nil && f.IsOptOut(c.newValue):
		return ""
	case d.hasSourceOf(rec) && crm.Compare(d.sourceTime, rec.SourceTime()) < 0:
		return olderSkipReason
	case cell == nil:
		return ""
	}
	edit, at := causeOf(rec.Record, cell), d.sourceTime.Int()
	keep := false
	switch {
	case d.namesByID(rec):
		keep = !d.sourceTime.IsNull() && d.replacesLaterEdit(actor, rec, f, c.newValue)
	case rec.CleanedRev(f.ID) != 0: // the row would bring back an erased person
		keep = true
	case edit.Derived() || rec.IsMigrated(edit) && !d.merged || isDefault(rec.Record, f, cell):
	case f.Stricter(c.oldValue, c.newValue): // the source does not know of an opt-out that was made here
		keep = true
	case d.sourceTime.IsNull():
		keep = source != nil
	default:
		// If the source's clock or time zone is ahead, an edit after the import is still newer than the same version.
		isAhead := d.sourceTime.Equal(rec.SourceTime()) && at > source.Stamp.HLC.Millis()
		keep = edit.HLC.Millis() > at || isAhead
		if isEdited(rec.Record, f) && d.sourceTime.Int() != rec.SourceTime().Int() {
			if reason := d.compareWithBase(rec, f); reason != "" || !keep {
				return reason
			}
			return bothEditedSkipReason
		}
		keep = keep || isEdited(rec.Record, f) // the source has changed nothing
	}
	if keep {
		return editedSkipReason
	}
	return ""
}

// causeOf returns the stamp of the edit that set a cell. For a derived value, that is the edit that set another cell or
// last changed the record at the same time, or else the derived stamp.
func causeOf(rec *crm.Record, cell *crm.Cell) crm.Stamp {
	if !cell.Stamp.Derived() {
		return cell.Stamp
	}
	for i := range rec.Cells {
		if s := rec.Cells[i].Stamp; !s.Derived() && s.HLC == cell.Stamp.HLC {
			return s
		}
	}
	if rec.Stamp.HLC == cell.Stamp.HLC && rec.Stamp.Actor != "cluster" { // a job that recomputes a value does not edit it
		return rec.Stamp
	}
	return cell.Stamp
}

// isDefault reports whether the cell still has the default with which the record was created.
func isDefault(rec *crm.Record, f *crm.Field, cell *crm.Cell) bool {
	created := rec.Cell(crm.FieldCreatedAt)
	v, err := f.ParseText(f.Default)
	return f.Default != "" && err == nil && v.Equal(cell.Value) && created != nil && created.Stamp == cell.Stamp
}

// keepNewer returns the changes without those that would replace something newer. It removes those from the draft, and
// sets it.keptReason and it.differences.
func (r *runner) keepNewer(it *item, changes []change) []change {
	d, rec := it.draft, it.existing
	superseded := r.isSuperseded(it)
	if !superseded && !r.migrates || hasNoEffect(r.mapping.entity, rec.Record, changes) {
		return changes
	}
	return slices.DeleteFunc(changes, func(c change) bool {
		f, reason := r.mapping.entity.FieldByID(c.field), supersededSkipReason
		if !superseded {
			reason = d.reasonToKeep(r.Actor, rec, f, c)
		}
		switch {
		case superseded:
		case reason == olderSkipReason:
			r.addDifference(it, rec.Record, "", reason)
		case reason != "":
			r.addDifference(it, rec.Record, f.Name, reason)
		case !d.namesByID(rec) && isEdited(rec.Record, f):
			r.addDifference(it, rec.Record, f.Name, replacedReason)
		}
		if reason != "" {
			it.keptReason = reason
			delete(d.values, f)
			delete(d.address, f)
		}
		return reason != ""
	})
}

// isSuperseded reports whether a later row replaces all values of this one, in a record that the run has not written.
// Applying both would change the record back and forth whenever the file is imported.
func (r *runner) isSuperseded(it *item) bool {
	_, interrupted := r.priorEdits[it.existing.ID]
	return it.superseded && !r.lastRows[it.draft.id].written && !interrupted && r.Retry == nil
}

// keepsLink reports whether a migration leaves a link whose target it does not find, because it found the target
// before. That record has since been renamed, deleted or erased.
func (r *runner) keepsLink(d *draft, l linkRef, rec *existingRecord) bool {
	current := rec.value(l.field).Link()
	if !r.migrates || current.IsZero() || len(r.linkTargets[l.key()]) > 0 {
		return false
	}
	e := l.mapping.entity
	isKnownVersion := d.hasSourceOf(rec) && crm.Compare(d.sourceTime, rec.SourceTime()) <= 0
	wasFound := e.Name != "user" && !rec.Cell(l.field.ID).Stamp.Derived() // an unknown owner is replaced by the importing user
	return isKnownVersion && wasFound || current == crm.KeyedID(e, l.lookupField, l.value)
}

// personalEntities are those whose records are about the person that they link to.
var personalEntities = []string{"activity", "campaign_member", "case", "consent", "contact_role", "feedback", "lead", "message"}

// skipRowsOfErased skips the new rows of a migration that belong to an erased record, such as a note on an erased
// contact. Stored without its link, such a row would bring back personal data that no erasure finds.
func (r *runner) skipRowsOfErased(rd *store.Reader, items []*item) error {
	if r.mapping.preset != nil && r.mapping.entity.ID == catalog.Suppression {
		return skipBouncesOfErased(rd, items)
	}
	if !r.migrates || !slices.Contains(personalEntities, r.mapping.entity.Name) {
		return nil
	}
	for _, it := range items {
		for _, l := range it.draft.links {
			e := l.mapping.entity
			if it.existing != nil || e.Name == "user" || e.Field(field.ExternalID) == nil || len(r.linkTargets[l.key()]) > 0 {
				continue
			}
			target, err := new(draft).recordByID(rd, e, crm.KeyedID(e, e.Field(field.ExternalID), crm.TextValue(l.text)))
			if err != nil {
				return err
			}
			if target != nil && target.Erased() {
				it.skipReason = deletedSkipReason
			}
		}
	}
	return nil
}

// bouncePrefix is what the presets put before a person's ID to make the key of their suppressed address.
const bouncePrefix = "bounce-"

// skipBouncesOfErased skips the suppressions that come from the row of an erased person. They have no link to the person.
func skipBouncesOfErased(rd *store.Reader, items []*item) error {
	for _, it := range items {
		key := crm.TextValue(strings.Replace(it.draft.key.String(), bouncePrefix, "", 1))
		for _, name := range []string{"contact", "lead"} {
			e := rd.Schema().Entity(name)
			if e == nil || e.Field(field.ExternalID) == nil {
				continue
			}
			person, err := new(draft).recordByID(rd, e, crm.KeyedID(e, e.Field(field.ExternalID), key))
			if err != nil {
				return err
			}
			if person != nil && person.Erased() {
				it.skipReason = deletedSkipReason
			}
		}
	}
	return nil
}

// sourceTimeChange returns the change of the source time that goes with other changes of a migration. An undo restores
// its old value, which covers the replaced edits, so that no export from before them replaces them again.
func (d *draft) sourceTimeChange(rec *existingRecord, changes []change) change {
	out := change{crm.FieldUpdatedAt, rec.SourceTime(), rec.SourceTime()}
	if !d.isNewerThan(rec) {
		return out
	}
	out.newValue = d.sourceTime
	for _, c := range changes {
		if cell := rec.Cell(c.field); cell != nil && !cell.Stamp.Derived() {
			if at := rec.ChangedAt(cell); crm.Compare(out.oldValue, at) < 0 && crm.Compare(at, d.sourceTime) <= 0 {
				out.oldValue = at
			}
		}
	}
	return out
}

func (d *draft) isNewerThan(rec *existingRecord) bool {
	return d.hasSourceOf(rec) && crm.Compare(d.sourceTime, rec.SourceTime()) > 0
}

// onlySetsSourceTime reports whether the edit changes nothing that users see.
func (e Edit) onlySetsSourceTime() bool {
	return len(e.Changes) == 1 && e.Changes[0].Field == crm.FieldUpdatedAt
}

// dropOverridden returns the steps without those whose values the node would replace with the current ones, such as the
// probability of a won deal. Their rows are unchanged.
func (r *runner) dropOverridden(ctx context.Context, steps []*step) ([]*step, error) {
	suspects := slices.DeleteFunc(slices.Clone(steps), func(s *step) bool { return !s.onlyReplacesDerived() })
	dropped := map[*step]bool{}
	for _, group := range r.groupSteps(suspects) {
		err := Bisect(group, func(group []*step) error {
			dec, err := r.Node.Try(ctx, r.request(nil, group))
			if err != nil || dec.Outcome.Kind != crm.Accepted {
				return err
			}
			for _, s := range group {
				dropped[s] = slices.ContainsFunc(dec.Writes, s.leavesUnchanged)
			}
			return nil
		}, func(*step, error) error { return nil }) // the commit reports it
		if err != nil {
			return nil, err
		}
	}
	out := steps[:0]
	for _, s := range steps {
		if dropped[s] {
			s = r.planUnchanged(s.item)
		}
		if s != nil {
			out = append(out, s)
		}
	}
	return out, nil
}

func (s *step) onlyReplacesDerived() bool {
	return s.edit.Changes != nil && s.targets == nil && !s.edit.onlySetsSourceTime() &&
		!slices.ContainsFunc(s.edit.Changes, func(c Change) bool {
			cell := s.item.existing.Cell(c.Field)
			return c.Field != crm.FieldUpdatedAt && (cell == nil || !cell.Stamp.Derived())
		})
}

// leavesUnchanged reports whether after is the step's record, with the old values of the fields that the step sets.
func (s *step) leavesUnchanged(after *crm.Record) bool {
	return after.Ref() == s.item.existing.Ref() && !slices.ContainsFunc(s.edit.Changes, func(c Change) bool {
		return c.Field != crm.FieldUpdatedAt && !after.Value(c.Field).Equal(c.Old)
	})
}
