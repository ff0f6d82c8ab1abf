package archive

import (
	"cmp"
	"slices"

	"github.com/tradepost-crm/tradepost/crm"
	"github.com/tradepost-crm/tradepost/crm/catalog"
	"github.com/tradepost-crm/tradepost/crm/field"
)

// Why rows are skipped.
const (
	keptSetting = "this cluster's own version was kept"
	keptNewer   = "a newer version is already here"
	keptDeleted = "it or its parent was deleted or merged here"
	keptErased  = "it belongs to a person who was erased here"
	keptRole    = "it would change the role of the user who imports"
)

func changedInBoth(field string) *crm.Error {
	return &crm.Error{Code: crm.CodeConflict, Item: field,
		Message: "it was changed both here and in the archive; compare the two values"}
}

// mark records in r the archive that it is loaded from, and the time of the version that it has reached.
func mark(r *crm.Record, archiveID string, version crm.HLC) {
	r.SetCell(crm.Cell{Field: crm.FieldArchive, Value: crm.TextValue(archiveID), Stamp: crm.LoadedStamp(version, "", 0)})
}

// accessFields decide whether and where a user can sign in.
var accessFields = []string{field.Email, field.Active, field.Roles, field.Site, field.SigninSites, field.Successor}

// An update combines a stored record with the versions of an archive. It does no I/O.
type update struct {
	*table
	stored   *crm.Record
	archived []*crm.Record // oldest first
	// replaces is set if the archive's values win regardless of their times.
	replaces bool
	// continues is set if the stored record came from an earlier archive of the same cluster, or from this one.
	continues  bool
	keepAccess bool // see accessFields

	conflict *crm.Field // a field that both sides have changed
	// computedConflict is such a field that is computed from other records, so that neither value is right.
	computedConflict *crm.Field
}

// reached returns the time of the last version that was loaded into the stored record.
func (u *update) reached() crm.HLC { return u.stored.Cell(crm.FieldArchive).Stamp.HLC }

// isOwn reports whether a stored cell did not come from the archive's cluster.
func (u *update) isOwn(c crm.Cell) bool { return !u.replaces && (!u.continues || !c.Stamp.Loaded()) }

// isFixed reports whether no archive may change a cell.
func (u *update) isFixed(id crm.FieldID) bool {
	f, cleaned := u.byID[id], u.stored.Cell(crm.FieldCleaned)
	isRedacted := cleaned != nil && !cleaned.Stamp.Loaded() && (id == crm.FieldCleaned || u.stored.CleanedRev(id) > 0)
	return f == nil || isRedacted || u.keepAccess && slices.Contains(accessFields, f.Name)
}

// versions returns the states that lead from the stored record to the last of archived. Earlier ones are replayed only
// if the record has no changes of its own to be ordered with them.
func (u *update) versions() (out []*crm.Record) {
	archived, last := u.archived, len(u.archived)-1
	hasOwn := slices.ContainsFunc(u.stored.Cells, func(c crm.Cell) bool { return u.byID[c.Field] != nil && u.isOwn(c) })
	first := last
	switch {
	case hasOwn, u.entity.ID == catalog.User && !u.stored.Loading(): // a user would have their former roles meanwhile
	case u.continues:
		isReached := func(v *crm.Record) bool { return v.Stamp.HLC == u.reached() }
		if i := slices.IndexFunc(archived, isReached); i >= 0 {
			first = i
		}
	case isForeign(u.stored, archived[last]):
		first = 0
	}
	for _, v := range archived[first:] {
		next := u.apply(v)
		isNew := u.continues && v.Stamp.HLC != u.reached() || u.stored.Loading() && v == archived[last]
		if out != nil || isNew || !sameState(u.stored, next) {
			out = append(out, next)
		}
	}
	return out
}

func sameState(a, b *crm.Record) bool {
	return a.Deleted == b.Deleted && a.Territory == b.Territory && a.Root == b.Root &&
		slices.EqualFunc(a.Cells, b.Cells, func(x, y crm.Cell) bool { return x.Field == y.Field && sameCell(&x, &y) })
}

// apply returns the stored record with the values of v that are newer.
func (u *update) apply(v *crm.Record) *crm.Record {
	next := v.Clone()
	isLater := !u.replaces && (!u.continues || !u.stored.Stamp.Loaded()) && u.stored.Stamp.HLC > v.Stamp.HLC
	switch {
	case (v.Deleted || u.stored.Deleted) && (isLater || u.keepAccess):
		next = u.stored.Clone()
		next.Stamp = v.Stamp
		return next
	case v.Merged() || v.Erased():
		return next
	}
	next.Cells = slices.DeleteFunc(next.Cells, func(c crm.Cell) bool { return u.isFixed(c.Field) })
	for _, own := range u.stored.Cells {
		if own.Field != crm.FieldImportUndone && u.keeps(own, v.Cell(own.Field)) {
			next.SetCell(own)
		}
	}
	placedBy := cmp.Or(u.entity.Parent, field.Territory)
	if isLater && !u.continues || !u.entity.Row(next).Value(placedBy).Equal(u.entity.Row(v).Value(placedBy)) {
		next.Territory, next.Root = u.stored.Territory, u.stored.Root
	}
	return next
}

// keeps reports whether a stored cell wins over that of the archive, which may be nil.
func (u *update) keeps(own crm.Cell, archived *crm.Cell) bool {
	f := u.byID[own.Field]
	switch {
	case u.isFixed(own.Field):
		return true
	case archived == nil:
		return u.isOwn(own) || f.Kind == crm.Encrypted || u.replaces && f.IsOptOut(own.Value)
	case u.replaces:
		return f.Stricter(own.Value, archived.Value)
	case !u.isOwn(own):
		return false
	case !u.isConcurrent(&own, archived):
	case f.Kind == crm.Decimal && (own.Stamp.Derived() || archived.Stamp.Derived()) && !f.Percent:
		u.computedConflict = f
	case !own.Value.Equal(archived.Value):
		if u.conflict = f; f.Stricter(own.Value, archived.Value) || f.Stricter(archived.Value, own.Value) {
			return f.Stricter(own.Value, archived.Value)
		}
	}
	return own.Stamp.HLC >= archived.Stamp.HLC
}

// isConcurrent reports whether the archive has a new value that was set without knowing this cluster's own.
func (u *update) isConcurrent(own, archived *crm.Cell) bool {
	since := own.Stamp.HLC
	if u.continues {
		since = u.reached()
	}
	had := func(v *crm.Record) bool { return sameCell(own, v.Cell(own.Field)) }
	return archived.Stamp.HLC > since && !slices.ContainsFunc(u.archived, had)
}
