package jobs

import (
	"bytes"
	"context"
	"encoding/base64"
	"encoding/json"
	"errors"
	"fmt"
	"io/fs"
	"os"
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

// export returns the file of all records of an entity.
func (o *office) export(entity string, order importer.Order) []byte {
	o.tb.Helper()
	var b bytes.Buffer
	_, err := o.Read(context.Background(), crm.Demand{}, func(rd *store.Reader) error {
		w, err := importer.NewWriter(&b, rd.Schema().Entity(entity), order, func() *store.Reader { return rd })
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
	must(o.tb, err)
	return b.Bytes()
}

// hostile returns texts that programs have stumbled over.
func hostile(t *testing.T) (out []string) {
	raw, err := os.ReadFile("../../../shared/data/abuse/blns/blns.base64.json")
	if errors.Is(err, fs.ErrNotExist) {
		t.Log("the collection of hostile inputs is not beside the repository: only a few are tried")
		return []string{"=1+1", "'=1+1", "''", "\"quoted\", and; more", "two\nlines", "Ω≈ç√∫", "-1", "+47", "@SUM(A1)", "\t tab", "NULL", "0042", "1e5", "{{7*7}}", "<b>", "田中さん", "\u202eright to left"}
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

// What is exported and imported elsewhere is exported there as it was, whatever people
// have written into it. Only letters and their accents are put together, line ends inside a
// cell are one character, and U+FFFE, which is no character, cannot be in a workbook.
func TestExport_ComesBackAsItWas(t *testing.T) {
	texts, table := hostile(t), importer.Order{Format: importer.CSV}
	for _, c := range []struct {
		entity string
		order  importer.Order
		file   string
	}{
		{"account", importer.Order{Format: importer.CSV}, "a.csv"},
		{"account", importer.Order{Format: importer.CSV, Raw: true}, "a.csv"},
		{"account", importer.Order{Format: importer.XLSX}, "a.xlsx"},
		{"account", importer.Order{Format: importer.Card}, "a.vcf"},
		{"contact", importer.Order{Format: importer.Card}, "a.vcf"},
		{"contact", importer.Order{Format: importer.Card3}, "a.vcf"},
		{"activity", importer.Order{Format: importer.Calendar}, "a.ics"},
	} {
		t.Run(fmt.Sprintf("%s %s raw=%t", c.entity, c.order.Format, c.order.Raw), func(t *testing.T) {
			from := newOffice(t)
			from.hold(c.entity, texts)
			file := from.export(c.entity, c.order)
			to := newOffice(t)
			j, _ := to.service(t.TempDir())
			job, err := j.Upload(t.Context(), c.file, app.Caller{Actor: "ana"}, bytes.NewReader(file))
			must(t, err)
			job, err = j.Start(t.Context(), job.ID, app.Caller{Actor: "ana"}, api.ImportSpec{Entity: c.entity}, false)
			must(t, err)
			job = ended(t, j, job.ID)
			if job.State != api.JobDone || job.Counts.Failed > 0 || job.Counts.Created < len(texts)*9/10 {
				t.Errorf("%s %+v %+v %+v", job.State, job.Counts, job.Error, job.First)
			}
			before, after := string(file), string(to.export(c.entity, c.order))
			if c.order.Format == importer.XLSX { // which is compressed
				before, after = string(from.export(c.entity, table)), string(to.export(c.entity, table))
			}
			same := func(s string) []string {
				return strings.SplitAfter(norm.NFC.String(strings.ReplaceAll(s, "\ufffe", "\ufffd")), "\n")
			}
			if diff := cmp.Diff(same(before), same(after)); diff != "" {
				t.Errorf("%.6000s", diff)
			}
		})
	}
}

// hold makes a record of each text that the entity takes.
func (o *office) hold(entity string, texts []string) {
	o.tb.Helper()
	var e *crm.Entity
	_, err := o.Read(context.Background(), crm.Demand{}, func(rd *store.Reader) error { e = rd.Schema().Entity(entity); return nil })
	must(o.tb, err)
	var ops []crm.Op
	for i, text := range texts {
		op := crm.Op{Kind: crm.OpCreate, Entity: e.ID, Record: crm.RecordID{15: byte(i), 14: byte(i >> 8), 0: 1}}
		for name, s := range map[string]string{"external_id": fmt.Sprint("K", i), "name": text, "last_name": text, "subject": text, "description": text, "body": text, "employees": fmt.Sprint(i), "annual_revenue": "1250.50 EUR",
			"phone": "+47 22 12 34 56", "website": "https://example.com/?a=1&b=2", "email": fmt.Sprintf("k%d@example.com", i), "kind": "meeting", "at": "2026-04-03T10:00:00Z", "birthday": "1980-02-29"} {
			f := e.Field(name)
			if f == nil {
				continue
			}
			if v, err := f.ParseText(s); err == nil && f.Check(v) == nil && !v.IsNull() {
				op.Cells = append(op.Cells, crm.Input{Field: f.ID, Value: v})
			}
		}
		named := func(in crm.Input) bool { return e.FieldByID(in.Field).Name == e.Title[len(e.Title)-1] }
		if slices.ContainsFunc(op.Cells, named) {
			ops = append(ops, op)
		}
	}
	for part := range slices.Chunk(ops, 50) {
		o.edit(crm.Request{Actor: "ana", Ops: part})
	}
}
