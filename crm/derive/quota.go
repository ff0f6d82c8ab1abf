package derive

import (
	"fmt"
	"slices"

	"github.com/tradepost-crm/tradepost/crm"
	"github.com/tradepost-crm/tradepost/crm/decide"
	"github.com/tradepost-crm/tradepost/crm/field"
	"github.com/tradepost-crm/tradepost/crm/money"
)

// A quotaTracker checks orders against the stock that head office has allocated to their sites, and against the credit
// limits of their accounts. An order that exceeds either waits for approval, and the excess reserves nothing in the meantime.
//
// Stock uses the escrow method; see P. E. O'Neil, The Escrow Transactional Method, ACM TODS 11(4), 1986. An allocation,
// or quota, can be used only by its own site, so reservations made offline remain valid. Each order line stores what it
// has reserved, and each decision updates the allocation's sums incrementally. Credit needs no escrow, because a node
// that has an account has all of its orders, invoices and payments.
type quotaTracker struct {
	*decide.Draft
	orderEntities

	previous          map[crm.RecordRef]*crm.Record // previous state of changed records; nil if new
	orders            []*orderChange
	ordersByID        map[crm.RecordID]*orderChange // orders, indexed by ID
	transferredQuotas []crm.RecordID                // quotas whose amount was transferred by a merge or unmerge
}

// orderEntities interprets orders and their reservations, in a decision or outside of one.
type orderEntities struct{ order, line, allocation entity }

func orderEntitiesOf(s *crm.Schema) orderEntities {
	return orderEntities{entity{s.Entity("order")}, entity{s.Entity("order_line")}, entity{s.Entity("allocation")}}
}

// quotaManagedFields lists, by entity, the fields that only the quotaTracker sets. User input for them is
// discarded.
var quotaManagedFields = map[string][]string{
	"order": {field.Site, field.Shortfall, field.CreditUsed}, "order_line": {field.Held},
	"allocation":   {field.Returned, field.Reserved, field.Shipped, field.Free, field.Moved},
	"return_order": {field.Site}, "return_order_line": {field.Restocked},
}

// AllocationID returns the ID of the site's allocation of a product.
func AllocationID(site string, product crm.RecordID) crm.RecordID {
	return product.Derive("allocation " + site)
}

// FixedID returns the ID that a new record of e must have, if the ID is determined by its values. That
// applies to allocations (one per site and product), exchange rates (one per currency pair and day) and targets.
func FixedID(e *crm.Entity, cells []crm.Input) (crm.RecordID, bool) {
	switch e.Name {
	case money.RateEntity:
		return rateID(rateFromInputs(e, cells)), true
	case targetEntity:
		return TargetID(e.InputValue(cells, field.User).Link(), e.InputValue(cells, field.Month).Time()), true
	case "allocation":
		return AllocationID(e.InputValue(cells, field.Site).Str(), e.InputValue(cells, field.Product).Link()), true
	}
	return crm.RecordID{}, false
}

// allocationID returns the ID that the values of an allocation determine.
func (e entity) allocationID(r *crm.Record) crm.RecordID {
	return AllocationID(e.value(r, field.Site).Str(), e.Row(r).Link(field.Product))
}

// updateQuotas applies orders, shipments and returns to the allocations of their sites, and checks credit limits.
func updateQuotas(d *decide.Draft) error {
	affected := false
	for _, now := range d.Changes() {
		affected = affected || entityOf(d, now).affectsQuotas()
	}
	if !affected {
		return nil
	}
	x := &quotaTracker{Draft: d, previous: map[crm.RecordRef]*crm.Record{}, ordersByID: map[crm.RecordID]*orderChange{}}
	x.orderEntities = orderEntitiesOf(d.Schema())
	if x.allocation.Entity == nil || !x.line.isChildOf("order") {
		return nil
	}
	if err := x.collectChanges(); err != nil {
		return err
	}
	if err := x.applyReturns(); err != nil {
		return err
	}
	for _, step := range []func(*orderChange) error{x.loadOrder, x.release, x.reserve, x.updateApproval, x.storeCredit} {
		for _, change := range x.orders {
			if change.now == nil && change.loaded {
				continue // this replica does not have the order
			}
			if err := step(change); err != nil {
				return err
			}
		}
	}
	return x.updateAvailable()
}

// affectsQuotas reports whether a record of e can affect reservations.
func (e entity) affectsQuotas() bool {
	return quotaManagedFields[e.name()] != nil || e.name() == "invoice"
}

// collectChanges validates the changed quotas and collects the affected orders.
func (x *quotaTracker) collectChanges() error {
	for was, now := range x.Changes() {
		e := entityOf(x.Draft, now)
		if !e.affectsQuotas() {
			continue
		}
		x.previous[now.Ref()] = was
		x.discardManagedFieldInput(e, was, now)
		var err error
		switch e.name() {
		case "allocation":
			err = x.validateQuota(e, was, now)
		case "order":
			err = x.collectOrder(was, now)
		case "order_line":
			quantitiesChanged := e.fieldsChanged(was, now, []string{field.Quantity, field.Shipped})
			if quantitiesChanged || e.Row(was).Link(field.Product) != e.Row(now).Link(field.Product) || e.parent(was) != e.parent(now) {
				change := x.orderChange(e.parent(now))
				change.lines = append(change.lines, &lineDemand{line: now})
				if was != nil {
					x.orderChange(e.parent(was)) // recheck the line's previous order, whose shortfall may now be resolved
				}
			}
		case "invoice":
			if issuesNow(x.Draft, e, was, now) {
				err = x.markInvoicedOrders(e, now)
			}
			if e.fieldsChanged(was, now, []string{field.Paid, field.Credited}) ||
				e.Row(was).Link(field.Order) != e.Row(now).Link(field.Order) {
				x.markBillingChanged(e.Row(now).Link(field.Order))
				if was != nil {
					x.markBillingChanged(e.Row(was).Link(field.Order))
				}
			}
		}
		if err != nil {
			return err
		}
	}
	return nil
}

// markInvoicedOrders marks the orders that an invoice bills: its own, and those of its lines.
func (x *quotaTracker) markInvoicedOrders(e entity, invoice *crm.Record) error {
	mark := func(order crm.RecordID) {
		if !order.IsZero() {
			x.orderChange(order).issuesInvoice = true
		}
	}
	mark(e.Row(invoice).Link(field.Order))
	links := &linkReader{schema: x.Schema(), load: x.Record}
	for l, err := range e.children(x.Draft, invoice.ID, "invoice_line") {
		if err != nil {
			return err
		}
		if line := links.follow(entityOf(x.Draft, l).Row(l), field.OrderLine); line.Exists() {
			mark(line.Link(field.Order))
		}
	}
	return links.err
}

// before returns the record as it was before the mutation, or nil if it is new.
func (x *quotaTracker) before(r *crm.Record) *crm.Record {
	if was, changed := x.previous[r.Ref()]; changed {
		return was
	}
	return r
}

// discardManagedFieldInput discards user input in quotaManagedFields.
func (x *quotaTracker) discardManagedFieldInput(e entity, was, now *crm.Record) {
	for _, name := range quotaManagedFields[e.name()] {
		f := e.Field(name)
		if f == nil || name == field.Site && e.name() == "order" && x.AtMaster() {
			continue
		}
		if c := now.Cell(f.ID); c != nil && !c.Stamp.Derived() {
			v := crm.Value{}
			if was != nil {
				v = was.Value(f.ID)
			}
			x.Set(now, f.ID, v)
		}
	}
}

// validateQuota validates a change to an allocation.
func (x *quotaTracker) validateQuota(e entity, was, now *crm.Record) error {
	id := e.allocationID(now)
	if was != nil {
		if id != now.ID {
			return x.transferQuota(e, id, now)
		}
		if from := e.allocationID(was); from != id {
			return x.revertTransfer(e, from, now)
		}
	}
	if !e.fieldsChanged(was, now, []string{field.Granted}) {
		return nil
	}
	site, granted := e.value(now, field.Site).Str(), e.value(now, field.Granted)
	fail := func(code crm.Code, format string, args ...any) error {
		return x.Refuse(&crm.Error{Code: code, Item: e.Name, Message: fmt.Sprintf(format, args...)})
	}
	switch missing := e.checkRequired(now, field.Site, field.Granted); {
	case now.Deleted:
		return nil
	case missing != nil:
		return x.Refuse(missing)
	case id != now.ID:
		return fail(crm.CodeInvalid, "the ID is derived from the site and the product: it must be %s", id)
	case granted.Int() < 0:
		return fail(crm.CodeInvalid, "the amount must not be negative, but is %v", granted)
	}
	sites := x.Schema().EntityByID(crm.EntitySite)
	siteRecord, err := x.Lookup(sites, sites.FieldByID(crm.SiteName), crm.TextValue(site))
	if err != nil {
		return err
	}
	if siteRecord == nil {
		return fail(crm.CodeNotFound, "there is no site %q", site)
	}
	return nil
}

// transferQuota moves the quota of a merged product to the surviving record's quota. The
// reservations move as well, because the merge also updates the orders.
func (x *quotaTracker) transferQuota(e entity, to crm.RecordID, r *crm.Record) error {
	granted := e.value(r, field.Granted)
	x.transferredQuotas = append(x.transferredQuotas, r.ID)
	survivorQuota, err := x.Record(e.ID, to)
	if err != nil || granted.Int() == 0 {
		return err
	}
	if survivorQuota == nil {
		var cells []crm.Input
		for _, name := range []string{field.Site, field.Product, field.Granted} {
			if f := e.Field(name); f != nil && !r.Value(f.ID).IsNull() {
				cells = append(cells, crm.Input{Field: f.ID, Value: r.Value(f.ID)})
			}
		}
		err = x.Create(e.Entity, to, cells...)
	} else if !x.addGranted(e, survivorQuota, granted) {
		return nil
	}
	if sum, ok := plus(granted, e.value(r, field.Moved)); ok {
		e.setIfValid(x.Draft, r, field.Moved, sum)
	}
	x.Set(r, e.Field(field.Granted).ID, times(granted, 0))
	return err
}

// revertTransfer moves the transferred amount back to r after an unmerge.
func (x *quotaTracker) revertTransfer(e entity, from crm.RecordID, r *crm.Record) error {
	x.transferredQuotas = append(x.transferredQuotas, r.ID)
	survivorQuota, err := x.Record(e.ID, from)
	if survivorQuota == nil || err != nil {
		return err
	}
	restored := minValue(e.value(r, field.Moved), e.value(survivorQuota, field.Granted))
	if restored.Int() > 0 && x.addGranted(e, survivorQuota, times(restored, -1)) {
		x.addGranted(e, r, restored)
	}
	e.setIfValid(x.Draft, r, field.Moved, crm.Value{})
	return nil
}

// addGranted adds amount to the granted value. It reports false on overflow.
func (x *quotaTracker) addGranted(e entity, r *crm.Record, amount crm.Value) bool {
	sum, ok := plus(e.value(r, field.Granted), amount)
	if ok {
		x.transferredQuotas = append(x.transferredQuotas, r.ID)
		x.Set(r, e.Field(field.Granted).ID, sum)
	}
	return ok
}

// available returns the unused part of an allocation.
func (e entity) available(r *crm.Record) crm.Value {
	sum := e.capacity(r)
	for _, name := range []string{field.Reserved, field.Shipped} {
		if next, ok := plus(sum, times(e.value(r, name), -1)); ok {
			sum = next
		}
	}
	return sum
}

func (e entity) capacity(r *crm.Record) crm.Value {
	if sum, ok := plus(e.value(r, field.Granted), e.value(r, field.Returned)); ok {
		return sum
	}
	return e.value(r, field.Granted)
}

// moveUsage subtracts oldAmount from the named usage field, such as "reserved", of the quota from, and
// adds newAmount to that field of the quota to. The two quotas may be the same.
func (x *quotaTracker) moveUsage(e entity, name string, from crm.RecordID, oldAmount crm.Value, to crm.RecordID, newAmount crm.Value) error {
	oldAmount = times(oldAmount, -1)
	if from == to {
		newAmount, _ = plus(newAmount, oldAmount)
	} else if err := x.addUsage(e, from, name, oldAmount); err != nil {
		return err
	}
	return x.addUsage(e, to, name, newAmount)
}

// addUsage adds amount to the named usage field of a quota.
func (x *quotaTracker) addUsage(e entity, id crm.RecordID, name string, amount crm.Value) error {
	if id.IsZero() || amount.Int() == 0 {
		return nil
	}
	r, err := x.Record(e.ID, id)
	if r == nil || err != nil {
		return err
	}
	sum, ok := plus(e.value(r, name), amount)
	if !ok {
		return x.overflowError(e)
	}
	e.setIfValid(x.Draft, r, name, sum)
	return nil
}

func (x *quotaTracker) overflowError(e entity) error {
	return x.Refuse(&crm.Error{Code: crm.CodeInvalid, Item: e.Name, Message: "the amount is too large; check the quantities and prices"})
}

// updateAvailable sets the available amount of each changed quota, and rejects a reduction below what is
// already in use.
func (x *quotaTracker) updateAvailable() error {
	for was, now := range x.Changes() {
		e := entityOf(x.Draft, now)
		if e.name() != "allocation" {
			continue
		}
		available := e.available(now)
		x.Set(now, e.Field(field.Free).ID, available)
		if available.Int() < 0 && was != nil && !slices.Contains(x.transferredQuotas, now.ID) && crm.Compare(e.capacity(now), e.capacity(was)) < 0 {
			message := fmt.Sprintf("%s has reserved or used %v more than the new amount; "+
				"cancel orders first, or reduce the amount by less", e.value(now, field.Site), times(available, -1))
			return x.Refuse(&crm.Error{Code: crm.CodeGuard, Item: e.Name, Message: message})
		}
	}
	return nil
}

// plus adds two numbers, treating Null as zero. It reports false if the sum overflows or the currencies
// differ.
func plus(a, b crm.Value) (crm.Value, bool) {
	if b.IsNull() {
		return a, true
	}
	return crm.Add(a, b)
}

// times returns v × n, where n is -1, 0 or 1.
func times(v crm.Value, n int64) crm.Value {
	if v.IsNull() {
		return v
	}
	return crm.DecimalValue(v.Int()*n, v.Scale(), v.Currency())
}
