package vendorexport

import (
	"fmt"
	"strconv"
	"strings"
	"time"

	"golang.org/x/text/encoding"
	"golang.org/x/text/encoding/charmap"
	"golang.org/x/text/encoding/unicode"
)

// A Vendor is a CRM whose export can be generated.
type Vendor struct {
	Name string
	Zone *time.Location // of the times in its files

	encoding               encoding.Encoding // of CSV files
	dateLayout, timeLayout string
	yes, no                string
	id                     func(ref) string
	customHeader           func(label string) string // nil: the label
	linksByName            bool
	namelessContacts       bool
}

// localZone is behind UTC, so that a date that is read as a time in UTC changes.
var localZone = time.FixedZone("America/Bogota", -5*60*60)

// The supported vendors.
var (
	Salesforce = &Vendor{Name: "salesforce", Zone: time.UTC, encoding: charmap.Windows1252,
		dateLayout: time.DateTime, timeLayout: time.DateTime, yes: "1", no: "0", id: salesforceID,
		customHeader: func(label string) string { return strings.ReplaceAll(label, " ", "_") + "__c" }}
	HubSpot = &Vendor{Name: "hubspot", Zone: localZone, encoding: unicode.UTF8, namelessContacts: true,
		dateLayout: time.DateOnly, timeLayout: "2006-01-02 15:04", yes: "true", no: "false", id: hubSpotID}
	Pipedrive = &Vendor{Name: "pipedrive", Zone: time.UTC, encoding: unicode.UTF8BOM,
		dateLayout: time.DateOnly, timeLayout: time.DateTime, yes: "Yes", no: "No", id: pipedriveID}
	Dynamics = &Vendor{Name: "dynamics", Zone: localZone, yes: "Yes", no: "No", id: guid, linksByName: true}

	Vendors = []*Vendor{Salesforce, HubSpot, Pipedrive, Dynamics}
)

// salesforceID returns an ID of 18 characters. The first 15 of two consecutive IDs differ only in case, which the
// last three encode.
func salesforceID(r ref) string {
	k := kindIndex(r.kind)
	id := fmt.Sprintf("%s5g%02d%07d%c", kinds[k].idPrefix, k, r.n/2, cycle(r.n, 'a', 'A'))
	for start := 0; start < 15; start += 5 {
		upper := 0
		for i, c := range id[start : start+5] {
			if 'A' <= c && c <= 'Z' {
				upper |= 1 << i
			}
		}
		id += "ABCDEFGHIJKLMNOPQRSTUVWXYZ012345"[upper : upper+1]
	}
	return id
}

// hubSpotID numbers each object from the same start. All activities share one sequence.
func hubSpotID(r ref) string {
	if k := kindIndex(r.kind); kinds[k].entity == "activity" {
		r.n = 5*r.n + k%5
	}
	return fmt.Sprintf("9015%07d", r.n)
}

// pipedriveID numbers each file from 1, so that notes and activities have equal IDs.
func pipedriveID(r ref) string {
	switch r.kind {
	case "lead":
		return guid(r)
	case "task", "call", "meeting":
		r.n = 3*r.n + kindIndex(r.kind)%3
	}
	return strconv.Itoa(r.n + 1)
}

func guid(r ref) string {
	return fmt.Sprintf("%08x-%04x-ee11-8179-000d3a9933c9", 0x5a3f0000+r.n, kindIndex(r.kind))
}

// text formats a value as the vendor does in a CSV file.
func (v *Vendor) text(value any) string {
	switch value := value.(type) {
	case nil, unspecified:
		return ""
	case string:
		return value
	case bool:
		if value {
			return v.yes
		}
		return v.no
	case date:
		return value.Format(v.dateLayout)
	case time.Time:
		return value.In(v.Zone).Format(v.timeLayout)
	case money:
		return strings.TrimSuffix(value.number(), "0")
	case ref:
		return v.id(value)
	case []ref:
		return join(value, v.id)
	}
	return fmt.Sprint(value)
}

func join(refs []ref, text func(ref) string) string {
	texts := make([]string, len(refs))
	for i, r := range refs {
		texts[i] = text(r)
	}
	return strings.Join(texts, ";")
}
