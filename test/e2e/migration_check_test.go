package e2e

import (
	"cmp"
	"encoding/json"
	"fmt"
	"maps"
	"math"
	"slices"
	"strconv"
	"strings"
	"time"
	"unicode"

	"github.com/tradepost-crm/tradepost/client"
	"github.com/tradepost-crm/tradepost/client/api"
	"github.com/tradepost-crm/tradepost/crm"
	"github.com/tradepost-crm/tradepost/test/vendorexport"
)

// migratedEntities lists the entities that the vendors' exports have records for, except users.
var migratedEntities = []string{"account", "contact", "lead", "opportunity", "contact_role", "stage_change", "case",
	"campaign", "campaign_member", "activity", "file"}

// migratedData is the content of a node, in the form of [vendorexport.Row].
type migratedData struct {
	schema  *crm.Schema
	records map[string]map[string]string // by key and field
	totals  migrationTotals
}

// migrationTotals holds counts, and amounts in cents, by description.
type migrationTotals map[string]int

func (totals migrationTotals) add(entity string, fields map[string]string) {
	totals["records of "+entity]++
	if fields["has_opted_out_of_email"] == "true" {
		totals["opt-outs of "+entity]++
	}
	if amount, currency, _ := strings.Cut(fields["amount"], " "); entity == "opportunity" && fields["result"] != "lost" {
		totals[fmt.Sprintf("%s %s cents of %s", fields["result"], currency, fields["owner"])] += parseCents(amount)
	}
}

// parseCents returns 0 for anything but a number.
func parseCents(amount string) int {
	value, _ := strconv.ParseFloat(amount, 64)
	return int(math.Round(100 * value))
}

func (n *migrationNode) list(entity string) (records []api.Record) {
	for r, err := range n.api.Records().List(n.ctx, entity, client.Query{}) {
		must(n.t, err)
		records = append(records, r)
	}
	return records
}

// flattenRecord returns the values of a record as text, with the parts of an address as FIELD.PART.
func flattenRecord(r api.Record) map[string]string {
	fields := map[string]string{}
	for name, raw := range r.Fields {
		fields[name] = r.Text(name)
		var parts map[string]any
		if at, err := time.Parse(time.RFC3339, fields[name]); err == nil {
			fields[name] = at.UTC().Format(time.RFC3339)
		} else if json.Unmarshal(raw, &parts) == nil {
			for part, value := range parts {
				fields[name+"."+part] = fmt.Sprint(value)
			}
			if amount, ok := parts["amount"].(string); ok { // an amount keeps the number of decimals that it had in the file
				fields[name] = fmt.Sprintf("%.2f %s", float64(parseCents(amount))/100, parts["currency"])
			}
		}
	}
	return fields
}

func (n *migrationNode) readMigrated() migratedData {
	schema, err := n.api.Schema().Get(n.ctx)
	must(n.t, err)
	data := migratedData{schema, map[string]map[string]string{}, migrationTotals{}}
	keys, byEntity := map[string]string{}, map[string][]map[string]string{}
	for _, entity := range append([]string{"user"}, migratedEntities...) {
		for _, r := range n.list(entity) {
			fields := flattenRecord(r)
			if entity == "file" {
				var content strings.Builder
				must(n.t, n.api.Files().Download(n.ctx, r.ID, &content))
				fields["content"] = content.String()
			}
			keys[r.ID] = entity + " " + fields[vendorexport.KeyField(entity)]
			data.records[keys[r.ID]], byEntity[entity] = fields, append(byEntity[entity], fields)
		}
	}
	for entity, records := range byEntity {
		for _, fields := range records {
			for name, value := range fields {
				fields[name] = cmp.Or(keys[value], value)
			}
			data.totals.add(entity, fields)
		}
	}
	roles := map[string][]string{}
	for _, role := range byEntity["contact_role"] {
		roles[role["opportunity"]] = append(roles[role["opportunity"]], role["contact"])
	}
	for _, deal := range byEntity["opportunity"] {
		contacts := roles["opportunity "+deal["created_at"]]
		if deal["contact"] != "" && !slices.Contains(contacts, deal["contact"]) {
			contacts = append(contacts, deal["contact"])
		}
		slices.Sort(contacts)
		deal["contacts"] = strings.Join(contacts, ";")
	}
	return data
}

// checkImport compares the node's records and the job's reconciliation with the model. It returns a table of totals.
func (n *migrationNode) checkImport(x vendorexport.Export, job api.Job) string {
	n.t.Helper()
	stored, want := n.readMigrated(), migrationTotals{}
	for _, f := range x.Files() {
		if !slices.ContainsFunc(job.Plan.Files, func(p api.PlannedFile) bool { return p.Name == f.Name }) {
			n.t.Errorf("the plan does not list %s", f.Name)
		}
		if f.Entity == "" {
			continue
		}
		reconciliation, differences := reconciliationOf(job, f), map[string][]string{}
		n.checkReconciliation(f, reconciliation)
		for _, row := range f.Rows {
			want.add(f.Entity, row.Fields)
			for subject, text := range stored.compare(f.Entity, row, reconciliation.NotKept) {
				differences[subject] = append(differences[subject], row.Key+": "+text)
			}
		}
		for _, subject := range slices.Sorted(maps.Keys(differences)) {
			n.t.Errorf("%s: %s differs in %d rows, such as %s", f.Name, subject, len(differences[subject]), differences[subject][0])
		}
	}
	table := fmt.Sprintf("%-39s %10s %10s\n", "", "expected", "stored")
	for _, name := range slices.Sorted(maps.Keys(want)) {
		table += fmt.Sprintf("%-40s %10d %10d\n", name, want[name], stored.totals[name])
		if stored.totals[name] != want[name] {
			n.t.Errorf("%s: got %d, want %d", name, stored.totals[name], want[name])
		}
	}
	return table
}

// compare returns the differences between a row and its record, by field or column.
func (d migratedData) compare(entity string, row vendorexport.Row, notKept []api.DroppedColumn) map[string]string {
	got, ok := d.records[row.Key]
	if !ok {
		return map[string]string{"the record": "not found"}
	}
	differences := map[string]string{}
	for field, want := range row.Fields {
		if got[field] != want && (want != "false" || got[field] != "") {
			differences[field] = fmt.Sprintf("got %.80q, want %.80q", got[field], want)
		}
	}
	fields := d.schema.Entity(entity).Fields
	for label, want := range row.Custom {
		i := slices.IndexFunc(fields, func(f *crm.Field) bool { return strings.EqualFold(f.Label, label) })
		if i < 0 {
			differences[label] = "no field has this label"
		} else if value := got[fields[i].Name]; value != want {
			differences[label] = fmt.Sprintf("got %q, want %q", value, want)
		}
	}
	text := lettersAndDigits(strings.Join(slices.Collect(maps.Values(got)), ""))
	for _, phrase := range row.Phrases {
		if !strings.Contains(text, lettersAndDigits(phrase)) {
			differences["a value"] = fmt.Sprintf("no field has %q", phrase)
		}
	}
	for header, marker := range row.Markers {
		reported := slices.ContainsFunc(notKept, func(c api.DroppedColumn) bool { return c.Header == header })
		if kept := strings.Contains(text, lettersAndDigits(marker)); kept == reported {
			differences[header] = fmt.Sprintf("stored: %t, reported as not kept: %t", kept, reported)
		}
	}
	return differences
}

// lettersAndDigits makes the label and the name of an option equal.
func lettersAndDigits(s string) string {
	return strings.Map(func(r rune) rune {
		if unicode.IsLetter(r) || unicode.IsDigit(r) {
			return unicode.ToLower(r)
		}
		return -1
	}, s)
}

func reconciliationOf(job api.Job, f vendorexport.File) api.Reconciliation {
	for _, r := range job.Reconciliation {
		if r.File == f.Name && r.Entity == f.Entity {
			return r
		}
	}
	return api.Reconciliation{}
}

func (n *migrationNode) checkReconciliation(f vendorexport.File, r api.Reconciliation) {
	n.t.Helper()
	if c := r.Counts; r.Read != len(f.Rows) || c.Created+c.Updated+c.Unchanged != r.Read {
		n.t.Errorf("%s: the reconciliation has %d rows and %+v, want %d rows", f.Name, r.Read, c, len(f.Rows))
	}
	want := map[string]int{}
	for _, row := range f.Rows {
		if amount, currency, ok := strings.Cut(row.Fields["amount"], " "); ok {
			want[currency] += parseCents(amount)
		}
	}
	for currency, cents := range want {
		if !slices.ContainsFunc(r.Sums, func(s api.AmountSum) bool {
			return s.Field == "amount" && s.Currency == currency && parseCents(s.Read) == cents && parseCents(s.Stored) == cents
		}) {
			n.t.Errorf("%s: the reconciliation has the sums %+v, want %d cents in %s", f.Name, r.Sums, cents, currency)
		}
	}
}
