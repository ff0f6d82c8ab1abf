package records

import (
	"context"
	"fmt"
	"slices"
	"sort"

	"github.com/tradepost-crm/tradepost/app"
	"github.com/tradepost-crm/tradepost/client/api"
	"github.com/tradepost-crm/tradepost/crm"
)

// rowsOf returns the corrections of the records that the ops save.
func rowsOf(ops []crm.OpJSON, rows map[string]api.Fields) corrections {
	out := corrections{}
	for _, op := range ops {
		if fields, ok := rows[op.Record]; ok && setsFields(op) {
			out[op.Record] = fields
		}
	}
	return out
}

// checkRows returns an error unless the item with the ID saves every record in rows.
func checkRows(rd *app.Reader, id crm.RecordID, rows map[string]api.Fields) error {
	entries, err := entriesUpTo(rd, id)
	if err == nil && len(rowsOf(combinedOps(entries), rows)) < len(rows) {
		return app.Invalid("rows", skipStale)
	}
	return err
}

// nameRefusedRow starts the refusal of an edit of several rows with the title of the first row that causes it. req is the
// result of buildApplyEdit for entry. If no row can be identified, the refusal is unchanged.
func nameRefusedRow(ctx context.Context, c *app.Call, entry *crm.Record, req crm.Request, refusal error) error {
	e := app.ErrorOf(refusal)
	if len(req.Ops) < 3 || e.Code != crm.CodeRule {
		return refusal
	}
	ops, closing := req.Ops[:len(req.Ops)-1], req.Ops[len(req.Ops)-1:]
	i := sort.Search(len(ops), func(i int) bool {
		decision, _ := c.Try(ctx, func(_ *app.Reader, ed *app.Edit) error { // after any other error, the message differs
			ed.Intent, ed.Guards, ed.Ops = req.Intent, req.Guards, slices.Concat(ops[:i+1], closing)
			return nil
		})
		return decision.Outcome.Message == e.Message
	})
	isOtherRow := func(op crm.Op) bool { return op.Entity == ops[i].Entity && op.Record != ops[i].Record }
	if i == len(ops) || !slices.ContainsFunc(ops, isOtherRow) {
		return refusal
	}
	title, err := app.Query(ctx, c, func(rd *app.Reader) (string, error) {
		v, err := newHeldView(rd, []*crm.Record{entry})
		if err != nil || v.ops[ops[i].Ref()] == nil {
			return "", err
		}
		rd.DiscloseRefs(ops[i].Ref())
		row, err := v.row(rd.Schema().EntityByID(ops[i].Entity), ops[i].Record)
		return row.Title(), err
	})
	if err != nil || title == "" {
		return refusal
	}
	e.Message = fmt.Sprintf("%q: %s", title, e.Message)
	return &e
}

// isBlockedImport reports whether a rule holds the entry's batch of imported business data. Such a batch joins no dispute.
func isBlockedImport(schema *crm.Schema, entry *crm.Record) bool {
	if !holdsImport(entry) || crm.DisputeKindOf(entry) != "" || entry.Value(crm.ReviewCode).Str() != string(crm.CodeRule) {
		return false
	}
	needsOwnReview := func(op crm.OpJSON) bool { return !schema.Entity(op.Entity).IsBusinessData() }
	return kindOfEntry(entry) == "parked" && !slices.ContainsFunc(parseReviewOps(entry.Value(crm.ReviewOps).Str()), needsOwnReview)
}
