package privacy

import (
	"cmp"
	"slices"
	"time"

	"github.com/tradepost-crm/tradepost/crm"
	"github.com/tradepost-crm/tradepost/crm/field"
	"github.com/tradepost-crm/tradepost/crm/privacy/disclosure"
	"github.com/tradepost-crm/tradepost/crm/privacy/mention"
)

// An Outcome is the effect of an erasure on a record.
type Outcome string

// The outcomes.
const (
	Erased       Outcome = "erased"    // no personal data remains; a record that others link to stays as an empty placeholder
	NameRetained Outcome = "named"     // the name and address are retained because a business document needs them
	Cleaned      Outcome = "cleaned"   // the record is retained without the mentions of the person
	Kept         Outcome = "kept"      // a retention rule keeps the record unchanged
	Unchanged    Outcome = "unchanged" // none of its matches is certain or selected
)

// A Step says what an erasure does to one record, and why.
type Step struct {
	*Item
	Outcome Outcome
	Reason  string    // why the record is retained, or why a file of someone else's email is erased
	Until   time.Time // end of the retention period; zero if unknown or indefinite

	continuation []crm.Op // see Data.continueCase
}

// A Plan describes the erasure of a person.
type Plan struct {
	Steps         []Step
	Blockers      []Step    // open cases, open orders and unpaid invoices, which should be completed first
	RetainedUntil time.Time // when the last retention hold expires; zero if there is none
	Unsearched    int       // see Data.Unsearched

	matcher *mention.Matcher
	files   []crm.Row // the erased files that are originals; see OriginalFiles
}

// closedStatuses lists, by entity, the statuses that do not block an erasure.
var closedStatuses = map[string][]string{
	"case":    {"closed", "rejected", "duplicate"},
	"invoice": {"draft", "void"},
	"order":   {"draft", "cancelled", "delivered", "invoiced", "shipped"},
}

// blockReason returns why the item is still in progress, or "" if it is not.
func blockReason(i *Item) string {
	status := trimmedText(i.Row, field.Status)
	switch {
	case i.Relation == disclosure.Mention || i.Record.Deleted || slices.Contains(closedStatuses[i.Entity.Name], status):
	case i.Entity.Name == "case":
		return "the case is open"
	case i.Entity.Name == "order":
		return "the order is in progress"
	case i.Entity.Name == "invoice" && !slices.Contains([]string{"settled", "credited"}, trimmedText(i.Row, field.PaymentStatus)):
		return "the invoice is not paid"
	}
	return ""
}

// PlanErasure determines the outcome for each record if the person is erased at now.
func PlanErasure(d *Data, now time.Time) (*Plan, error) {
	rules, _, err := Rules(d.view)
	if err != nil {
		return nil, err
	}
	plan, needsName := &Plan{Unsearched: d.Unsearched, matcher: d.person.Matcher}, false
	var files []crm.Row
	for _, i := range d.Items {
		s := Step{Item: i, Outcome: Unchanged}
		if s.Until, s.Reason, err = holdOn(d.view, KeepRules(rules), i.Row, now); err != nil {
			return nil, err
		}
		switch applies := slices.ContainsFunc(i.Matches, Match.Applies); {
		case !s.Until.IsZero():
			s.Outcome = Kept
			needsName = needsName || i.Relation != disclosure.Mention
			if s.Until.After(plan.RetainedUntil) && (i.Relation != disclosure.Mention || applies) {
				plan.RetainedUntil = s.Until
			}
		case i.isOwn() && (!i.Record.Erased() || i.Relation == disclosure.Self && len(identifiersOf(i.Row)) > 0):
			if s.Outcome = Erased; i.isCopy {
				s.Reason = copyReason
			} else if i.Entity.Name == "file" {
				files = append(files, i.Row)
			}
		case applies:
			s.Outcome = Cleaned
		}
		if reason := blockReason(i); reason != "" {
			if s.continuation, err = d.continueCase(s); err != nil {
				return nil, err
			} else if s.continuation != nil {
				reason = sharedCaseReason
			}
			plan.Blockers = append(plan.Blockers, Step{Item: i, Outcome: Kept, Reason: reason})
		}
		if s.Outcome != Unchanged || len(i.Matches) > 0 {
			plan.Steps = append(plan.Steps, s)
		}
	}
	for i := range plan.Steps {
		if s := &plan.Steps[i]; s.Relation == disclosure.Self && needsName && (!s.Record.Deleted && s.Entity.Name != "lead" || s.Outcome == Kept) {
			s.Outcome, s.Reason, s.Until = NameRetained, "retained documents require the name and address", plan.RetainedUntil
		}
	}
	plan.files, err = OriginalFiles(d.view, files)
	return plan, err
}

// holdOn returns until when and why the rules keep a record, or the document that it is a part or an attachment of.
// until is zero if they do not.
func holdOn(v Records, keepRules []Rule, r crm.Row, now time.Time) (until time.Time, reason string, err error) {
	if r.Record == nil || r.Record.Deleted || r.Entity.System {
		return until, "", nil
	}
	var whole crm.Row
	if r.Entity.Owned {
		whole, err = v.load(v.link(r, r.Entity.Parent))
	} else if r.Entity.Blob != nil {
		whole, err = v.load(v.attachedTo(r))
	}
	if err != nil {
		return until, "", err
	}
	for _, rule := range keepRules {
		for _, rec := range []*crm.Record{r.Record, cmp.Or(whole.Record, r.Record)} {
			ok, err := rule.protects(v, rec, now)
			if err != nil {
				return until, "", err
			}
			if end, why := rule.hold(rec, now); ok && end.After(until) {
				until, reason = end, why
			}
		}
	}
	return until, reason, nil
}

// RemainingIdentifiers returns the identifiers that the erasure leaves in some record.
func (p *Plan) RemainingIdentifiers() (ids []mention.Identifier) {
	for _, s := range p.Steps {
		for _, m := range s.Matches {
			if m.Identifier.Text != "" && !slices.Contains(ids, m.Identifier) {
				ids = append(ids, m.Identifier)
			}
		}
	}
	return ids
}
