package sim

import (
	"fmt"
	"slices"
	"strconv"
	"strings"

	"github.com/tradepost-crm/tradepost/crm"
	"github.com/tradepost-crm/tradepost/crm/history"
	"github.com/tradepost-crm/tradepost/crm/sales"
)

// documentDate is the date of every document that a script creates.
const documentDate = "2026-03-02"

// setStatus returns the builder of a verb that sets a document's status: cancel order/b1.
func setStatus(status string) func(*opBuilder) error {
	return func(b *opBuilder) error { return b.patch("status", status) }
}

// reprice sets the price of a line: reprice order_line/b1.1 12.
func (b *opBuilder) reprice() error { return b.patch("unit_price", b.words[2]) }

// pay records a payment for an invoice: pay invoice/b1 payment/e7 amount=20 ...
func (b *opBuilder) pay() error {
	b.words = append([]string{"make", b.words[2], "invoice=" + b.words[1], "payment_date=" + documentDate}, b.words[3:]...)
	return b.make()
}

// convert creates a shipment, invoice or credit note from what remains of its source, as the application
// does: invoice order/b1 invoice/e7 [quantity=1] [status=draft]. A quantity selects that much of line 1. The
// new lines are named after their document and position, such as invoice_line/e7.1.
func (b *opBuilder) convert() error {
	op, _, _, err := b.newOp(crm.OpPatch)
	if err != nil {
		return err
	}
	source, err := b.r.Record(op.Entity, op.Record)
	if err != nil {
		return err
	}
	if source.Deleted {
		return &crm.Error{Code: crm.CodeDeleted, Item: b.words[1]}
	}
	c, err := b.conversion(source)
	if err != nil {
		return err
	}
	edit, err := c.Edit(b.r)
	if err != nil {
		return err
	}
	for i, op := range edit.Ops { // replace the derived IDs, so that later steps can name the records
		op.Record = idOf(b.words[2])
		if i > 0 {
			op.Record = idOf(fmt.Sprintf("%s.%d", strings.Replace(b.words[2], "/", "_line/", 1), i))
		}
		for j, in := range op.Cells {
			if in.Value.Link() == edit.Created.ID {
				op.Cells[j].Value = crm.LinkValue(idOf(b.words[2]))
			}
		}
		b.edit.Ops = append(b.edit.Ops, op)
	}
	return nil
}

// conversion parses the arguments of convert.
func (b *opBuilder) conversion(source *crm.Record) (*sales.DocumentConversion, error) {
	target, err := entityOf(b.r.Schema(), b.words[2])
	if err != nil {
		return nil, err
	}
	c := &sales.DocumentConversion{From: source, Target: target.Name, Requester: b.edit.ID.Actor(), Today: crm.DateDays(20_514)}
	for _, word := range b.words[3:] {
		switch name, value, _ := strings.Cut(word, "="); name {
		case "status":
			c.Overrides = append(c.Overrides, crm.Input{Field: target.Field(name).ID, Value: crm.ChoiceValue(value)})
		case "quantity":
			n, err := strconv.ParseInt(value, 10, 64)
			if err != nil {
				return nil, err
			}
			c.Portions = append(c.Portions, sales.Portion{Line: "1", Quantity: crm.DecimalValue(n, 0, "")})
		default:
			return nil, &crm.Error{Code: crm.CodeUnknownField, Item: name}
		}
	}
	return c, nil
}

// undo reverts an earlier edit, as far as the node's history allows: undo 17.
func (b *opBuilder) undo() error {
	n, err := strconv.Atoi(b.words[1])
	if err != nil {
		return err
	}
	b.edit.Undoes = EditID(n)
	if undone := b.workload.sim.history.Edit(b.edit.Undoes); undone != nil {
		for _, op := range undone.Ops {
			if _, done := b.edit.Screens[recordOf(op)]; done {
				continue
			}
			if err := b.undoIn(op.Entity, op.Record); err != nil {
				return err
			}
		}
	}
	if len(b.edit.Ops) == 0 {
		return &crm.Error{Code: crm.CodeNotFound, Item: "edit " + b.words[1]}
	}
	return nil
}

// undoIn appends the ops that revert the undone edit in one record.
func (b *opBuilder) undoIn(entity crm.EntityID, id crm.RecordID) error {
	rec, err := b.r.Record(entity, id)
	if rec == nil || err != nil {
		return err
	}
	past, err := b.r.History(rec)
	if err != nil {
		return err
	}
	merge, err := b.r.Record(crm.EntityMerge, crm.MergeID(entity, id))
	if err != nil {
		return err
	}
	steps := history.Steps(rec, past)
	i := slices.IndexFunc(steps, func(s history.Step) bool { return s.Stamp.Actor == b.edit.Undoes.Actor() })
	if i < 0 {
		return nil
	}
	screen := b.authorScreen(rec)
	b.edit.Screens[keyOf(rec)] = screen
	ops, _ := history.Undo(b.r.Schema().EntityByID(entity), rec, past, merge, steps[i].Stamp.Node, steps[i].Stamp.Seq)
	for _, op := range ops {
		op.BaseVersion = screen.Version
		b.edit.Ops = append(b.edit.Ops, op)
	}
	return nil
}

// countBusiness adds the acknowledged operations, the collisions and the repeated undos to the counts.
func (sim *simulation) countBusiness() {
	h := sim.history
	for e := range h.acked() {
		sim.count("operation " + e.Operation)
	}
	for d := range h.survivingDecisions() {
		if d.Outcome.Code == crm.CodeIssued && d.Outcome.Kind == crm.Parked {
			sim.count("collision " + string(crm.CodeIssued))
		}
		if slices.ContainsFunc(d.Mutation.Ops, func(op crm.Op) bool { return h.NewestTimeline().repeatsUndo(d, op) }) {
			sim.count("collision repeated_undo")
		}
	}
	for _, item := range h.finalState().all(crm.EntityReview) {
		if name := item.Value(crm.ReviewInvariant).Str(); name != "" {
			sim.count("collision " + name)
		}
	}
}
