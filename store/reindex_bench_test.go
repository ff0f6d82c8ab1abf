package store

import (
	"fmt"
	"syscall"
	"testing"
	"time"

	"github.com/tradepost-crm/tradepost/crm"
	"github.com/tradepost-crm/tradepost/crm/catalog"
)

const benchContacts = 300_000

// contactEntity returns the built-in contact entity with change applied.
func contactEntity(b *testing.B, change func(*crm.Entity)) *crm.Entity {
	b.Helper()
	for _, e := range catalog.Entities() {
		if e.ID == catalog.Contact {
			for _, f := range e.Fields {
				f.Target = "" // the link targets are not defined here
			}
			e.Parent = ""
			change(e)
			return e
		}
	}
	b.Fatal("no contacts")
	return nil
}

func fieldOf(e *crm.Entity, name string) *crm.Field {
	for _, f := range e.Fields {
		if f.Name == name {
			return f
		}
	}
	panic(name)
}

// cpuTime returns this process's CPU time, which other processes do not affect.
func cpuTime(b *testing.B) time.Duration {
	b.Helper()
	var u syscall.Rusage
	if err := syscall.Getrusage(syscall.RUSAGE_SELF, &u); err != nil {
		b.Fatal(err)
	}
	return time.Duration(u.Utime.Nano() + u.Stime.Nano())
}

// BenchmarkReindex adds and removes an index on a field of 300,000 contacts.
func BenchmarkReindex(b *testing.B) {
	db := openBase(b)
	contact := contactEntity(b, func(*crm.Entity) {})
	put(b, db, metadataRecords(2, contact)...)
	texts := []string{"first_name", "last_name", "title", "department", "description"}
	for n := 0; n < benchContacts; n += 10_000 {
		all := make([]*crm.Record, 0, 10_000)
		for i := n; i < n+10_000; i++ {
			r := newRecord(catalog.Contact, recordID(i), 16, 3)
			for _, f := range contact.Fields {
				switch {
				case f.Name == "email":
					setCell(r, f.ID, crm.EmailValue(fmt.Sprintf("person%d@example.com", i)))
				case f.Name == "phone":
					setCell(r, f.ID, crm.PhoneValue(fmt.Sprintf("+351 21 %07d", i)))
				}
				for j, name := range texts {
					if f.Name == name {
						setCell(r, f.ID, crm.TextValue(fmt.Sprintf("%s%d of %d", name, i*7919%(1000*(j+1)), i%97)))
					}
				}
			}
			all = append(all, r)
		}
		put(b, db, all...)
	}
	rev := crm.Rev(4)
	for _, c := range []struct {
		name   string
		change func(*crm.Entity)
	}{
		{"label", func(e *crm.Entity) { e.Label = "Person" }},
		{"indexed", func(e *crm.Entity) { fieldOf(e, "department").Indexed = true }},
		{"search", func(e *crm.Entity) { fieldOf(e, "department").Search = true }},
	} {
		for _, undo := range []bool{false, true} {
			b.Run(fmt.Sprintf("%s/undo=%t", c.name, undo), func(b *testing.B) {
				cpuUsed := time.Duration(0)
				for b.Loop() {
					e := contactEntity(b, c.change)
					other := contactEntity(b, func(*crm.Entity) {})
					if undo {
						e, other = other, e
					}
					b.StopTimer()
					rev++
					put(b, db, metadataRecords(rev, other)...)
					b.StartTimer()
					rev++
					before := cpuTime(b)
					put(b, db, metadataRecords(rev, e)...)
					cpuUsed += cpuTime(b) - before
				}
				b.ReportMetric(cpuUsed.Seconds()/float64(b.N), "cpu-s/op")
			})
		}
	}
}
