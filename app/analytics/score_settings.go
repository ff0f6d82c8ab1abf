package analytics

import (
	"cmp"
	"context"
	"slices"
	"strings"

	"github.com/tradepost-crm/tradepost/app"
	"github.com/tradepost-crm/tradepost/crm"
	"github.com/tradepost-crm/tradepost/crm/catalog"
	"github.com/tradepost-crm/tradepost/crm/field"
	"github.com/tradepost-crm/tradepost/crm/query"
)

const maxScoreFields = 40

// scoreDefaults holds default settings by entity. The fields are known before a record closes, unlike a deal's stage,
// probability and loss reason.
var scoreDefaults = map[string]Settings{
	"lead": {"outcome": `status == "converted"`, "closed": `status in ["converted", "dead"]`,
		"fields": "lead_source,industry,rating,number_of_employees,annual_revenue,address.country,campaign"},
	"opportunity": {"outcome": catalog.WonOpportunities, "closed": "!(" + catalog.OpenOpportunities + ")", "date": field.CloseDate,
		"fields": "amount,type,lead_source,product,pipeline,campaign,account.industry,account.number_of_employees,account.billing_address.country"},
}

func scoreFields(set Settings) []string {
	return strings.Fields(strings.ReplaceAll(set["fields"], ",", " "))
}

// scoreSelection selects paths of the records that a model covers. Amounts are converted at the creation date, because
// every record has one.
func scoreSelection(set Settings, where string, paths ...string) Selection {
	return Selection{Entity: set["entity"], Filter: set["filter"], Where: where, Paths: paths, IDs: true, RateDate: field.CreatedAt}
}

// closedCondition matches the records to learn from.
func closedCondition(set Settings) string {
	if set["closed"] == "" {
		return ""
	}
	return "(" + set["closed"] + ") || (" + set["outcome"] + ")"
}

// openCondition matches the records to score.
func openCondition(set Settings) string {
	return "!(" + cmp.Or(closedCondition(set), set["outcome"]) + ")"
}

func scoreInputs(set Settings) ([]Selection, error) {
	sel := scoreSelection(set, openCondition(set), append(scoreFields(set), set["date"])...)
	sel.Currency = set["currency"]
	return []Selection{sel}, nil
}

func setScoreDefaults(_ context.Context, rd *app.Reader, set Settings) error {
	if set["entity"] == "" {
		return app.Invalid("entity", "specify the entity to score, such as lead or opportunity")
	}
	e, err := app.EntityOf(rd.Schema(), set["entity"])
	if err != nil {
		return err
	}
	defaults := scoreDefaults[e.Name]
	if strings.TrimSpace(set["outcome"]) == "" {
		set["outcome"], set["closed"] = defaults["outcome"], cmp.Or(set["closed"], defaults["closed"])
	}
	set["date"] = cmp.Or(set["date"], defaults["date"], "created_at")
	set["fields"] = cmp.Or(set["fields"], strings.Join(defaultScoreFields(rd.Schema(), e), ","))
	_, err = planScore(rd, set)
	return err
}

// defaultScoreFields returns only fields that the schema shows.
func defaultScoreFields(schema *crm.Schema, e *crm.Entity) (fields []string) {
	if defaults := scoreDefaults[e.Name]; defaults != nil {
		return slices.DeleteFunc(scoreFields(defaults), func(text string) bool {
			p, err := query.ParsePath(schema, e, text)
			return err != nil || p.Field.Retired
		})
	}
	for _, f := range e.ActiveFields() {
		isCandidate := slices.Contains([]crm.Kind{crm.Choice, crm.Bool, crm.Integer, crm.Decimal}, f.Kind)
		if isCandidate && checkScoreField(schema, &query.Path{Entity: e, Field: f}) == nil {
			fields = append(fields, f.Name)
		}
	}
	return fields
}

// A scorePlan lists the paths that a fit reads.
type scorePlan struct {
	fields    []string
	customers [][]string // by field; see customerLinks
	leaks     []string   // chosen fields that are part of the outcome
}

// planScore validates complete settings.
func planScore(rd *app.Reader, set Settings) (plan scorePlan, err error) {
	schema, fields := rd.Schema(), slices.Compact(slices.Sorted(slices.Values(scoreFields(set))))
	e, err := app.EntityOf(schema, set["entity"])
	switch {
	case err != nil:
		return plan, err
	case set["outcome"] == "":
		return plan, app.Invalid("outcome", `specify the condition to predict, such as status == "won"`)
	case len(fields) == 0 || len(fields) > maxScoreFields:
		return plan, app.Invalid("fields", "specify 1 to %d fields to predict from", maxScoreFields)
	}
	if p, err := query.ParsePath(schema, e, set["date"]); err != nil || p.Kind() != crm.Date && p.Kind() != crm.Instant {
		return plan, cmp.Or(err, app.Invalid("date", "%s is not a date field", set["date"]))
	}
	if _, err := query.Parse(schema, e, set["closed"]); err != nil {
		return plan, app.WithParam("closed", err)
	}
	outcome, err := query.Parse(schema, e, set["outcome"])
	if err != nil {
		return plan, app.WithParam("outcome", err)
	}
	for _, text := range fields {
		p, err := query.ParsePath(schema, e, text)
		if err == nil {
			err = checkScoreField(schema, p)
		}
		switch {
		case err != nil:
			return plan, err
		case slices.ContainsFunc(outcome.Paths(), func(q *query.Path) bool { return q.String() == p.String() }):
			plan.leaks = append(plan.leaks, text)
		default:
			plan.fields, plan.customers = append(plan.fields, text), append(plan.customers, customerLinks(schema, e, p))
		}
	}
	return plan, nil
}

// checkScoreField refuses a path that cannot be encoded, or whose values would name customers in the parameters.
func checkScoreField(schema *crm.Schema, p *query.Path) error {
	identifies := p.Entity.Home != crm.HomeShared &&
		(p.Field.Unique || p.Part == "street" || p.Kind() == crm.Text && slices.Contains(p.Entity.Title, p.Field.Name))
	switch p.Kind() {
	case crm.Choice, crm.Text, crm.Bool, crm.Integer, crm.Decimal:
	case crm.Link:
		target := schema.Entity(p.Field.Target)
		identifies = target == nil || target.Home != crm.HomeShared
	default:
		return app.Invalid("fields", "cannot predict from %s, a field of kind %s; use numbers, choices, checkboxes, text or parts of an address", p, p.Kind())
	}
	if identifies {
		return app.Invalid("fields", "%s identifies a customer or a record; use a field that many records share, such as the industry", p)
	}
	return nil
}

// customerLinks returns the links that show which records of e have their value at p from the same customer: the
// parents of e, and the links that p follows.
func customerLinks(schema *crm.Schema, e *crm.Entity, p *query.Path) (links []string) {
	for l := p.Link; l != nil; l = l.From.Link {
		if l.Key == nil && l.To.Home != crm.HomeShared {
			links = append(links, l.String())
		}
	}
	for child, prefix := e, ""; child != nil && child.Parent != ""; {
		parent, err := query.ParsePath(schema, e, prefix+child.Parent)
		if err != nil { // hidden from the caller, or too many links
			break
		}
		if child, prefix = schema.Entity(parent.Field.Target), parent.String()+"."; child != nil {
			links = append(links, parent.String())
		}
	}
	return links
}
