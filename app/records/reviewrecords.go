package records

import (
	"cmp"
	"encoding/json"
	"slices"
	"strings"

	"github.com/tradepost-crm/tradepost/app"
	"github.com/tradepost-crm/tradepost/client/api"
	"github.com/tradepost-crm/tradepost/crm"
	"github.com/tradepost-crm/tradepost/crm/derive"
	"github.com/tradepost-crm/tradepost/crm/field"
)

// maxHeldDocuments limits the documents that a summary lists for each entity.
const maxHeldDocuments = 100

// A heldView shows records with the values that held edits would give them. It validates nothing, and is only for display.
type heldView struct {
	rd       *app.Reader
	entries  []*crm.Record
	ops      map[crm.RecordRef][]crm.OpJSON
	byEntity map[crm.EntityID][]crm.RecordID // in the order of their first edits
}

func newHeldView(rd *app.Reader, entries []*crm.Record) (*heldView, error) {
	v := &heldView{rd: rd, entries: entries, ops: map[crm.RecordRef][]crm.OpJSON{}, byEntity: map[crm.EntityID][]crm.RecordID{}}
	for _, entry := range slices.SortedFunc(slices.Values(entries), crm.CompareEntries) {
		ops, err := heldOps(rd, entry)
		if err != nil {
			return nil, err
		}
		for _, op := range ops {
			e, id, err := rd.Schema().ParseSubject(op.Entity + ":" + op.Record)
			if err != nil || e.ID == crm.EntityReview { // the caller's schema omits the entities that they cannot read
				continue
			}
			if v.ops[e.Ref(id)] == nil {
				v.byEntity[e.ID] = append(v.byEntity[e.ID], id)
			}
			v.ops[e.Ref(id)] = append(v.ops[e.Ref(id)], op)
		}
	}
	return v, nil
}

// summarizeHeld describes the distinct records that the entries' edits change. Numbered documents come first.
func summarizeHeld(rd *app.Reader, entries []*crm.Record) ([]api.HeldRecords, error) {
	v, err := newHeldView(rd, entries)
	if err != nil {
		return nil, err
	}
	numbered, others := []api.HeldRecords{}, []api.HeldRecords{}
	for _, e := range rd.Schema().Entities {
		held := api.HeldRecords{Entity: e.Name, Count: len(v.byEntity[e.ID])}
		if held.Count == 0 {
			continue
		}
		for _, id := range v.byEntity[e.ID] {
			if v.deletes(e.Ref(id)) {
				held.Deleted++
			}
		}
		if held.Documents, err = v.documents(e); err != nil {
			return nil, err
		}
		if slices.ContainsFunc(e.Fields, func(f *crm.Field) bool { return f.Series != "" }) {
			numbered = append(numbered, held)
		} else {
			others = append(others, held)
		}
	}
	return append(numbered, others...), nil
}

// heldTitle returns the title that the entries' edits give to the record that they are about, or "".
func heldTitle(rd *app.Reader, entries []*crm.Record) (string, error) {
	shown := shownEntry(entries)
	e, id, parseErr := rd.Schema().ParseSubject(shown.Value(crm.ReviewEntity).Str() + ":" + shown.Value(crm.ReviewRecord).Str())
	v, err := newHeldView(rd, entries)
	if parseErr != nil || err != nil {
		return "", err
	}
	row, err := v.row(e, id)
	return row.Title(), err
}

func (v *heldView) deletes(ref crm.RecordRef) bool {
	ops := v.ops[ref]
	return len(ops) > 0 && slices.Contains([]string{"delete", "merge"}, ops[len(ops)-1].Op)
}

// row returns a record with its held values. It has no other values if it does not exist or the caller cannot read it.
func (v *heldView) row(e *crm.Entity, id crm.RecordID) (crm.Row, error) {
	rec := &crm.Record{Entity: e.ID, ID: id}
	stored, err := v.rd.Record(e.ID, id)
	if stored != nil {
		rec.Cells = slices.Clone(stored.Cells)
	}
	for _, op := range v.ops[rec.Ref()] {
		for name, raw := range op.Fields {
			f := e.Field(name)
			if f == nil || op.Op == "fill" && !rec.Value(f.ID).IsNull() {
				continue
			}
			if value, err := f.ParseJSON(raw); err == nil { // an invalid value can be the reason why the edit is held
				rec.SetCell(crm.Cell{Field: f.ID, Value: value})
			}
		}
	}
	if ops := v.ops[rec.Ref()]; stored == nil && len(ops) > 0 && (ops[0].Op == "create" || ops[0].Op == "fill") {
		setDefaults(e, rec)
	}
	return e.Row(rec), err
}

// setDefaults gives a new record the defaults that it gets when it is saved. Some, such as tax_included, affect its total.
func setDefaults(e *crm.Entity, rec *crm.Record) {
	for _, f := range e.Fields {
		if f.Default == "" || f.Retired || rec.Cell(f.ID) != nil {
			continue
		}
		if value, err := f.ParseText(f.Default); err == nil { // an invalid default can be the reason why the edit is held
			rec.SetCell(crm.Cell{Field: f.ID, Value: value})
		}
	}
}

// documents describes the first held records of e, if they have an amount and are not lines.
func (v *heldView) documents(e *crm.Entity) (out []api.HeldDocument, err error) {
	amount := cmp.Or(e.Field(field.Total), e.Field(field.Amount))
	if amount == nil || !amount.Money || strings.HasSuffix(e.Name, "_line") {
		return nil, nil
	}
	lines, err := v.heldLines(e)
	if err != nil {
		return nil, err
	}
	ids := v.byEntity[e.ID]
	for _, id := range ids[:min(len(ids), maxHeldDocuments)] {
		row, err := v.row(e, id)
		if err != nil {
			return nil, err
		}
		if err := v.setTotal(row, amount, lines[id]); err != nil {
			return nil, err
		}
		doc := api.HeldDocument{Record: id.String(), Title: row.Title(), Fields: map[string]json.RawMessage{}}
		if doc.Account, err = v.accountName(row); err != nil {
			return nil, err
		}
		for _, name := range []string{field.Status, field.Stage, amount.Name} {
			if row.Has(name) {
				raw, err := row.Display(name).MarshalJSON()
				if err != nil {
					return nil, err
				}
				doc.Fields[name] = app.Redact(raw)
			}
		}
		v.rd.DiscloseIDString(e.Name, doc.Record)
		out = append(out, doc)
	}
	return out, nil
}

// heldLines returns the lines that the edits create or change, by their document of entity e.
func (v *heldView) heldLines(e *crm.Entity) (map[crm.RecordID][]crm.Row, error) {
	line, out := v.rd.Schema().Entity(e.Name+"_line"), map[crm.RecordID][]crm.Row{}
	if line == nil {
		return out, nil
	}
	for _, id := range v.byEntity[line.ID] {
		row, err := v.row(line, id)
		if err != nil {
			return nil, err
		}
		if !v.deletes(line.Ref(id)) {
			out[row.Link(e.Name)] = append(out[row.Link(e.Name)], row)
		}
	}
	return out, nil
}

// setTotal computes a document's total from its held and stored lines, because edits contain no derived values.
// The total is empty if the lines are invalid.
func (v *heldView) setTotal(doc crm.Row, total *crm.Field, lines []crm.Row) error {
	line := v.rd.Schema().Entity(doc.Entity.Name + "_line")
	if line == nil || line.Field(doc.Entity.Name) == nil || doc.Has(field.ImportedTotal) {
		return nil
	}
	for stored, err := range v.rd.Children(crm.Child{Entity: line, Field: line.Field(doc.Entity.Name)}, doc.Record.ID) {
		if err != nil {
			return err
		}
		if v.ops[stored.Ref()] == nil {
			lines = append(lines, line.Row(stored))
		}
	}
	if !slices.ContainsFunc(lines, func(l crm.Row) bool { return l.Has(field.UnitPrice) || l.Has(field.Amount) }) {
		return nil
	}
	var ops []crm.Op
	for _, row := range append([]crm.Row{doc}, lines...) {
		op := crm.Op{Entity: row.Entity.ID, Record: row.Record.ID}
		for _, c := range row.Record.Cells {
			op.Cells = append(op.Cells, crm.Input{Field: c.Field, Value: c.Value})
		}
		ops = append(ops, op)
	}
	cell := crm.Cell{Field: total.ID}
	if sum, err := derive.TotalOf(v.rd.Schema(), ops); err == nil {
		cell.Value = sum
	}
	doc.Record.SetCell(cell)
	return nil
}

// accountName returns the name of a document's customer, or "". A new payment may name only its invoice.
func (v *heldView) accountName(doc crm.Row) (name string, err error) {
	accounts, invoices := v.rd.Schema().Entity("account"), v.rd.Schema().Entity("invoice")
	if !doc.Has(field.Account) && doc.Has(field.Invoice) && invoices != nil {
		doc, err = v.row(invoices, doc.Link(field.Invoice))
	}
	if !doc.Has(field.Account) || accounts == nil || err != nil {
		return "", err
	}
	account, err := v.row(accounts, doc.Link(field.Account))
	v.rd.DiscloseIDString(accounts.Name, account.Record.ID.String())
	if account.Has(field.Name) || accounts.Field(field.Name) == nil || err != nil {
		return account.Text(field.Name), err
	}
	return v.printedName(doc, account.Record.Ref())
}

// printedName returns the customer's name on a held invoice if the account does not exist, for example after a restore.
func (v *heldView) printedName(doc crm.Row, account crm.RecordRef) (string, error) {
	unscoped := v.rd.Unscoped()
	if stored, err := unscoped.Record(account.Entity, account.ID); stored != nil || err != nil {
		return "", err
	}
	for _, entry := range v.entries {
		whole, err := unscoped.Record(entry.Entity, entry.ID)
		if err != nil {
			return "", err
		}
		if s := derive.HeldSnapshot(whole, doc.Record.ID); s != nil {
			return s.Texts["account.name"], nil
		}
	}
	return "", nil
}
