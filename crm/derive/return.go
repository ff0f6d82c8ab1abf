package derive

import "github.com/tradepost-crm/tradepost/crm"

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
	for _, l := range lines {
		returnOrder, err := x.Record(returnEntity.ID, lineEntity.parent(l))
		if returnOrder == nil || err != nil {
			return err
		}
		if err := x.restock(returnEntity, lineEntity, returnOrder, l); err != nil {
			return err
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
				if err := returnEntity.setAuthorSite(x.Draft, now); err != nil {
					return nil, err
				}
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
		a, err := x.Record(x.allocation.ID, AllocationID(returnEntity.value(returnOrder, "site").Str(), lineEntity.Row(l).Link("product")))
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
	return AllocationID(returnEntity.value(returnOrder, "site").Str(), lineEntity.Row(l).Link("product")), lineEntity.value(l, "restocked")
}
