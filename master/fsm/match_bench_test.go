package fsm

import (
	"encoding/binary"
	"fmt"
	"path/filepath"
	"testing"

	"github.com/tradepost-crm/tradepost/crm"
	"github.com/tradepost-crm/tradepost/crm/catalog"
	"github.com/tradepost-crm/tradepost/crm/decide"
	"github.com/tradepost-crm/tradepost/crm/rule"
	"github.com/tradepost-crm/tradepost/store"
	"github.com/tradepost-crm/tradepost/test/edittest"
)

// BenchmarkImportedContacts measures the cost of duplicate detection during an import of 100 contacts per
// mutation.
func BenchmarkImportedContacts(b *testing.B) {
	phones := map[string]func(int) string{
		"own phone":   func(i int) string { return fmt.Sprintf("+351 21 %07d", i) },
		"switchboard": func(i int) string { return fmt.Sprintf("+351 21 %07d", i/200) },
	}
	for _, name := range []string{"own phone", "switchboard"} {
		for _, findDuplicates := range []bool{false, true} {
			b.Run(fmt.Sprintf("%s/look=%t", name, findDuplicates), func(b *testing.B) {
				f, err := Open(Config{Business: rule.Business{},
					Path: filepath.Join(b.TempDir(), "master.db"), Store: store.Options{NoSync: true}})
				if err != nil {
					b.Fatal(err)
				}
				defer f.Close()
				f.decide = func(v crm.View, m *crm.Mutation, env decide.Env) (crm.Decision, error) {
					if !findDuplicates {
						env.Matcher = nil
					}
					return decide.Decide(v, m, env)
				}
				w, index := edittest.FirstWriter(), uint64(0)
				apply := func(e Entry) {
					index++
					v := f.Apply(index, 1, mustEncode(b, e))
					if v.Err != nil {
						b.Fatal(v.Err)
					}
					for _, d := range v.Results {
						if d.Kind != crm.Accepted {
							b.Fatalf("%+v", d)
						}
					}
				}
				apply(TimelineEntry{Timeline: 7, Cluster: "c1", Node: 1, ReceivedMillis: 1000, Site: "hq"})
				for _, r := range catalog.Requests("hq") {
					apply(pushFrom(w, w.Mutation(r.Ops...)))
				}
				e := contactFields()
				n := 0
				for b.Loop() {
					var ops []crm.Op
					for range 100 {
						n++
						op := crm.Op{
							Kind:        crm.OpCreate,
							Entity:      catalog.Contact,
							BaseVersion: crm.Version{Timeline: 7, Rev: 1},
							Record:      crm.RecordID{6: 0x70, 8: 0x80},
						}
						binary.BigEndian.PutUint32(op.Record[12:], uint32(n))
						op.Cells = []crm.Input{
							{Field: e["first_name"], Value: crm.TextValue(fmt.Sprint("Ana", n%977))},
							{Field: e["last_name"], Value: crm.TextValue(fmt.Sprint("Reis", n%7919))},
							{Field: e["email"], Value: crm.EmailValue(fmt.Sprintf("ana%d@x.example", n))},
							{Field: e["phone"], Value: crm.PhoneValue(phones[name](n))},
						}
						ops = append(ops, op)
					}
					apply(pushFrom(w, w.Mutation(ops...)))
					if index%16 == 0 {
						if err := f.Flush(); err != nil {
							b.Fatal(err)
						}
					}
				}
				b.ReportMetric(float64(b.Elapsed().Microseconds())/float64(n), "µs/contact")
			})
		}
	}
}

func contactFields() map[string]crm.FieldID {
	out := map[string]crm.FieldID{}
	for _, e := range catalog.Entities() {
		for _, f := range e.Fields {
			if e.ID == catalog.Contact {
				out[f.Name] = f.ID
			}
		}
	}
	return out
}
