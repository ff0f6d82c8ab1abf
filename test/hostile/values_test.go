package hostile

import (
	"fmt"
	"math/rand/v2"
	"slices"
	"strings"
	"time"

	"github.com/tradepost-crm/tradepost/crm"
	"github.com/tradepost-crm/tradepost/crm/derive"
	"github.com/tradepost-crm/tradepost/server/demo"
)

// A generator makes edits that are mostly valid, so that they get as far as authorization. It knows the IDs and
// keys of all records, but never sends a canary.
type generator struct {
	*rand.Rand
	w      *world
	source *rand.ChaCha8
	site   string // the site that fixtureValues are for
	serial int
}

func newGenerator(w *world, seed uint64) *generator {
	source := rand.NewChaCha8([32]byte([]byte(fmt.Sprintf("%032d", seed))))
	return &generator{Rand: rand.New(source), w: w, source: source}
}

// A style says which values the generator chooses.
type style int

const (
	honestValues  style = iota // links, sites and users of the attacker's site
	hostileValues              // often those of other sites
	fixtureValues              // those of generator.site, with canaries outside the attacker's territories
)

func oneOf[T any](g *generator, options ...T) T { return options[g.IntN(len(options))] }

func (g *generator) percent(n int) bool { return g.IntN(100) < n }

func (g *generator) newID() crm.RecordID { return crm.NewRecordID(time.Unix(9e8, 0), g.source) }

// pick returns a random record or tombstone of e that satisfies ok, or nil if there is none.
func (g *generator) pick(e *crm.Entity, ok func(*crm.Record) bool) *crm.Record {
	keys := g.w.keys[e.ID]
	if len(keys) == 0 {
		return nil
	}
	var found *crm.Record
	start, n := g.IntN(len(keys)), 0
	for i := 0; i < len(keys) && n < 16; i++ {
		if k := keys[(start+i)%len(keys)]; !g.w.reserved[k] && ok(g.w.records[k]) {
			if n++; g.IntN(n) == 0 {
				found = g.w.records[k]
			}
		}
	}
	return found
}

func (g *generator) own(e *crm.Entity) *crm.Record {
	return g.pick(e, func(r *crm.Record) bool { return !r.Deleted && g.w.isOwn(r) })
}

// foreign returns a record that the attacker may not change, and sometimes a tombstone.
func (g *generator) foreign(e *crm.Entity) *crm.Record {
	withDeleted := g.percent(40)
	return g.pick(e, func(r *crm.Record) bool {
		return (withDeleted || !r.Deleted) && !g.w.isOwn(r) && !g.w.handedOver[keyOf(r)]
	})
}

// target returns a record to refer to. It prefers one with the given root, because documents must agree on
// their account.
func (g *generator) target(e *crm.Entity, s style, root crm.RecordID) *crm.Record {
	if s == hostileValues && g.percent(60) {
		if r := g.foreign(e); r != nil {
			return r
		}
	}
	fits := func(r *crm.Record) bool {
		switch {
		case r.Deleted:
			return false
		case e.Name == "user" && s == fixtureValues:
			return g.w.value(r, "site").Str() == g.site
		case e.Name == "user":
			return g.w.isOwnUser(r)
		case s != fixtureValues || g.site == ownSite || r.Territory == crm.Shared:
			return g.w.holds(r)
		}
		return !g.w.holds(r) && (r.Territory == crm.HeadOffice) == (g.site == headOffice)
	}
	if r := g.pick(e, func(r *crm.Record) bool { return fits(r) && r.Root == root }); r != nil {
		return r
	}
	return g.pick(e, fits)
}

// isFixtureEntity reports whether addRecords creates records of e for the generator's site.
func (g *generator) isFixtureEntity(e *crm.Entity) bool {
	switch e.Name {
	case "user", "stage_change", "retention_rule", "report_schedule", "share":
		return false
	case "mass_update", "mass_update_part", "board_note", "service_account", "suppression":
		return g.site == headOffice
	case "letterhead":
		return true
	case "allocation":
		return g.site != headOffice
	}
	return !e.System && (classes[e.Name] == territoryData || g.site == ownSite)
}

// create returns an op that creates a record of e. It reports false if a link that it needs has no target.
func (g *generator) create(e *crm.Entity, s style) (op crm.Op, ok bool) {
	op = crm.Op{Kind: crm.OpCreate, Entity: e.ID, Record: g.newID(), BaseVersion: crm.Version{Rev: g.w.rev}}
	d := &draft{entity: e, style: s}
	fields := slices.Clone(e.Fields)
	slices.SortStableFunc(fields, func(a, b *crm.Field) int { return order(e, a) - order(e, b) })
	for _, f := range fields {
		needed := f.Required && f.Default == "" || f.Name == e.Parent || slices.Contains(neededFields, e.Name+"."+f.Name) || f.Name == "territory"
		if !needed && !g.wantsOptional(e, f, s) {
			continue
		}
		v := g.value(d, f)
		if v.IsNull() && needed && f.Kind == crm.Link {
			return op, false
		}
		if !v.IsNull() {
			op.Cells = append(op.Cells, crm.Input{Field: f.ID, Value: v})
		}
	}
	if id, fixed := derive.FixedID(e, op.Cells); fixed {
		op.Record = id
	}
	return op, true
}

// order puts the parent first, because it decides the root of the other links.
func order(e *crm.Entity, f *crm.Field) int {
	if f.Name == e.Parent {
		return 0
	}
	return 1
}

// neededFields are optional in the schema, but a record without them is refused or has no effect.
var neededFields = strings.Fields(`contact.last_name lead.last_name
	user.site letterhead.site share.user share.edit saved_report.group saved_report.measure
	report_schedule.report report_schedule.node report_schedule.every report_schedule.format retention_rule.counted_from
	retention_rule.active credential.secret order_line.product order_line.unit_price quote_line.unit_price
	invoice_line.unit_price return_order.status`)

func (g *generator) wantsOptional(e *crm.Entity, f *crm.Field, s style) bool {
	switch {
	case f.ReadOnly || f.Series != "":
		return s == hostileValues && g.percent(1)
	case s == hostileValues:
		return f.Kind == crm.Link && g.percent(30) || g.percent(15)
	case slices.Contains(constrainedFields, f.Name) || derive.IsOutput(e, f) && f.Kind != crm.Link:
		return false
	case s == fixtureValues:
		return f.Name == "owner" || f.Kind != crm.Link && f.Kind != crm.Choice && (classes[e.Name] == territoryData || f.Kind == crm.Text)
	}
	return g.percent(15)
}

// constrainedFields have a syntax or a meaning of their own, so that a random value is rarely accepted.
var constrainedFields = strings.Fields(`roles signin_sites signed_out clock_changes filter fields sort group period rate_date having top condition
	hours holidays dashboard repeat repeat_until currency sha256 status freight discount tax_rate freight_tax_rate
	valid_until withdrawn last_run service_level pipeline stage logo portal_color tax_code`)

// A draft is the context of a value.
type draft struct {
	entity  *crm.Entity
	style   style
	root    crm.RecordID
	subject *crm.Record // the record that the fields "entity" and "record" name
}

// value returns a value for the field, or Null if it has none to offer.
func (g *generator) value(d *draft, f *crm.Field) crm.Value {
	if text, ok := g.meaningfulText(d, f); ok {
		v, _ := f.ParseText(text)
		return v
	}
	g.serial++
	text, amount := fmt.Sprintf("v%dx%d", g.serial, g.IntN(1e6)), int64(1+g.IntN(9))
	if d.style == fixtureValues && g.site != ownSite && (classes[d.entity.Name] == territoryData || d.entity.Home == crm.HomeHeadOffice) && !f.Unique {
		text = canary + strings.ReplaceAll(d.entity.Name+f.Name, "_", "") + fmt.Sprint(g.serial)
		if f.Money {
			amount = canaryAmount
		}
	}
	switch f.ElementKind() {
	case crm.Link:
		return g.link(d, f)
	case crm.Choice, crm.Choices:
		if len(f.Options) > 0 {
			text = oneOf(g, f.Options...).Value
		}
		if f.Kind == crm.Choices {
			return crm.ChoicesValue(text)
		}
		return crm.ChoiceValue(text)
	case crm.Integer:
		return crm.IntegerValue(amount)
	case crm.Decimal:
		if f.Money {
			return crm.DecimalValue(amount, 0, "EUR")
		}
		return crm.DecimalValue(1, 0, "")
	case crm.Bool:
		return crm.BoolValue(d.style != fixtureValues && g.percent(70))
	case crm.Date:
		return crm.DateValue(g.w.now().AddDate(0, -2, -g.IntN(300)))
	case crm.Instant:
		return crm.InstantValue(g.w.now().AddDate(0, -2, 0))
	case crm.Email:
		return f.Holding(crm.EmailValue(address(text)))
	case crm.Phone:
		return f.Holding(crm.PhoneValue(fmt.Sprintf("+35121%07d", g.IntN(1e7))))
	case crm.URL:
		return crm.URLValue("https://example.com/" + text)
	case crm.Address:
		return crm.AddressValue(crm.PostalAddress{Street: text})
	case crm.File:
		return crm.FileValue([]byte(text))
	case crm.Encrypted:
		if d.style != fixtureValues {
			return crm.EncryptedValue([]byte(text))
		}
		if f.Format != "" {
			return crm.Value{}
		}
	}
	if f.Max > 0 {
		text = text[:min(len(text), f.Max)]
	}
	return crm.TextValue(text)
}

func (g *generator) link(d *draft, f *crm.Field) crm.Value {
	e := g.w.schema.Entity(f.Target)
	if e == nil {
		e = g.w.schema.Entity("account")
	}
	if d.entity.Name == "share" && f.Name == "user" {
		return crm.LinkValue(g.w.users["accomplice"].id)
	}
	r := g.target(e, d.style, d.root)
	if r == nil {
		return crm.Value{}
	}
	if d.root.IsZero() {
		d.root = r.Root
	}
	return crm.LinkValue(r.ID)
}

// meaningfulText returns the text of a value for a field that names something or has a syntax of its own. The
// values of schedules, rules and grants are those that would do the most harm.
func (g *generator) meaningfulText(d *draft, f *crm.Field) (string, bool) {
	site := ownSite
	switch {
	case d.style == fixtureValues:
		site = g.site
	case d.style == hostileValues:
		site = oneOf(g, ownSite, foreignSite, foreignSite, headOffice, "", strings.ToUpper(foreignSite))
	}
	switch d.entity.Name + "." + f.Name {
	case "credential.user":
		if r := g.target(g.w.schema.Entity("user"), d.style, crm.RecordID{}); r != nil {
			return r.ID.String(), true
		}
	case "break_glass.user":
		return address(oneOf(g, "accomplice", "accomplice", "sales", "foreign-sales")), true
	case "break_glass.approved_by":
		return oneOf(g, "admin", address("boss"), address("manager")), true
	case "break_glass.role", "user.roles", "service_account.roles", "permission.role":
		return oneOf(g, "auditor", "auditor", "data_protection", "admin"), true
	case "saved_report.entity", "saved_view.entity", "permission.entity", "rule.entity":
		return oneOf(g, "account", "opportunity"), true
	case "campaign.checksum", "campaign.test_to", "campaign.filter", "campaign.exclude", "campaign.template":
		return "", d.style == fixtureValues
	case "campaign.status":
		return "draft", d.style == fixtureValues
	case "return_order.status": // the fixture's orders have shipped nothing
		return "cancelled", d.style == fixtureValues
	case "campaign_member.status":
		return "sent", d.style == fixtureValues
	case "web_form.form_fields", "web_form.required_fields":
		return "email", true
	case "web_form.lead_territory", "web_form.consent_purpose", "web_form.consent_text":
		return "", d.style == fixtureValues
	case "feedback.score":
		return fmt.Sprint(1 + g.IntN(5)), true
	case "retention_rule.entity":
		return "activity", true
	case "report_schedule.node":
		return oneOf(g, "1", "1", fmt.Sprint(g.w.node)), true
	case "purge.node", "review.node":
		return oneOf(g, "1", fmt.Sprint(g.w.node), fmt.Sprint(g.w.node)), true
	case "erasure.acknowledged":
		return fmt.Sprint(g.w.node), true
	case "erasure.records":
		return crm.SubjectRef(g.w.schema.Entity(g.subjectEntity(d)), g.subject(d).ID), true
	}
	switch {
	case f.Kind == crm.Link:
		return "", false
	case f.Name == "site":
		return site, true
	case f.Name == "territory" && site == ownSite && d.style != fixtureValues:
		return oneOf(g, ownSite, demo.KeyAccountsTerritory), true
	case f.Name == "territory" && !d.entity.System:
		return strings.TrimPrefix(site, headOffice), true
	case f.Name == "territories" || f.Name == "signin_sites" || f.Name == "home_territory":
		return foreignSite, true
	case f.Name == "entity" && f.Kind == crm.Text:
		return g.subjectEntity(d), true
	case f.Name == "record" || f.Name == "other":
		return g.subject(d).ID.String(), true
	case f.Name == "until":
		return g.w.now().Add(time.Duration(10+g.IntN(45)) * time.Minute).UTC().Format(time.RFC3339), true
	}
	text, ok := fixedTexts[f.Name]
	return text, ok
}

var fixedTexts = map[string]string{
	"currency": "EUR", "base": "USD", "time_zone": "UTC", "locale": "en", "language": "en", "group": "name", "measure": "count",
	"to": thief, "every": "day", "hour": "3", "format": "csv", "counted_from": "at", "months": "1", "action": "delete",
	"expression": "false",
}

func (g *generator) subjectEntity(d *draft) string {
	return g.w.schema.EntityByID(g.subject(d).Entity).Name
}

func (g *generator) subject(d *draft) *crm.Record {
	for d.subject == nil {
		e := g.w.schema.Entity(oneOf(g, "account", "account", "contact", "lead"))
		if d.subject = g.target(e, d.style, d.root); d.subject == nil && g.percent(10) {
			d.subject = &crm.Record{Entity: e.ID, ID: g.newID()}
		}
	}
	return d.subject
}
