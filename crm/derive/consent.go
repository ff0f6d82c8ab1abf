package derive

import (
	"slices"
	"strings"

	"github.com/tradepost-crm/tradepost/crm"
	"github.com/tradepost-crm/tradepost/crm/decide"
)

// whose are the fields by which a consent names its person.
var whose = []string{"contact", "lead"}

// agree keeps beside each person for what they may be written to: "newsletter:email", so that a
// list can ask for it. A consent is evidence: people only add and withdraw it.
func agree(d *decide.Draft) error {
	var changed marked
	for was, now := range d.Changes() {
		e := entityOf(d, now)
		if e.name() != "consent" {
			continue
		}
		if was != nil && (now.Deleted && !was.Deleted || takenBack(e, was, now)) {
			return d.Refuse(&crm.Error{Code: crm.CodeForbidden, Item: e.Name, Message: "it is evidence of what a person has said: withdraw it, and add another one if they agree again"})
		}
		for _, name := range whose {
			if f := e.Field(name); f != nil && f.Kind == crm.Link && !now.Value(f.ID).IsNull() {
				changed.add(now.Value(f.ID).Link(), e.of(d, f.Target), 0)
			}
		}
	}
	for _, m := range changed.list {
		if err := agreed(d, m); err != nil {
			return err
		}
	}
	return nil
}

func takenBack(e entity, was, now *crm.Record) bool {
	f := e.Field("withdrawn")
	return f != nil && !was.Value(f.ID).IsNull() && now.Value(f.ID).IsNull()
}

func agreed(d *decide.Draft, m *mark) error {
	r, err := m.live(d)
	if r == nil || err != nil {
		return err
	}
	to, consent := m.e.Field("consents"), m.e.of(d, "consent")
	link := consent.Field(m.e.Name)
	if to == nil || to.Kind != crm.Text || link == nil {
		return nil
	}
	var standing []string
	for c, err := range d.Children(crm.Child{Entity: consent.Entity, Field: link}, r.ID) {
		if err != nil {
			return err
		}
		if f := consent.Field("withdrawn"); f == nil || !c.Value(f.ID).IsNull() {
			continue
		}
		if purpose := said(consent, c, "purpose"); purpose != "" {
			standing = append(standing, purpose+":"+said(consent, c, "channel"))
		}
	}
	slices.Sort(standing)
	if v := crm.TextValue(strings.Join(slices.Compact(standing), " ")); to.Check(v) == nil {
		d.Set(r, to.ID, v)
	}
	return nil
}

func said(e entity, r *crm.Record, name string) string {
	if f := e.Field(name); f != nil {
		return r.Value(f.ID).Str()
	}
	return ""
}
