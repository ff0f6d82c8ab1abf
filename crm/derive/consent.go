package derive

import (
	"slices"
	"strings"

	"github.com/tradepost-crm/tradepost/crm"
	"github.com/tradepost-crm/tradepost/crm/decide"
)

// subjectLinks are the fields that link a consent to its data subject.
var subjectLinks = []string{"contact", "lead"}

// updateConsents maintains a summary of active consents, such as "newsletter:email", on each contact and
// lead so that lists can filter by it. A consent is legal evidence, so users can only add or withdraw it.
func updateConsents(d *decide.Draft) error {
	var changed recomputeSet
	for was, now := range d.Changes() {
		e := entityOf(d, now)
		if e.name() != "consent" {
			continue
		}
		if was != nil && (now.Deleted && !was.Deleted || isReinstated(e, was, now)) {
			return d.Refuse(&crm.Error{Code: crm.CodeForbidden, Item: e.Name, Message: "a consent is legal evidence and cannot be deleted or reinstated: withdraw it, and add a new one if the person consents again"})
		}
		for _, name := range subjectLinks {
			if f := e.Field(name); f != nil && f.Kind == crm.Link && !now.Value(f.ID).IsNull() {
				changed.add(now.Value(f.ID).Link(), e.entityNamed(d, f.Target), 0)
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
	f := e.Field("withdrawn")
	return f != nil && !was.Value(f.ID).IsNull() && now.Value(f.ID).IsNull()
}

func updateConsentSummary(d *decide.Draft, item *recomputeItem) error {
	r, err := item.loadLive(d)
	if r == nil || err != nil {
		return err
	}
	summaryField, consent := item.e.Field("consents"), item.e.entityNamed(d, "consent")
	link := consent.Field(item.e.Name)
	if summaryField == nil || summaryField.Kind != crm.Text || link == nil {
		return nil
	}
	var active []string
	for c, err := range d.Children(crm.Child{Entity: consent.Entity, Field: link}, r.ID) {
		if err != nil {
			return err
		}
		if f := consent.Field("withdrawn"); f == nil || !c.Value(f.ID).IsNull() {
			continue
		}
		if purpose := textValue(consent, c, "purpose"); purpose != "" {
			active = append(active, purpose+":"+textValue(consent, c, "channel"))
		}
	}
	slices.Sort(active)
	if v := crm.TextValue(strings.Join(slices.Compact(active), " ")); summaryField.Check(v) == nil {
		d.Set(r, summaryField.ID, v)
	}
	return nil
}

func textValue(e entity, r *crm.Record, name string) string {
	if f := e.Field(name); f != nil {
		return r.Value(f.ID).Str()
	}
	return ""
}
