package importer

import (
	"cmp"
	"fmt"
	"slices"
	"strings"

	"github.com/tradepost-crm/tradepost/client/api"
	"github.com/tradepost-crm/tradepost/crm"
	"github.com/tradepost-crm/tradepost/crm/query"
	"github.com/tradepost-crm/tradepost/store"
)

func (l linkRef) key() linkKey { return linkKeyOf(l.lookupField, l.value) }

// resolveLinks looks up the items' link targets and drafts the missing ones that may be created. It
// repeats this for the new drafts until all links are handled.
func (r *runner) resolveLinks(rd *store.Reader, items []*item) error {
	drafts := make([]*draft, 0, len(items))
	for _, it := range items {
		drafts = append(drafts, it.draft)
	}
	denied := CheckPermission(rd, "account")
	if denied != nil && crm.CodeOf(denied) != crm.CodeForbidden {
		return denied
	}
	queued := map[linkKey]bool{}
	for len(drafts) > 0 {
		lookups := map[*crm.Field][]linkRef{}
		for _, d := range drafts {
			for _, l := range d.links {
				if k := l.key(); len(r.linkTargets[k]) == 0 && r.newTargets[k] == nil && !queued[k] {
					queued[k] = true
					lookups[l.lookupField] = append(lookups[l.lookupField], l)
				}
			}
		}
		for lookupField, list := range lookups {
			if err := r.lookUpLinkTargets(rd, lookupField, list); err != nil {
				return err
			}
		}
		if !r.useFallbacks(drafts) {
			drafts = r.draftMissingTargets(drafts, denied == nil)
		}
	}
	return nil
}

func (r *runner) lookUpLinkTargets(rd *store.Reader, lookupField *crm.Field, list []linkRef) error {
	values := make([]crm.Value, len(list))
	for i, l := range list {
		values[i] = l.value
	}
	e := list[0].mapping.entity
	for _, l := range list {
		if found := r.dryRunTargets[l.key()]; found != nil {
			r.linkTargets[l.key()] = slices.Clone(found)
		}
	}
	add := func(rec *crm.Record, v crm.Value) {
		if v.Kind() == crm.Text { // a substring would keep its row or record in the cache
			v = crm.TextValue(strings.Clone(v.Str()))
		}
		k := linkKeyOf(lookupField, v)
		r.linkTargets[k] = addCandidate(r.linkTargets[k], candidate{rec.ID, v})
		if r.priorEdits[rec.ID] && rec.ID == r.targetID(linkRef{linkMapping: list[0].linkMapping, value: v}) {
			// The record was created for a link before the import was interrupted.
			delete(r.priorEdits, rec.ID)
			r.countLinkTarget(Edit{Entity: rec.Entity, Record: rec.ID}, newExistingRecord(rd, rec).pendingSeqs())
		}
	}
	if err := findCandidates(rd, e, lookupField, values, add); err != nil {
		return err
	}
	for _, l := range list { // an earlier import may have created the target, which was then merged
		if len(r.linkTargets[l.key()]) > 0 {
			continue
		}
		survivor, err := rd.Survivor(e.ID, r.targetID(l))
		if err != nil {
			return err
		}
		if survivor != nil && !survivor.Deleted {
			add(survivor, l.value)
		}
	}
	missing := map[linkKey]bool{}
	for _, l := range list {
		if lookupField == nameField(e) && !r.hasTarget(l) {
			missing[l.key()] = true
		}
	}
	if len(missing) == 0 {
		return nil
	}
	return findByOtherNames(rd, e, func(v crm.Value) bool { return missing[linkKeyOf(lookupField, v)] }, add)
}

func addCandidate(list []candidate, c candidate) []candidate {
	if slices.ContainsFunc(list, func(o candidate) bool { return o.id == c.id }) {
		return list
	}
	return append(list, c)
}

// maxDryRunCandidates limits the records with one value that a dry run remembers. Two make a link ambiguous,
// unless one is spelled exactly like it.
const maxDryRunCandidates = 10

// addDryRunTargets remembers the batch's records that other rows link to, because no lookup will find them.
func (r *runner) addDryRunTargets(items []*item) {
	for _, l := range r.hierarchy.links {
		for _, it := range items {
			if it.draft == nil || it.record.IsZero() || !it.viable() {
				continue
			}
			v := lookupValue(r.mapping.entity, l.lookupField, it.draft.value)
			if k := l.key(v); r.hierarchy.rows[k].linked && len(r.dryRunTargets[k.linkKey]) < maxDryRunCandidates {
				r.dryRunTargets[k.linkKey] = addCandidate(r.dryRunTargets[k.linkKey], candidate{it.record, v})
			}
		}
	}
}

// countLinkTarget counts a record that was created for a link. seqs are its unconfirmed mutations.
func (r *runner) countLinkTarget(e Edit, seqs []crm.Seq) {
	if r.Retry.hasLogged(e) {
		return
	}
	r.results.Linked++
	if seqs != nil {
		r.addTentative(Tentative{Entity: e.Entity, Record: e.Record, Counts: api.JobCounts{Linked: 1}, Seqs: seqs})
	}
}

// hasTarget reports whether a record, a new link target or a row of the file has the link's value.
func (r *runner) hasTarget(l linkRef) bool {
	k := l.key()
	return len(r.linkTargets[k]) > 0 || r.newTargets[k] != nil || r.hierarchy.rowFor(l.linkMapping, l.value).line != 0
}

// draftMissingTargets drafts the missing link targets that may be created. If several rows name one
// target, the first row with enough data creates it. A target that has its own row is left to that row.
func (r *runner) draftMissingTargets(drafts []*draft, mayImportAccounts bool) (out []*draft) {
	for _, d := range drafts {
		for i, l := range d.links {
			if create := l.create || l.createByDefault && mayImportAccounts; !create || r.hasTarget(l) || !l.mayBeName() {
				continue
			}
			linkTarget, rowErr := l.mapping.parseValues(d.row, r.cellOpts)
			if rowErr == nil {
				if rowErr = l.mapping.checkRequired(linkTarget, linkTarget.links...); rowErr != nil && len(l.mapping.targets) == 1 {
					continue // the lookup value alone is not enough to create it
				}
			}
			if rowErr == nil {
				rowErr = r.passOwner(d, l, linkTarget)
			}
			if d.links[i].createErr = rowErr; rowErr != nil {
				continue
			}
			r.newTargets[l.key()] = &newTarget{linkRef: l, draft: linkTarget, id: r.targetID(l), err: errNotPlanned}
			out = append(out, linkTarget)
		}
	}
	return out
}

// targetID returns the id for a new link target. It is derived from the lookup value, so that the record
// is created only once and is still found after a rename. It also depends on the site, because another
// site may have a company with that name that this node does not hold.
func (r *runner) targetID(l linkRef) crm.RecordID {
	return crm.ImportedID("link", r.site, l.mapping.entity.Name, l.lookupField.Name, l.key().value)
}

func inputs(changes []change) []crm.Input {
	out := make([]crm.Input, len(changes))
	for i, c := range changes {
		out[i] = crm.Input{Field: c.field, Value: c.newValue}
	}
	return out
}

// fillLinks sets the draft's link fields to the ids of their targets. It returns an error if a link cannot
// be resolved and cannot be dropped.
func (r *runner) fillLinks(d *draft, existing *existingRecord) *rowError {
	r.choosePolymorphic(d)
	for _, l := range d.links {
		if r.keepsLink(d, l, existing) {
			continue
		}
		linkTarget, err := r.linkValue(l, existing.value(l.field))
		if err == nil && l.optional && existing != nil && !l.field.AllowCycles && !linkTarget.Equal(existing.value(l.field)) {
			if cycle := r.hierarchy.explain(l, d.row.line); crm.CodeOf(cycle) == crm.CodeInvalid {
				err = cycle // as in the first import; the node would refuse the whole row
			}
		}
		if err == nil {
			if !linksWithinMerge(d, l, existing, linkTarget.Link()) {
				d.values[l.field] = linkTarget
			}
			continue
		}
		rowErr := l.createErr
		if rowErr == nil {
			if crm.CodeOf(err) == crm.CodeNotFound {
				err = cmp.Or(r.hierarchy.explain(l, d.row.line), err)
			}
			rowErr = r.mapping.rowError(d.row, l.column, err)
		}
		if !r.mapping.tryDropValue(d, l.optional, rowErr) {
			return rowErr
		}
	}
	return nil
}

// linkValue returns the target of a link. If several records match, it keeps the current target if that is
// one of them.
func (r *runner) linkValue(l linkRef, oldValue crm.Value) (crm.Value, error) {
	k := l.key()
	ids := bestCandidates(l.lookupField, l.value, r.linkTargets[k])
	switch {
	case slices.Contains(ids, oldValue.Link()):
		return oldValue, nil
	case len(ids) == 1:
		return crm.LinkValue(ids[0]), nil
	case len(ids) == 0 && r.newTargets[k] != nil:
		return crm.LinkValue(r.newTargets[k].id), r.newTargets[k].err
	case len(ids) == 0:
		return oldValue, &crm.Error{Code: crm.CodeNotFound, Message: r.linkNotFoundMessage(l)}
	}
	return oldValue, ambiguousLinkError(l.mapping.entity, l.lookupField, l.value)
}

// linkNotFoundMessage returns the message for a link target that was not found, with advice.
func (r *runner) linkNotFoundMessage(l linkRef) string {
	s := fmt.Sprintf("no %s whose %s is %q is visible to you at this node", l.mapping.entity.Name, l.lookupField.Name, l.value)
	if l.isFallback {
		s = fmt.Sprintf("no %s with the name, email address or key %q is visible to you at this node", l.mapping.entity.Name, l.text)
	}
	if l.mapping.entity.Name == "user" && l.isFallback {
		return s + "; invite the user first, or name another"
	}
	title, link := l.mapping.entity.Title, l.mapping.pathPrefix[:len(l.mapping.pathPrefix)-1]
	if l.column < 0 { // the value is a constant from the command line, not a cell of a file
		if len(title) == 1 && title[0] != l.lookupField.Name {
			s += fmt.Sprintf("; to look it up by %s, write %s.%s=%s", title[0], link, title[0], query.Literal(l.value))
		}
		return s
	}
	s += "; import those first"
	switch {
	case r.planned != nil: // an archive takes none of these flags
	case !l.create && !l.createByDefault && l.mayBeName() && l.valueSuffices():
		return s + ", or create them with --create-links " + link
	case len(title) == 1 && title[0] != l.lookupField.Name && l.column < len(r.mapping.header):
		return s + fmt.Sprintf(`, or look them up by another field, such as --map "%s=%s.%s"`, r.mapping.header[l.column], link, title[0])
	}
	return s
}
