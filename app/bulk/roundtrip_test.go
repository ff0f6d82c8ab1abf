package bulk_test

import (
	"bytes"
	"context"
	"encoding/base64"
	"encoding/json"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"regexp"
	"slices"
	"strings"
	"testing"
	"unicode/utf8"

	"github.com/google/go-cmp/cmp"
	"golang.org/x/text/unicode/norm"

	"github.com/tradepost-crm/tradepost/app"
	"github.com/tradepost-crm/tradepost/app/importer"
	"github.com/tradepost-crm/tradepost/client/api"
	"github.com/tradepost-crm/tradepost/crm"
	"github.com/tradepost-crm/tradepost/crm/query"
	"github.com/tradepost-crm/tradepost/store"
)

// export exports all records of an entity.
func (n *testNode) export(entity string, opts importer.ExportOptions) []byte {
	n.tb.Helper()
	var b bytes.Buffer
	_, err := n.Backend().Read(context.Background(), crm.Consistency{}, func(rd *store.Reader) error {
		w, err := importer.NewWriter(&b, rd.Schema().Entity(entity), opts, func() *store.Reader { return rd })
		if err != nil {
			return err
		}
		e := rd.Schema().Entity(entity)
		page, err := rd.List(query.List{Entity: e, Sort: []query.Key{{Field: e.Field("external_id")}}, Limit: query.MaxLimit})
		for _, rec := range page.Records {
			err = errors.Join(err, w.Add(rec))
		}
		if err != nil {
			return err
		}
		return w.Close(&b)
	})
	must(n.tb, err)
	return b.Bytes()
}

// hostileStrings returns strings that are known to break programs.
func hostileStrings(t *testing.T) (out []string) {
	raw, err := os.ReadFile("../../../shared/data/abuse/blns/blns.base64.json")
	if testing.Short() || errors.Is(err, fs.ErrNotExist) {
		t.Log("using a small built-in set instead of the hostile input corpus")
		return []string{
			"=1+1", "'=1+1", "a;=1+3", "a;'=1+3",
			"''", "\"quoted\", and; more", "two\nlines", "Ω≈ç√∫", "-1", "+47", "@SUM(A1)",
			"\t tab", "NULL", "0042", "1e5", "{{7*7}}", "<b>", "田中さん", "\u202eright to left",
		}
	}
	must(t, err)
	var list []string
	must(t, json.Unmarshal(raw, &list))
	for _, encoded := range list {
		b, err := base64.StdEncoding.DecodeString(encoded)
		must(t, err)
		if utf8.Valid(b) && !bytes.ContainsRune(b, 0) {
			out = append(out, string(b))
		}
	}
	return out
}

// updatedAtCell matches the last cell of a row in a CSV export.
var updatedAtCell = regexp.MustCompile(`(?m),\d{4}-\d\d-\d\dT[\d:.]+Z$`)

// Exporting, importing at another node and exporting again yields the same file, for any text. The
// exceptions are updated_at, which the import sets, NFC normalization, normalized line endings inside a
// cell, and the noncharacter U+FFFE, which a workbook cannot hold.
func TestExport_RoundTrip(t *testing.T) {
	t.Parallel()
	texts, csvOpts := hostileStrings(t), importer.ExportOptions{Format: importer.CSV}
	for _, c := range []struct {
		entity string
		opts   importer.ExportOptions
		file   string
	}{
		{"account", importer.ExportOptions{Format: importer.CSV}, "a.csv"},
		{"account", importer.ExportOptions{Format: importer.CSV, Raw: true}, "a.csv"},
		{"account", importer.ExportOptions{Format: importer.XLSX}, "a.xlsx"},
		{"account", importer.ExportOptions{Format: importer.VCard4}, "a.vcf"},
		{"contact", importer.ExportOptions{Format: importer.VCard4}, "a.vcf"},
		{"contact", importer.ExportOptions{Format: importer.VCard3}, "a.vcf"},
		{"activity", importer.ExportOptions{Format: importer.Calendar}, "a.ics"},
	} {
		t.Run(fmt.Sprintf("%s %s raw=%t", c.entity, c.opts.Format, c.opts.Raw), func(t *testing.T) {
			src := newTestNode(t)
			src.createRecords(c.entity, texts)
			file := src.export(c.entity, c.opts)
			dst := newTestNode(t)
			j, _ := dst.startJobs(t.TempDir())
			job, err := j.Upload(t.Context(), c.file, app.Caller{Actor: "ana"}, bytes.NewReader(file))
			must(t, err)
			job, err = j.Start(t.Context(), job.ID, app.Caller{Actor: "ana"}, api.ImportSpec{Entity: c.entity}, false)
			must(t, err)
			job = waitForJob(t, j, job.ID)
			if job.State != api.JobDone || job.Counts.Failed > 0 || job.Counts.Created < len(texts)*9/10 {
				t.Errorf("import: got state %s, counts %+v, error %+v, failures %+v; want done without failures",
					job.State, job.Counts, job.Error, job.Failures)
			}
			before, after := string(file), string(dst.export(c.entity, c.opts))
			if c.opts.Format == importer.XLSX { // XLSX is compressed, so compare CSV exports
				before, after = string(src.export(c.entity, csvOpts)), string(dst.export(c.entity, csvOpts))
			}
			normalize := func(s string) []string {
				s = updatedAtCell.ReplaceAllString(s, ",")
				return strings.SplitAfter(norm.NFC.String(strings.ReplaceAll(s, "\ufffe", "\ufffd")), "\n")
			}
			if diff := cmp.Diff(normalize(before), normalize(after)); diff != "" {
				t.Errorf("%.6000s", diff)
			}
		})
	}
}

// createRecords creates a record for each text that is valid for the entity.
func (n *testNode) createRecords(entity string, texts []string) {
	n.tb.Helper()
	var e *crm.Entity
	_, err := n.Backend().Read(context.Background(), crm.Consistency{}, func(rd *store.Reader) error { e = rd.Schema().Entity(entity); return nil })
	must(n.tb, err)
	var ops []crm.Op
	for i, text := range texts {
		op := crm.Op{Kind: crm.OpCreate, Entity: e.ID, Record: crm.RecordID{15: byte(i), 14: byte(i >> 8), 0: 1}}
		for name, s := range map[string]string{
			"external_id":    fmt.Sprint("K", i),
			"name":           text,
			"last_name":      text,
			"subject":        text,
			"description":    text,
			"body":           text,
			"employees":      fmt.Sprint(i),
			"annual_revenue": "1250.50 EUR",
			"phone":          "+47 22 12 34 56",
			"website":        "https://example.com/?a=1&b=2",
			"email":          fmt.Sprintf("k%d@example.com", i),
			"kind":           "meeting",
			"at":             "2026-04-03T10:00:00Z",
			"birthday":       "1980-02-29",
			"created_at":     "2015-03-02T08:00:00Z",
		} {
			f := e.Field(name)
			if f == nil {
				continue
			}
			if v, err := f.ParseText(s); err == nil && f.Check(v) == nil && !v.IsNull() {
				op.Cells = append(op.Cells, crm.Input{Field: f.ID, Value: v})
			}
		}
		isTitleField := func(in crm.Input) bool { return e.FieldByID(in.Field).Name == e.Title[len(e.Title)-1] }
		if slices.ContainsFunc(op.Cells, isTitleField) {
			ops = append(ops, op)
		}
	}
	for chunk := range slices.Chunk(ops, 50) {
		n.edit(crm.Request{Actor: "ana", Ops: chunk})
	}
}
