package derive

import (
	"slices"

	"github.com/tradepost-crm/tradepost/crm"
	"github.com/tradepost-crm/tradepost/crm/decide"
	"github.com/tradepost-crm/tradepost/crm/field"
	"github.com/tradepost-crm/tradepost/crm/invariant"
)

// A fulfillmentKind describes a document type whose lines fulfill order lines: shipments or invoices. Each
// order line stores the fulfilled quantity, and the order stores an overall status.
type fulfillmentKind struct {
	docEntity      string   // entity whose lines link to order lines
	activeStatuses []string // statuses in which a document counts toward the fulfilled quantity
	quantityField  string   // order line field that holds the fulfilled quantity
	statusField    string   // order field that holds the overall status
}

var fulfillmentKinds = [...]fulfillmentKind{
	{"shipment", []string{"in_transit", "delivered"}, field.Shipped, field.ShipmentStatus},
	{"invoice", []string{"draft", "issued"}, field.Invoiced, field.InvoiceStatus},
}

// fulfillmentEntities are the entities whose changes can affect fulfillment.
var fulfillmentEntities = []string{"order", "order_line", "shipment", "shipment_line", "invoice", "invoice_line", "credit_note"}

// counts reports whether the document r counts toward the fulfilled quantities.
func (f fulfillmentKind) counts(doc entity, r *crm.Record) bool {
	return slices.Contains(f.activeStatuses, doc.value(r, field.Status).Str()) && !invariant.FullyCredited(doc.Entity, r)
}

// updateFulfillment recomputes the shipped and invoiced quantities of order lines. An entered shipped
// quantity is kept until a shipment line refers to the order line.
func updateFulfillment(d *decide.Draft) error {
	line := entity{d.Schema().Entity("order_line")}
	if !line.isChildOf("order") {
		return nil
	}
	for _, f := range fulfillmentKinds {
		lines, err := f.affectedLines(d, line)
		if err != nil {
			return err
		}
		for _, item := range lines.list {
			if err := f.updateQuantity(d, item); err != nil {
				return err
			}
		}
	}
	order, orders := line.entityNamed(d, "order"), recomputeSet{}
	for was, now := range d.Changes() {
		switch {
		case now.Entity == line.ID:
			needsUpdate := was != nil || line.anySet(now, field.Shipped, field.Invoiced)
			if !needsUpdate { // the order still needs an update if it has a shipment or invoice status; most imported orders have neither
				parent, err := d.Record(order.ID, line.parent(now))
				if err != nil {
					return err
				}
				needsUpdate = parent != nil && order.anySet(parent, field.ShipmentStatus, field.InvoiceStatus)
			}
			if needsUpdate {
				orders.addParent(d, line, was, now, []string{field.Quantity, field.Shipped, field.Invoiced})
			}
		case now.Entity == order.ID && was != nil && order.fieldsChanged(was, now, []string{field.Status}):
			orders.add(now.ID, order, 0)
		default:
			if err := orders.addCreditedOrders(d, was, now); err != nil {
				return err
			}
		}
	}
	for _, item := range orders.list {
		if err := order.updateOrderProgress(d, item); err != nil {
			return err
		}
	}
	return nil
}

// anySet reports whether any of the fields has a value.
func (e entity) anySet(r *crm.Record, names ...string) bool {
	return slices.ContainsFunc(names, func(name string) bool { return !e.value(r, name).IsNull() })
}

// lineEntity returns the entity of the document's lines, or a nil entity if they do not link to order
// lines.
func (f fulfillmentKind) lineEntity(d *decide.Draft, line entity) entity {
	docLine := line.entityNamed(d, f.docEntity+lineSuffix)
	if !docLine.isChildOf(f.docEntity) || docLine.Field(field.OrderLine) == nil || docLine.Field(field.OrderLine).Target != line.Name {
		return entity{}
	}
	return docLine
}

// affectedLines returns the order lines whose fulfilled quantity may have changed.
func (f fulfillmentKind) affectedLines(d *decide.Draft, line entity) (lines recomputeSet, err error) {
	docLine, doc := f.lineEntity(d, line), line.entityNamed(d, f.docEntity)
	if docLine.Entity == nil {
		return lines, nil
	}
	lineChanged := func(was, now *crm.Record) bool {
		return docLine.fieldsChanged(was, now, []string{field.Quantity}) ||
			docLine.Row(was).Link(field.OrderLine) != docLine.Row(now).Link(field.OrderLine)
	}
	for was, now := range d.Changes() {
		switch {
		case now.Entity == docLine.ID && lineChanged(was, now):
			lines.add(docLine.Row(now).Link(field.OrderLine), line, 0)
			if was != nil {
				lines.add(docLine.Row(was).Link(field.OrderLine), line, 0)
			}
		case now.Entity == line.ID && (was != nil || !line.value(now, f.quantityField).IsNull()) && line.fieldsChanged(was, now, []string{f.quantityField}):
			lines.add(now.ID, line, 0)
		case now.Entity == doc.ID && was != nil &&
			(doc.fieldsChanged(was, now, []string{field.Status}) || f.counts(doc, was) != f.counts(doc, now)):
			for l, err := range doc.children(d, now.ID, docLine.Name) {
				if err != nil {
					return lines, err
				}
				lines.add(docLine.Row(l).Link(field.OrderLine), line, 0)
			}
		}
	}
	return lines, nil
}

// isReferenced reports whether any document line links to the order line.
func (f fulfillmentKind) isReferenced(d *decide.Draft, line entity, r *crm.Record) (bool, error) {
	docLine := f.lineEntity(d, line)
	if docLine.Entity == nil {
		return false, nil
	}
	for _, err := range d.Children(crm.Child{Entity: docLine.Entity, Field: docLine.Field(field.OrderLine)}, r.ID) {
		return err == nil, err
	}
	return false, nil
}

// updateQuantity sets the fulfilled quantity of an order line.
func (f fulfillmentKind) updateQuantity(d *decide.Draft, item *recomputeItem) error {
	r, err := item.loadLive(d)
	if r == nil || err != nil {
		return err
	}
	docLine, doc := f.lineEntity(d, item.e), item.e.entityNamed(d, f.docEntity)
	sum, referenced := crm.DecimalValue(0, 0, ""), false
	for l, err := range d.Children(crm.Child{Entity: docLine.Entity, Field: docLine.Field(field.OrderLine)}, r.ID) {
		if err != nil {
			return err
		}
		referenced = true
		parent, err := d.Record(doc.ID, docLine.parent(l))
		if err != nil {
			return err
		}
		if parent == nil || parent.Deleted || !f.counts(doc, parent) {
			continue
		}
		next, ok := plus(sum, docLine.value(l, field.Quantity))
		if !ok {
			return reject(d, doc, parent, &crm.Error{Code: crm.CodeInvalid, Message: "the total quantity is too large; check the quantities"})
		}
		sum = next
	}
	switch {
	case referenced:
		item.e.setIfValid(d, r, f.quantityField, sum)
	case item.e.anyDerived(r, []string{f.quantityField}):
		item.e.setIfValid(d, r, f.quantityField, crm.Value{})
	}
	return nil
}

// updateOrderProgress sets an order's shipment status and invoice status.
func (e entity) updateOrderProgress(d *decide.Draft, item *recomputeItem) error {
	r, err := item.loadLive(d)
	if r == nil || err != nil {
		return err
	}
	line, lines := e.entityNamed(d, "order_line"), []*crm.Record(nil)
	for l, err := range e.children(d, r.ID, "order_line") {
		if err != nil {
			return err
		}
		lines = append(lines, l)
	}
	set := func(name, progress string) {
		v := crm.Value{}
		if progress != "" {
			v = crm.ChoiceValue(progress)
		}
		e.setIfValid(d, r, name, v)
	}
	set(field.ShipmentStatus, line.fulfillmentStatus(lines, field.Shipped))
	hasShipments := slices.ContainsFunc(lines, func(l *crm.Record) bool { return line.anyDerived(l, []string{field.Shipped}) })
	if err := e.updateShippedStatus(d, r.ID, hasShipments); err != nil {
		return err
	}
	invoiced := line.fulfillmentStatus(lines, field.Invoiced)
	if invoiced == "" || invoiced == "partly" {
		if refunded, err := e.isRestRefunded(d, r.ID, lines); err != nil {
			return err
		} else if refunded {
			invoiced = "credited"
		}
	}
	set(field.InvoiceStatus, invoiced)
	return nil
}

// fulfillmentStatus compares the fulfilled quantity in each line's quantityField with the ordered
// quantity. It returns "partly", "all", "too_much", or "" if nothing is fulfilled.
func (e entity) fulfillmentStatus(lines []*crm.Record, quantityField string) string {
	none, all, exceeded := true, true, false
	for _, l := range lines {
		ordered, n := e.value(l, field.Quantity), e.value(l, quantityField)
		if ordered.Int() <= 0 {
			continue // returned goods and text-only lines
		}
		none, all, exceeded = none && n.Int() <= 0, all && crm.Compare(n, ordered) >= 0, exceeded || crm.Compare(n, ordered) > 0
	}
	switch {
	case exceeded:
		return "too_much"
	case none:
		return ""
	case all:
		return "all"
	}
	return "partly"
}

// updateShippedStatus marks a confirmed order as shipped once its shipments cover all of it, and reverts
// that if they no longer do. The status is derived because two branches may each have shipped a part
// without knowing of the other.
func (e entity) updateShippedStatus(d *decide.Draft, id crm.RecordID, hasShipments bool) error {
	r, err := d.Record(e.ID, id)
	if err != nil {
		return err
	}
	status, progress := e.value(r, field.Status).Str(), e.value(r, field.ShipmentStatus).Str()
	fullyShipped := progress == "all" || progress == "too_much"
	switch {
	case hasShipments && fullyShipped && status == "confirmed":
		e.setIfValid(d, r, field.Status, crm.ChoiceValue("shipped"))
		if e.hasEnteredValue(r, field.ShippedDate) {
			return nil
		}
		last, err := e.lastShippedDate(d, id)
		if err != nil {
			return err
		}
		e.setIfValid(d, r, field.ShippedDate, last)
	case !fullyShipped && status == "shipped" && e.anyDerived(r, []string{field.Status}):
		e.setIfValid(d, r, field.Status, crm.ChoiceValue("confirmed"))
		if e.anyDerived(r, []string{field.ShippedDate}) {
			e.setIfValid(d, r, field.ShippedDate, crm.Value{})
		}
	}
	return nil
}

// lastShippedDate returns the date of the order's latest shipment.
func (e entity) lastShippedDate(v childReader, id crm.RecordID) (last crm.Value, err error) {
	shipment := entity{v.Schema().Entity("shipment")}
	for r, err := range shipment.under(v, e.Name, id) {
		if err != nil {
			return last, err
		}
		if slices.Contains(fulfillmentKinds[0].activeStatuses, shipment.value(r, field.Status).Str()) {
			last = maxValue(last, shipment.value(r, field.ShippedDate))
		}
	}
	return last, nil
}
