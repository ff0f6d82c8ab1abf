package derive

import (
	"github.com/tradepost-crm/tradepost/crm"
	"github.com/tradepost-crm/tradepost/crm/field"
)

// applyReturns adds resalable returned goods to the allocation of the receiving site.
func (x *quotaTracker) applyReturns() error {
	returnEntity, lineEntity := x.order.entityNamed(x.Draft, "return_order"), x.order.entityNamed(x.Draft, "return_order_line")
	if !returnEntity.isChildOf("order") || !lineEntity.isChildOf("return_order") || lineEntity.compatibleField(field.Restocked) == nil {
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
			if !returnEntity.fieldsChanged(was, now, []string{field.Status}) {
				continue
			}
			if returnEntity.value(now, field.Status).Str() == "received" &&
				(was == nil || returnEntity.value(was, field.Status).Str() != "received") {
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
	return !r.Deleted && returnEntity.value(r, field.Status).Str() == "received"
}

// restock updates the allocation with the change in the line's restocked quantity.
func (x *quotaTracker) restock(returnEntity, lineEntity entity, returnOrder, l *crm.Record) error {
	was := x.before(l)
	oldAllocation, oldQuantity := x.restockedAllocation(returnEntity, lineEntity, x.before(returnOrder), was)
	quantity := crm.Value{}
	switch {
	case !isReceived(returnEntity, returnOrder) || l.Deleted:
	case lineEntity.redirectedByMerge(was, l, field.Product):
		quantity = oldQuantity
	case lineEntity.value(l, field.Condition).Str() != "damaged" && lineEntity.value(l, field.Quantity).Int() > 0:
		a, err := x.Record(x.allocation.ID, AllocationID(returnEntity.value(returnOrder, field.Site).Str(), lineEntity.Row(l).Link(field.Product)))
		if err != nil {
			return err
		}
		if a != nil {
			quantity = lineEntity.value(l, field.Quantity)
		}
	}
	if lineEntity.value(l, field.Restocked).Equal(quantity) && oldAllocation.IsZero() && quantity.IsNull() {
		return nil
	}
	lineEntity.setIfValid(x.Draft, l, field.Restocked, quantity)
	l, err := x.Record(lineEntity.ID, l.ID)
	if err != nil {
		return err
	}
	newAllocation, newQuantity := x.restockedAllocation(returnEntity, lineEntity, returnOrder, l)
	return x.moveUsage(x.allocation, field.Returned, oldAllocation, oldQuantity, newAllocation, newQuantity)
}

// restockedAllocation returns the ID of the allocation that a return line's goods were added to, and their
// quantity.
func (x *quotaTracker) restockedAllocation(returnEntity, lineEntity entity, returnOrder, l *crm.Record) (crm.RecordID, crm.Value) {
	if returnOrder == nil || l == nil || returnOrder.Deleted || l.Deleted || lineEntity.value(l, field.Restocked).IsNull() {
		return crm.RecordID{}, crm.Value{}
	}
	site := returnEntity.value(returnOrder, field.Site).Str()
	return AllocationID(site, lineEntity.Row(l).Link(field.Product)), lineEntity.value(l, field.Restocked)
}
