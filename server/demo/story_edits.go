package demo

import (
	"context"
	"encoding/json"
	"fmt"
	"time"

	"github.com/tradepost-crm/tradepost/client"
	"github.com/tradepost-crm/tradepost/client/api"
	"github.com/tradepost-crm/tradepost/crm"
)

// Values that the story's users enter.
const (
	phoneBranch           = "+81 3 5555 0101" // entered at the branch; loses the conflict
	phoneHeadOffice       = "+44 20 7946 0199"
	website               = "https://meridian.example"
	descriptionHeadOffice = "Framework contract signed"
	uniqueSearchTerm      = "quillfeather"
	storyRegion           = "Storyland"
	stageHeadOffice       = "Closed Won"
	stageBranch           = "Closed Lost"
	noteInstant           = "2026-01-31T09:00:00Z"
	orderDay              = "2026-01-31"
	firstOrderLines       = 3
)

// makeEdits is step 3: the offline branch makes its edits, and then head office and another branch edit
// the same records.
func (s *story) makeEdits(ctx context.Context) error {
	client, err := s.localClient(s.offlineBranch)
	if err != nil {
		return err
	}
	w := &offlineWriter{s: s, c: client}
	w.patch(ctx, "account", s.sharedAccount, api.Fields{"phone": phoneBranch})
	w.patch(ctx, "account", s.sharedAccount, api.Fields{"website": website})
	w.createOrder(ctx, s.sharedAccount, firstOrderLines)
	w.createNote(ctx, s.sharedAccount)
	w.patch(ctx, "opportunity", s.opportunity, api.Fields{"stage": stageBranch})
	w.delete(ctx, "account", s.deletedAccount)
	s.localAccount = w.create(ctx, "account", api.Fields{"name": "Harbor Lane Optics"})
	for i := 0; w.err == nil && len(s.offlineSeqs) < storyEdits; i++ {
		switch i % 3 {
		case 0:
			w.createNote(ctx, s.localAccount)
		case 1:
			w.createOrder(ctx, s.localAccount, 1)
		case 2:
			w.patch(ctx, "account", s.localAccount, api.Fields{"description": fmt.Sprintf("Visited %d times", i)})
		}
	}
	if w.err != nil {
		return fmt.Errorf("edit %d at %s: %w", len(s.offlineSeqs)+1, s.offlineBranch.Name, w.err)
	}
	s.addRow(len(s.offlineSeqs) == storyEdits, fmt.Sprintf("%s makes %d edits while offline", s.offlineBranch.Name, storyEdits),
		fmt.Sprintf("%d saved locally, p50 %s", len(s.offlineSeqs), formatDuration(median(w.latencies))), "all saved to the local disk")
	return s.makeConflictingEdits(ctx)
}

// makeConflictingEdits has head office and an online branch edit the records that the offline branch has
// edited.
func (s *story) makeConflictingEdits(ctx context.Context) error {
	headOfficeClient, err := s.leaderClient(ctx)
	if err != nil {
		return err
	}
	fields := api.Fields{"phone": phoneHeadOffice, "description": descriptionHeadOffice}
	if _, err := headOfficeClient.Records().Patch(ctx, "account", s.sharedAccount, "", fields, waitForCommit); err != nil {
		return err
	}
	if _, err := headOfficeClient.Records().Patch(ctx, "opportunity", s.opportunity, "", api.Fields{"stage": stageHeadOffice}, waitForCommit); err != nil {
		return err
	}
	second, err := s.localClient(s.secondBranch)
	if err != nil {
		return err
	}
	got, err := second.Records().Patch(ctx, "account", s.deletedAccount, "", api.Fields{"description": "Wants to order again"}, waitForCommit)
	committed := err == nil && got.Saved == "committed"
	want := "committed while " + s.offlineBranch.Name + " is offline"
	s.addRow(committed, "head office and "+s.secondBranch.Name+" edit the same records", "committed", want)
	return err
}

// An offlineWriter makes edits in sequence and records each one. After the first error it does nothing.
type offlineWriter struct {
	s         *story
	c         *client.Client
	latencies []time.Duration
	err       error
}

// recordEdit records the latency and sequence number of an edit that was sent at start, and reports
// whether the edit succeeded. Any status other than "local" is an error, because the masters cannot have
// committed the edit.
func (w *offlineWriter) recordEdit(start time.Time, got api.WriteResult, err error) bool {
	switch {
	case w.err != nil:
	case err != nil:
		w.err = err
	case got.Saved != "local":
		w.err = fmt.Errorf("edit %d is saved %s, but the branch is offline", got.Seq, got.Saved)
	default:
		w.latencies = append(w.latencies, time.Since(start))
		w.s.offlineSeqs = append(w.s.offlineSeqs, got.Seq)
	}
	return w.err == nil
}

func (w *offlineWriter) patch(ctx context.Context, entity, id string, fields api.Fields) {
	if w.err != nil {
		return
	}
	start := time.Now()
	got, err := w.c.Records().Patch(ctx, entity, id, "", fields, 0)
	w.recordEdit(start, got.WriteResult, err)
}

func (w *offlineWriter) delete(ctx context.Context, entity, id string) {
	if w.err != nil {
		return
	}
	start := time.Now()
	got, err := w.c.Records().Delete(ctx, entity, id, "", 0)
	w.recordEdit(start, got.WriteResult, err)
}

func (w *offlineWriter) create(ctx context.Context, entity string, fields api.Fields) (id string) {
	if w.err != nil {
		return ""
	}
	start := time.Now()
	got, err := w.c.Records().Create(ctx, entity, fields, 0)
	if !w.recordEdit(start, got.WriteResult, err) || got.Item == nil {
		return ""
	}
	return got.Item.ID
}

func (w *offlineWriter) createNote(ctx context.Context, account string) {
	w.s.offlineTotals.notes++
	subject := fmt.Sprintf("%s call %d", uniqueSearchTerm, w.s.offlineTotals.notes)
	w.create(ctx, "activity", api.Fields{"kind": "note", "subject": subject, "at": noteInstant, "account": account})
}

// createOrder creates an order and its lines in one mutation.
func (w *offlineWriter) createOrder(ctx context.Context, account string, lines int) {
	if w.err != nil {
		return
	}
	order := w.s.c.newID().String()
	ops := []crm.OpJSON{{Op: "create", Entity: "order", Record: order, Fields: map[string]json.RawMessage{
		"account": mustJSON(account), "order_date": mustJSON(orderDay), "region": mustJSON(storyRegion),
	}}}
	for i := range lines {
		ops = append(ops, crm.OpJSON{Op: "create", Entity: "order_line", Record: w.s.c.newID().String(), Fields: map[string]json.RawMessage{
			"order":       mustJSON(order),
			"product":     mustJSON(w.s.product),
			"line_number": mustJSON(i + 1),
			"quantity":    mustJSON(i + 2),
			"unit_price":  mustJSON(euros(priceCents)),
		}})
		w.s.offlineTotals.lines++
		w.s.offlineTotals.cents += int64(i+2) * priceCents
	}
	start := time.Now()
	got, err := w.c.Records().Mutate(ctx, api.MutationRequest{Intent: "order.create", Ops: ops}, 0)
	w.recordEdit(start, got.WriteResult, err)
}

// queryOffline is step 4: lists, searches and reports include the pending edits.
func (s *story) queryOffline(ctx context.Context) error { return s.checkQueries(ctx, "while offline") }

// checkQueries checks a list, a search and a report at the offline branch against the edits made there.
func (s *story) checkQueries(ctx context.Context, phase string) error {
	conn, err := s.localClient(s.offlineBranch)
	if err != nil {
		return err
	}
	page, f, err := conn.Records().Page(ctx, "activity", client.Query{Filter: fmt.Sprintf(`subject.startsWith("%s")`, uniqueSearchTerm), Limit: 500})
	if err != nil {
		return err
	}
	hits, err := conn.Records().Search(ctx, uniqueSearchTerm, []string{"activity"}, 100)
	if err != nil {
		return err
	}
	report, _, err := conn.Reports().Run(ctx, api.ReportQuery{
		Entity: "order_line", Measure: "count as lines, sum(quantity*unit_price) as revenue",
		Filter: fmt.Sprintf("order.region == %q", storyRegion),
	})
	if err != nil {
		return err
	}
	totals := s.offlineTotals
	listed, wantNotes := fmt.Sprintf("%d (%d edits pending)", len(page.Items), f.Pending), fmt.Sprint(totals.notes)
	s.addRow(len(page.Items) == totals.notes, s.offlineBranch.Name+" lists its notes "+phase, listed, wantNotes)
	s.addRow(len(hits) == totals.notes, s.offlineBranch.Name+" searches its notes "+phase, fmt.Sprint(len(hits)), wantNotes)
	got := reportValue(report, "lines") + " lines, " + reportValue(report, "revenue") + " EUR"
	want := fmt.Sprintf("%d lines, %s EUR", totals.lines, crm.DecimalValue(totals.cents, 2, "").String())
	s.addRow(got == want, s.offlineBranch.Name+" reports its revenue "+phase, got, want)
	return nil
}

// reportValue returns the value of a column in a report's only row, without its currency. If there is no
// such value, it returns the number of rows instead.
func reportValue(r api.ReportResult, column string) string {
	for i, c := range r.Columns {
		if c.Name == column && len(r.Rows) == 1 {
			return formatValue(r.Rows[0][i])
		}
	}
	return fmt.Sprintf("%d rows", len(r.Rows))
}

func formatValue(v json.RawMessage) string {
	var money struct{ Amount string }
	if json.Unmarshal(v, &money) == nil && money.Amount != "" {
		return money.Amount
	}
	var text string
	if json.Unmarshal(v, &text) == nil {
		return text
	}
	return string(v)
}
