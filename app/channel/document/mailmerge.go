package document

import (
	"cmp"
	"context"
	"fmt"
	"runtime/debug"

	"github.com/tradepost-crm/tradepost/app"
	"github.com/tradepost-crm/tradepost/app/records"
	"github.com/tradepost-crm/tradepost/client/api"
	"github.com/tradepost-crm/tradepost/crm"
	"github.com/tradepost-crm/tradepost/crm/access"
)

// Limits on the memory of a mail merge.
const (
	maxPages     = 5 * api.MaxLetters
	maxMergeText = 4 << 20 // bytes in all letters
)

const (
	maxSmallMerge        = 5         // letters
	largeMergeOperations = 1_000_000 // enough for api.MaxLetters pages in a script that needs shaping
)

// largeMerge has an element while more than maxSmallMerge letters are rendered. All organizations of a host share it,
// as they share its memory.
var largeMerge = make(chan struct{}, 1)

// A mailMerge builds the result of one request.
type mailMerge struct {
	api.MailMerge
	in         api.MailMergeRequest
	stationery stationery
	drafts     []letter
	entries    []entry // one for each of Letters
}

// PreviewLetters returns a letter for each selected record in one PDF, and the records that get none. It changes
// nothing. The error has crm.CodeTooLarge for more than api.MaxLetters records.
func (r Renderer) PreviewLetters(ctx context.Context, c *app.Call, in Input[api.MailMergeRequest]) (api.MailMerge, error) {
	m, err := r.mailMerge(ctx, c, in.Body)
	return m.MailMerge, err
}

// CreateLetters is like PreviewLetters, and also logs each letter as an activity with its own PDF. It checks all
// activities before it creates the first. If it is interrupted, a retry with the same idempotency key logs the rest.
func (r Renderer) CreateLetters(ctx context.Context, c *app.Call, in Input[api.MailMergeRequest]) (api.MailMerge, error) {
	request, err := requestID(ctx, c)
	if err != nil {
		return api.MailMerge{}, err
	}
	m, err := r.mailMerge(ctx, c, in.Body)
	for i := 0; i < len(m.entries) && err == nil; i++ {
		e := &m.entries[i]
		e.id, e.hasMoreEdits = request.Derive(m.Letters[i].Record), i+1 < len(m.entries)
		m.Letters[i].Activity = c.Disclose("activity", e.id)
		err = e.check(ctx, c)
	}
	for i := 0; i < len(m.entries) && err == nil; i++ {
		if err = cmp.Or(ctx.Err(), c.CheckAccess()); err == nil {
			err = r.log(ctx, c, m.entries[i])
		}
		if problem := app.ErrorOf(err); err != nil && i > 0 && problem.Message != "" {
			problem.Message += fmt.Sprintf(" (the first %d of %d letters are on their timelines)", i, len(m.entries))
			err = &problem
		}
	}
	return m.MailMerge, err
}

func (r Renderer) mailMerge(ctx context.Context, c *app.Call, in api.MailMergeRequest) (*mailMerge, error) {
	m := &mailMerge{in: in, MailMerge: api.MailMerge{Letters: []api.Letter{}, Skipped: []api.SkippedLetter{}}}
	switch {
	case in.Records != nil && in.View+in.Filter+in.Sort != "":
		return m, app.Invalid("records", "give either records, or a view, filter and sort order")
	case in.Window != "" && in.Window != "left" && in.Window != "right":
		return m, app.Invalid("window", "%q is not left or right", app.Truncate(in.Window))
	}
	err := c.Read(ctx, m.read)
	if err == nil && m.isExport() {
		err = c.AuditExport(in.Entity, nil)
	}
	if err != nil {
		return m, err
	}
	if len(m.drafts) > maxSmallMerge {
		select {
		case largeMerge <- struct{}{}:
			defer func() { <-largeMerge }()
		case <-ctx.Done():
			return m, ctx.Err()
		}
		// The PDF library makes much garbage, and a host lets its heap grow to four times the live data.
		defer debug.SetGCPercent(debug.SetGCPercent(50))
		r.maxOperations = largeMergeOperations
	}
	t, err := r.typesetter()
	if err != nil {
		return m, err
	}
	pages, err := m.layOut(ctx, t)
	if c.AddCost(costPerFile + 10*len(pages)); err != nil || len(pages) == 0 {
		return m, err
	}
	file, err := r.file(cmp.Or(in.Template, m.entries[0].subject), pages)
	m.PDF = file.Content
	return m, err
}

func (m *mailMerge) isExport() bool { return len(m.in.Records) != 1 }

func (m *mailMerge) skip(r crm.Row, reason, message string) {
	m.Skipped = append(m.Skipped, api.SkippedLetter{Record: r.Record.ID.String(), Title: r.Title(), Reason: reason, Message: message})
}

// read selects the records and fills in their letters.
func (m *mailMerge) read(rd *app.Reader) error {
	c, err := newComposer(rd, m.in.MergeText)
	if err != nil {
		return err
	}
	if m.stationery, err = readStationery(rd); err != nil {
		return err
	}
	if m.in.Window != "" {
		m.stationery.windowRight = m.in.Window == "right"
	}
	selected, err := m.selectRecords(rd)
	if err != nil {
		return err
	}
	size := 0
	for _, r := range selected {
		if m.isExport() {
			if allowed, err := app.May(rd.Reader, access.Export, r.Entity, r.Record.ID); err != nil {
				return err
			} else if !allowed {
				disclose(rd, r)
				m.skip(r, "not_exportable", "you do not have permission to export this record; create its letter separately")
				continue
			}
		}
		l, err := c.letter(r)
		if err != nil {
			return err
		}
		if size += len(l.Subject) + len(l.HTML); size > maxMergeText {
			return &crm.Error{Code: crm.CodeTooLarge, Item: "records", Message: "the PDF has too much text; select fewer records"}
		}
		m.drafts = append(m.drafts, l)
	}
	return nil
}

func (m *mailMerge) selectRecords(rd *app.Reader) (selected []crm.Row, err error) {
	if !m.isExport() {
		r, err := readRecord(rd, m.in.Entity, m.in.Records[0])
		return []crm.Row{r}, err
	}
	selection := records.Selection{Filter: m.in.Filter, Sort: m.in.Sort}
	list, err := records.ParseList(rd, records.ListInput{Entity: m.in.Entity, View: m.in.View, Selection: selection})
	if err == nil {
		_, err = app.ExportReader(rd.Reader, list.Entity)
	}
	if err != nil {
		return nil, err
	}
	ids := m.in.Records
	if list.Limit = api.MaxLetters + 1; ids == nil {
		page, err := rd.ListFunc(list, func(rec *crm.Record) error { ids = append(ids, rec.ID.String()); return nil })
		if err != nil {
			return nil, err
		}
		rd.RecordsScanned += page.Scanned
	}
	if len(ids) > api.MaxLetters {
		message := fmt.Sprintf("a mail merge takes at most %d records; select fewer, or add a filter", api.MaxLetters)
		return nil, &crm.Error{Code: crm.CodeTooLarge, Item: "records", Message: message}
	}
	seen := map[crm.RecordID]bool{}
	for _, id := range ids {
		r, err := readRecord(rd, m.in.Entity, id)
		switch code := crm.CodeOf(err); {
		case code == crm.CodeNotFound || code == crm.CodeDeleted || code == crm.CodeErased:
			m.Skipped = append(m.Skipped, api.SkippedLetter{Record: id, Reason: "not_found", Message: app.ErrorOf(err).Message})
		case err != nil:
			return nil, err
		case !seen[r.Record.ID]:
			selected, seen[r.Record.ID] = append(selected, r), true
		}
	}
	return selected, nil
}

// layOut returns the pages of the letters that can be printed and delivered.
func (m *mailMerge) layOut(ctx context.Context, t typesetter) (all []*page, err error) {
	for _, l := range m.drafts {
		if err := ctx.Err(); err != nil {
			return nil, err
		}
		about := l.to.about
		address, deliverable := l.to.block(m.stationery.country)
		if !deliverable {
			m.skip(about, "no_address", "the recipient has no complete postal address")
			continue
		}
		f, err := l.layOut(t, m.stationery, address)
		if err != nil {
			return nil, err
		}
		switch pages, err := f.end(); {
		case err != nil:
			m.skip(about, "unprintable", app.ErrorOf(err).Message)
		case !f.addressFits:
			m.skip(about, "unprintable", "the address does not fit in the envelope's window; shorten it")
		case len(all)+len(pages) > maxPages:
			message := fmt.Sprintf("the letters have more than %d pages; select fewer records", maxPages)
			return nil, &crm.Error{Code: crm.CodeTooLarge, Item: "records", Message: message}
		default:
			m.Letters = append(m.Letters, api.Letter{
				Record:  about.Record.ID.String(),
				Title:   about.Title(),
				Address: address,
				Pages:   len(pages),
				Missing: l.Missing,
			})
			m.entries, all = append(m.entries, l.entry("letter", pages)), append(all, pages...)
		}
	}
	return all, nil
}
