package derive

import (
	"slices"
	"strings"

	"github.com/tradepost-crm/tradepost/crm"
	"github.com/tradepost-crm/tradepost/crm/decide"
	"github.com/tradepost-crm/tradepost/crm/field"
)

// subjectLinks are the fields that link a consent to its data subject.
var subjectLinks = []string{field.Contact, field.Lead}

// Channels of a consent.
const (
	emailChannel = "email"
	anyChannel   = "any" // covers all channels
)

// updateConsents maintains a summary of active consents, such as "newsletter:email", on each contact and
// lead so that lists can filter by it. A consent is legal evidence, so users can only add or withdraw it.
func updateConsents(d *decide.Draft) error {
	var changed recomputeSet
	for was, now := range d.Changes() {
		e := entityOf(d, now)
		if was != nil && was.Deleted && slices.Contains(subjectLinks, e.name()) {
			changed.add(now.ID, e, 0) // a consent may have been withdrawn while the person was deleted
		}
		if optOutWritten(e, was, now) {
			changed.add(now.ID, e, 0)
		}
		if e.name() != "consent" {
			continue
		}
		if was != nil && (now.Deleted && !was.Deleted || isReinstated(e, was, now)) {
			const message = "a consent is legal evidence and cannot be deleted or reinstated: " +
				"withdraw it, and add a new one if the person consents again"
			return d.Refuse(&crm.Error{Code: crm.CodeForbidden, Item: e.Name, Message: message})
		}
		for _, name := range subjectLinks {
			for _, r := range []*crm.Record{was, now} {
				if r != nil && !e.Row(r).Link(name).IsZero() {
					changed.add(e.Row(r).Link(name), e.entityNamed(d, e.Field(name).Target), 0)
				}
			}
		}
	}
	for _, item := range changed.list {
		if err := updateConsentSummary(d, item); err != nil {
			return err
		}
	}
	return nil
}

func isReinstated(e entity, was, now *crm.Record) bool {
	f := e.Field(field.Withdrawn)
	return f != nil && !was.Value(f.ID).IsNull() && now.Value(f.ID).IsNull()
}

func updateConsentSummary(d *decide.Draft, item *recomputeItem) error {
	r, err := item.loadLive(d)
	if r == nil || err != nil {
		return err
	}
	summaryField := item.e.Field(field.Consents)
	if summaryField == nil || summaryField.Kind != crm.Text {
		return nil
	}
	consents, err := item.e.recordsAbout(d, r, "consent")
	if err != nil {
		return err
	}
	active := activeConsents(item.e.entityNamed(d, "consent"), consents, isOptedOut(item.e.Row(r)))
	if v := crm.TextValue(strings.Join(active, " ")); summaryField.Check(v) == nil {
		d.Set(r, summaryField.ID, v)
	}
	return nil
}

// activeConsents returns the sorted "purpose:channel" pairs that one person's consents allow. A withdrawal
// also ends every consent for the same purpose and channel that was not given after it, such as one that
// came from a duplicate record. If that affects only some channels of a consent for any channel, the others
// are listed individually. A person who has opted out has no consent to email.
func activeConsents(consent entity, consents []*crm.Record, optedOut bool) []string {
	type scope struct{ purpose, channel string }
	lastWithdrawal := map[scope]crm.Value{}
	for _, c := range consents {
		row := consent.Row(c)
		s := scope{crm.FoldText(row.Text(field.Purpose)), row.Text(field.Channel)}
		if at := row.Value(field.Withdrawn); crm.Compare(at, lastWithdrawal[s]) > 0 {
			lastWithdrawal[s] = at
		}
	}
	var active []string
	for _, c := range consents {
		row := consent.Row(c)
		purpose, channel := row.Text(field.Purpose), row.Text(field.Channel)
		isWithdrawn := func(channel string) bool {
			at := lastWithdrawal[scope{crm.FoldText(purpose), channel}]
			return optedOut && channel == emailChannel || !at.IsNull() && crm.Compare(at, row.Value(field.Given)) >= 0
		}
		if purpose == "" || row.Has(field.Withdrawn) || isWithdrawn(anyChannel) {
			continue
		}
		channels := []string{channel}
		if channel == anyChannel {
			if all := individualChannels(consent); slices.ContainsFunc(all, isWithdrawn) {
				channels = all
			}
		}
		for _, channel := range slices.DeleteFunc(channels, isWithdrawn) {
			active = append(active, purpose+":"+channel)
		}
	}
	slices.Sort(active)
	return slices.Compact(active)
}

// individualChannels returns the channels that anyChannel stands for.
func individualChannels(consent entity) (out []string) {
	for _, o := range consent.Field(field.Channel).Options {
		if o.Value != anyChannel {
			out = append(out, o.Value)
		}
	}
	return out
}
