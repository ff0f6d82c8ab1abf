package derive

import (
	"cmp"
	"slices"

	"github.com/tradepost-crm/tradepost/crm"
	"github.com/tradepost-crm/tradepost/crm/decide"
	"github.com/tradepost-crm/tradepost/crm/field"
)

// inheritOptOuts opts out a person who gets an address with a retained opt-out. It also keeps an import, or an author who
// has not seen such an opt-out, from clearing it. Only the masters hold retained opt-outs.
func inheritOptOuts(d *decide.Draft) error {
	if d.Optimistic() {
		return nil
	}
	for was, now := range d.Changes() {
		e := entityOf(d, now)
		if optOutField(e) == nil || isOptedOut(e.Row(now)) {
			continue
		}
		checked := liveAddresses(e, was)
		if old := e.Row(was); isOptedOut(old) && (d.IsImport() || undoesImport(d) || !d.Saw(optOutStamp(old))) {
			checked = nil
		}
		for _, address := range withoutAddresses(liveAddresses(e, now), checked) {
			r, err := d.Record(crm.EntityRetainedOptOut, crm.RetainedOptOutID(address))
			if err != nil {
				return err
			}
			if r != nil && r.Value(crm.RetainedOptOutActive).Bool() {
				d.Set(now, optOutField(e).ID, crm.BoolValue(true))
			}
		}
	}
	return nil
}

// retainOptOuts retains the opt-out of each address that its person loses by an edit, a deletion or an erasure. It
// releases the addresses of a person who subscribes again.
func retainOptOuts(d *decide.Draft) (err error) {
	if d.Optimistic() || undoesImport(d) || changesMerge(d) { // a merge keeps all addresses and the opt-out
		return nil
	}
	for was, now := range d.Changes() {
		switch e := entityOf(d, now); {
		case now.Entity == crm.EntityErasure && was == nil:
			err = retainErased(d, now)
		case e.name() == "consent" && was == nil && isSubscription(d, e.Row(now)):
			err = releaseSubscriber(d, e.Row(now))
		case optOutField(e) != nil && isOptedOut(e.Row(was)):
			err = retain(d, withoutAddresses(liveAddresses(e, was), liveAddresses(e, now)))
			if !isOptedOut(e.Row(now)) {
				err = cmp.Or(err, release(d, liveAddresses(e, now), d.Saw))
			}
		}
		if err != nil {
			return err
		}
	}
	return nil
}

func undoesImport(d *decide.Draft) bool { return d.Mutation().Intent == crm.IntentImportUndo }

// retainErased reads the erasure's records, which are removed only after all derivations.
func retainErased(d *decide.Draft, erasure *crm.Record) error {
	for _, list := range []crm.FieldID{crm.ErasureRecords, crm.ErasureNameRetained, crm.ErasureAnonymized} {
		for _, subject := range erasure.Value(list).Set() {
			e, id, err := d.Schema().ParseSubject(subject)
			if err != nil || optOutField(entity{e}) == nil { // the erasure reports a bad subject
				continue
			}
			r, err := d.Record(e.ID, id)
			if isOptedOut(e.Row(r)) {
				err = retain(d, liveAddresses(entity{e}, r))
			}
			if err != nil {
				return err
			}
		}
	}
	return nil
}

// releaseSubscriber covers a person who shared their address with the record that opted out.
func releaseSubscriber(d *decide.Draft, consent crm.Row) error {
	precedes := func(s crm.Stamp) bool { return d.Saw(s) && s.HLC.Millis() < consent.Value(field.Given).Int() }
	for _, name := range subjectLinks {
		r, err := entity{consent.Entity}.linkedRecord(d, consent.Record, name)
		if r != nil {
			err = release(d, liveAddresses(entityOf(d, r), r), precedes)
		}
		if err != nil {
			return err
		}
	}
	return nil
}

func retain(d *decide.Draft, addresses []string) error {
	for _, address := range addresses {
		e, id := d.Schema().EntityByID(crm.EntityRetainedOptOut), crm.RetainedOptOutID(address)
		if err := d.Create(e, id); err != nil {
			return err
		}
		r, err := d.Record(e.ID, id)
		if err != nil {
			return err
		}
		d.Set(r, crm.RetainedOptOutActive, crm.BoolValue(true))
	}
	return nil
}

// release ends the retained opt-outs of addresses for whose stamp isEarlier reports true.
func release(d *decide.Draft, addresses []string, isEarlier func(crm.Stamp) bool) error {
	for _, address := range addresses {
		r, err := d.Record(crm.EntityRetainedOptOut, crm.RetainedOptOutID(address))
		if err != nil {
			return err
		}
		if r != nil && r.Value(crm.RetainedOptOutActive).Bool() && isEarlier(r.Cell(crm.RetainedOptOutActive).Stamp) {
			d.Set(r, crm.RetainedOptOutActive, crm.BoolValue(false))
		}
	}
	return nil
}

// liveAddresses returns the email addresses of a live person.
func liveAddresses(e entity, person *crm.Record) []string {
	if person == nil || person.Deleted {
		return nil
	}
	return e.Row(person).Emails()
}

func withoutAddresses(addresses, removed []string) []string {
	return slices.DeleteFunc(addresses, func(a string) bool {
		return slices.ContainsFunc(removed, func(b string) bool { return crm.FoldCase(a) == crm.FoldCase(b) })
	})
}
