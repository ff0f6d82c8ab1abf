package derive

import (
	"fmt"
	"slices"

	"github.com/tradepost-crm/tradepost/crm"
)

// applyReturns adds resalable returned goods to the allocation of the receiving site.
func (x *quotaTracker) applyReturns() error {
	returnEntity, lineEntity := x.order.entityNamed(x.Draft, "return_order"), x.order.entityNamed(x.Draft, "return_order_line")
	if !returnEntity.isChildOf("order") || !lineEntity.isChildOf("return_order") || lineEntity.compatibleField("restocked") == nil {
		return nil
	}
	lines, err := x.changedReturnLines(returnEntity, lineEntity)
	if err != nil {
		return err
	}
	checked := map[crm.RecordID]bool{}
	for _, l := range lines {
		returnOrder, err := x.Record(returnEntity.ID, lineEntity.parent(l))
		if returnOrder == nil || err != nil {
			return err
		}
		if err := x.restock(returnEntity, lineEntity, returnOrder, l); err != nil {
			return err
		}
		if order := returnEntity.parent(returnOrder); !checked[order] && isReceived(returnEntity, returnOrder) {
			checked[order] = true
			if err := x.checkReturned(returnEntity, lineEntity, order, false); err != nil {
				return err
			}
		}
	}
	for _, change := range x.orders {
		mayShrink := slices.ContainsFunc(change.lines, func(demand *lineDemand) bool { return x.before(demand.line) != nil })
		if mayShrink && !checked[change.id] {
			if err := x.checkReturned(returnEntity, lineEntity, change.id, true); err != nil {
				return err
			}
		}
	}
	return nil
}

// changedReturnLines returns the return lines that changed or whose return changed.
func (x *quotaTracker) changedReturnLines(returnEntity, lineEntity entity) (lines []*crm.Record, err error) {
	seen := map[crm.RecordID]bool{}
	add := func(l *crm.Record) {
		if !seen[l.ID] {
			seen[l.ID], lines = true, append(lines, l)
		}
	}
	for was, now := range x.Changes() {
		switch now.Entity {
		case lineEntity.ID:
			add(now)
		case returnEntity.ID:
			if !returnEntity.fieldsChanged(was, now, []string{"status"}) {
				continue
			}
			if returnEntity.value(now, "status").Str() == "received" && (was == nil || returnEntity.value(was, "status").Str() != "received") {
				returnEntity.setIfValid(x.Draft, now, "site", crm.TextValue(x.Site()))
			}
			for l, err := range returnEntity.children(x.Draft, now.ID, lineEntity.Name) {
				if err != nil {
					return nil, err
				}
				add(l)
			}
		}
	}
	return lines, nil
}

func isReceived(returnEntity entity, r *crm.Record) bool {
	return !r.Deleted && returnEntity.value(r, "status").Str() == "received"
}

// restock updates the allocation with the change in the line's restocked quantity.
func (x *quotaTracker) restock(returnEntity, lineEntity entity, returnOrder, l *crm.Record) error {
	was := x.before(l)
	oldAllocation, oldQuantity := x.restockedAllocation(returnEntity, lineEntity, x.before(returnOrder), was)
	quantity := crm.Value{}
	switch {
	case !isReceived(returnEntity, returnOrder) || l.Deleted:
	case lineEntity.redirectedByMerge(was, l, "product"):
		quantity = oldQuantity
	case lineEntity.value(l, "condition").Str() != "damaged" && lineEntity.value(l, "quantity").Int() > 0:
		a, err := x.Record(x.allocation.ID, AllocationID(returnEntity.value(returnOrder, "site").Str(), lineEntity.link(l, "product")))
		if err != nil {
			return err
		}
		if a != nil {
			quantity = lineEntity.value(l, "quantity")
		}
	}
	if lineEntity.value(l, "restocked").Equal(quantity) && oldAllocation.IsZero() && quantity.IsNull() {
		return nil
	}
	lineEntity.setIfValid(x.Draft, l, "restocked", quantity)
	l, err := x.Record(lineEntity.ID, l.ID)
	if err != nil {
		return err
	}
	newAllocation, newQuantity := x.restockedAllocation(returnEntity, lineEntity, returnOrder, l)
	return x.moveUsage(x.allocation, "returned", oldAllocation, oldQuantity, newAllocation, newQuantity)
}

// restockedAllocation returns the ID of the allocation that a return line's goods were added to, and their
// quantity.
func (x *quotaTracker) restockedAllocation(returnEntity, lineEntity entity, returnOrder, l *crm.Record) (crm.RecordID, crm.Value) {
	if returnOrder == nil || l == nil || returnOrder.Deleted || l.Deleted || lineEntity.value(l, "restocked").IsNull() {
		return crm.RecordID{}, crm.Value{}
	}
	return AllocationID(returnEntity.value(returnOrder, "site").Str(), lineEntity.link(l, "product")), lineEntity.value(l, "restocked")
}

// returnTotals holds the shipped and returned quantities of one product in an order.
type returnTotals struct {
	product           crm.RecordID
	shipped, returned crm.Value
	restocked         bool // some of the returned quantity was added to an allocation
}

// checkReturned rejects returning more of a product than the order shipped, which would let sites reserve
// inventory that does not exist. If onlyRestocked is true, only restocked products are checked, so the
// order can be corrected freely for the others.
func (x *quotaTracker) checkReturned(returnEntity, lineEntity entity, orderID crm.RecordID, onlyRestocked bool) error {
	order, err := x.Record(x.order.ID, orderID)
	if order == nil || err != nil {
		return err
	}
	productTotals, err := x.sumReturns(returnEntity, lineEntity, order)
	if err != nil {
		return err
	}
	for _, total := range productTotals {
		if crm.Compare(total.returned, total.shipped) <= 0 || onlyRestocked && !total.restocked {
			continue
		}
		productName, err := x.recordTitle("product", total.product)
		if err != nil {
			return err
		}
		return reject(x.Draft, x.order, order, &crm.Error{Code: crm.CodeInvalid, Message: fmt.Sprintf("cannot return %v of %s when %v were shipped: correct the return, or enter the shipped quantity on the order", total.returned, productName, total.shipped)})
	}
	return nil
}

// sumReturns returns the shipped and returned quantities of each product in the order's received returns.
// Products are listed by first appearance.
func (x *quotaTracker) sumReturns(returnEntity, lineEntity entity, order *crm.Record) (productTotals []*returnTotals, err error) {
	byProduct := map[crm.RecordID]*returnTotals{}
	for r, err := range x.order.children(x.Draft, order.ID, returnEntity.Name) {
		if err != nil {
			return nil, err
		}
		if !isReceived(returnEntity, r) {
			continue
		}
		for l, err := range returnEntity.children(x.Draft, r.ID, lineEntity.Name) {
			if err != nil {
				return nil, err
			}
			product := lineEntity.link(l, "product")
			total := byProduct[product]
			if total == nil {
				total = &returnTotals{product: product, shipped: crm.DecimalValue(0, 0, "")}
				byProduct[product], productTotals = total, append(productTotals, total)
			}
			total.restocked = total.restocked || !lineEntity.value(l, "restocked").IsNull()
			if n := lineEntity.value(l, "quantity"); n.Int() > 0 {
				total.returned, _ = plus(n, total.returned)
			}
		}
	}
	if len(productTotals) == 0 {
		return nil, nil
	}
	for l, err := range x.order.children(x.Draft, order.ID, "order_line") {
		if err != nil {
			return nil, err
		}
		total, n := byProduct[x.line.link(l, "product")], x.line.value(l, "shipped")
		if x.inventoryPhase(order) == "shipped" {
			n = maxValue(n, x.line.value(l, "quantity"))
		}
		if total != nil && n.Int() > 0 {
			total.shipped, _ = plus(total.shipped, n)
		}
	}
	return productTotals, nil
}
