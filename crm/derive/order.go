package derive

import (
	"fmt"
	"slices"
	"strings"

	"github.com/tradepost-crm/tradepost/crm"
	"github.com/tradepost-crm/tradepost/crm/decide"
	"github.com/tradepost-crm/tradepost/crm/field"
)

// An orderChange is an order whose reservations must be recomputed.
type orderChange struct {
	id                crm.RecordID
	was, now          *crm.Record // was is nil for a new order
	loaded            bool
	recomputeAllLines bool // false if only the changed lines need recomputing
	billingChanged    bool // one of its invoices or payments changed
	lines             []*lineDemand
	credit            crm.Value // the part of the total that has passed the credit check
	approved          bool      // this mutation approves the order
	shipsGoods        bool      // this mutation ships goods
	issuesInvoice     bool      // this mutation issues an invoice for the order
	shortfalls        []string  // descriptions without amounts, which would become outdated; see CurrentShortfall
}

// maxShortfalls limits how many shortfalls an order lists.
const maxShortfalls = 10

func (x *quotaTracker) orderChange(id crm.RecordID) *orderChange {
	change := x.ordersByID[id]
	if change == nil {
		change = &orderChange{id: id}
		x.ordersByID[id], x.orders = change, append(x.orders, change)
	}
	return change
}

func (x *quotaTracker) markBillingChanged(order crm.RecordID) {
	if !order.IsZero() {
		x.orderChange(order).billingChanged = true
	}
}

// setAuthorSite sets the site of r to the one where the edit was made, even if head office applies it from the review queue.
// A branch always uses its own site, because it must not draw on another's allocations.
func (e entity) setAuthorSite(d *decide.Draft, r *crm.Record) error {
	site, links := d.Site(), &linkReader{schema: d.Schema()}
	if item := reviewedEdit(d); item != nil && d.AtMaster() {
		if node := links.first(d.Before(), "node", field.Number, item.Value(crm.ReviewNode)); node.Record != nil {
			site = node.Text(field.Site)
		}
	}
	e.setIfValid(d, r, field.Site, crm.TextValue(site))
	return links.err
}

// collectOrder adds an order whose status, total or account changed. Only head office can set the approval
// status.
func (x *quotaTracker) collectOrder(was, now *crm.Record) error {
	e := x.order
	before := &crm.Record{}
	if was != nil {
		before = was
	}
	if e.value(now, field.Site).IsNull() && was == nil {
		if err := e.setAuthorSite(x.Draft, now); err != nil {
			return err
		}
	}
	approvalChanged := !e.value(now, field.Approval).Equal(e.value(before, field.Approval)) && x.setByMutation(e, now, field.Approval)
	switch {
	case x.AtMaster() || !approvalChanged:
	case was == nil: // a new order imported from another cluster: discard its approval
		approvalChanged = false
		e.setIfValid(x.Draft, now, field.Approval, crm.Value{})
	default:
		return reject(x.Draft, e, now, &crm.Error{Code: crm.CodeForbidden, Message: "only head office can approve orders: run the command against a master"})
	}
	if approvalChanged && x.withdraws(before, now) {
		e.setIfValid(x.Draft, now, field.Status, crm.ChoiceValue("draft"))
	}
	stateChanged := e.fieldsChanged(was, now, []string{field.Status, field.Site, field.Approval})
	if !stateChanged && !e.fieldsChanged(was, now, []string{field.Total}) &&
		e.Row(before).Link(field.Account) == e.Row(now).Link(field.Account) {
		return nil
	}
	change := x.orderChange(now.ID)
	change.recomputeAllLines = stateChanged && was != nil
	change.approved = approvalChanged && e.value(now, field.Approval).Str() == "approved"
	return nil
}

// withdraws reports whether a change of the approval status returns the order to draft, where it reserves nothing and
// does not count as a sale. An order that is partly shipped or invoiced remains a sale when the rest is rejected.
func (x *quotaTracker) withdraws(was, now *crm.Record) bool {
	order := x.order.Row(now)
	return x.order.value(was, field.Approval).Str() == "waiting" && order.Text(field.Approval) == "refused" &&
		x.inventoryPhase(now) == "reserved" && !order.Has(field.ShipmentStatus) && !order.Has(field.InvoiceStatus)
}

// setByMutation reports whether this mutation sets the field directly, as opposed to a merge copying it
// from another record.
func (x *quotaTracker) setByMutation(e entity, r *crm.Record, name string) bool {
	c := e.Row(r).Cell(name)
	return c != nil && !c.Stamp.Derived() && c.Stamp.HLC == x.Now()
}

// inventoryPhaseOf maps an order status to its effect on inventory: "reserved" (goods are reserved),
// "shipped" (goods have left), "kept" (existing reservations stay, but none are added) or "" (no effect).
func inventoryPhaseOf(status string) string {
	switch status {
	case "confirmed":
		return "reserved"
	case "shipped", "delivered", "invoiced":
		return "shipped"
	case "on_hold":
		return "kept"
	}
	return ""
}

func (x *orderEntities) inventoryPhase(order *crm.Record) string {
	if order == nil || order.Deleted {
		return ""
	}
	return inventoryPhaseOf(x.order.value(order, field.Status).Str())
}

// loadOrder reads the order and the lines to recompute. It reads all lines if the order's state changed or
// it has a shortfall that may now be covered.
func (x *quotaTracker) loadOrder(change *orderChange) (err error) {
	change.loaded = true
	if change.now, err = x.Record(x.order.ID, change.id); change.now == nil || err != nil {
		return err
	}
	change.was = x.before(change.now)
	if change.recomputeAllLines || !x.order.value(change.now, field.Approval).IsNull() {
		changed := map[crm.RecordID]bool{}
		for _, demand := range change.lines {
			changed[demand.line.ID] = true
		}
		for l, err := range x.order.children(x.Draft, change.id, "order_line") {
			if err != nil {
				return err
			}
			if !changed[l.ID] {
				change.lines = append(change.lines, &lineDemand{line: l})
			}
		}
	}
	slices.SortFunc(change.lines, func(a, b *lineDemand) int { return strings.Compare(string(a.line.ID[:]), string(b.line.ID[:])) })
	change.shipsGoods = x.inventoryPhase(change.now) == "shipped" && x.inventoryPhase(change.was) != "shipped"
	return nil
}

// setOrderField sets a field of the order and reloads it.
func (x *quotaTracker) setOrderField(change *orderChange, name string, v crm.Value) (err error) {
	x.order.setIfValid(x.Draft, change.now, name, v)
	change.now, err = x.Record(x.order.ID, change.id)
	return err
}

// release frees the inventory and credit that the order no longer needs. It runs for all orders before
// reserve does, so that one order can use what another frees.
func (x *quotaTracker) release(change *orderChange) error {
	for _, demand := range change.lines {
		if err := x.releaseLine(change, demand); err != nil {
			return err
		}
	}
	x.retainCredit(change)
	return nil
}

func (x *quotaTracker) reserve(change *orderChange) error {
	for _, demand := range change.lines {
		if err := x.reserveLine(change, demand); err != nil {
			return err
		}
	}
	return x.checkCredit(change)
}

// addShortfall records insufficient inventory.
func (change *orderChange) addShortfall(item, site string) {
	if text := fmt.Sprintf("%s: not enough stock at %s", item, site); !slices.Contains(change.shortfalls, text) {
		change.shortfalls = append(change.shortfalls, text)
	}
}

// updateApproval sets the order's approval status and shortfall.
func (x *quotaTracker) updateApproval(change *orderChange) error {
	e, shortfallText := x.order, strings.Join(change.shortfalls[:min(len(change.shortfalls), maxShortfalls)], "; ")
	if n := len(change.shortfalls) - maxShortfalls; n > 0 {
		shortfallText += fmt.Sprintf("; and %d more", n)
	}
	state := e.value(change.now, field.Approval).Str()
	wasUnapproved := change.was != nil && slices.Contains([]string{"waiting", "refused"}, e.value(change.was, field.Approval).Str())
	approvalChanged := change.was != nil && e.value(change.was, field.Approval).Str() != state
	approval := "waiting"
	fail := func(code crm.Code, message string) error {
		return reject(x.Draft, e, change.now, &crm.Error{Code: code, Message: message})
	}
	isDraft := e.value(change.now, field.Status).Str() == "draft"
	switch {
	case state == "refused" && isDraft && wasUnapproved: // the reason stays until the order is placed again
		approval = state
	case shortfallText == "" && state == "refused" && approvalChanged:
		return fail(crm.CodeGuard, "the order no longer needs approval; cancel it instead of rejecting it")
	case shortfallText == "" && state == "approved":
		approval = state
	case shortfallText == "":
		approval = ""
	case wasUnapproved && change.shipsGoods && (x.Optimistic() || x.AtMaster()):
		return fail(crm.CodeApproval, "the order cannot be shipped until head office approves it: "+shortfallText)
	case wasUnapproved && change.issuesInvoice:
		return fail(crm.CodeApproval, "the order cannot be invoiced until head office approves it: "+shortfallText)
	case state == "refused" && approvalChanged && x.inventoryPhase(change.now) == "shipped":
		return fail(crm.CodeGuard, "the goods have already shipped; approve the order and create a return")
	case state == "refused" && approvalChanged:
		approval = state
	}
	if approval == state && shortfallText == e.value(change.now, field.Shortfall).Str() {
		return nil
	}
	v := crm.Value{}
	if approval != "" {
		v = crm.ChoiceValue(approval)
	}
	e.setIfValid(x.Draft, change.now, field.Approval, v)
	e.setIfValid(x.Draft, change.now, field.Shortfall, crm.TextValue(shortfallText))
	if state != approval {
		e.setIfValid(x.Draft, change.now, field.ApprovalReason, crm.Value{})
	}
	return nil
}
