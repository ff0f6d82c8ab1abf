package importer

import (
	"fmt"
	"strings"
	"time"

	"github.com/tradepost-crm/tradepost/client/api"
	"github.com/tradepost-crm/tradepost/crm"
)

func zoneOf(s api.ImportSpec) *time.Location {
	zone, err := time.LoadLocation(s.Zone)
	if err != nil {
		panic("a Spec that Validate refuses: " + err.Error())
	}
	return zone
}

// misuse is the error of a Spec that does not fit itself, the file or the schema.
func misuse(item, format string, args ...any) error {
	return &crm.Error{Code: crm.CodeInvalid, Item: item, Message: fmt.Sprintf(format, args...)}
}

// unreadable is the error of a file that gives no more bytes.
func unreadable(op, name string, err error) error {
	s := err.Error()
	if i := strings.LastIndex(s, ": "); i >= 0 {
		s = s[i+2:]
	}
	return &crm.Error{Code: crm.CodeInvalid, Op: op, Item: name, Message: s, Err: nil}
}
