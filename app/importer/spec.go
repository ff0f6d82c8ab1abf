package importer

import (
	"cmp"
	"fmt"
	"strings"
	"time"

	"github.com/tradepost-crm/tradepost/client/api"
	"github.com/tradepost-crm/tradepost/crm"
)

func zoneOf(s api.ImportSpec) *time.Location {
	zone, err := time.LoadLocation(cmp.Or(s.Zone, s.DefaultZone))
	if err != nil {
		panic("import spec was not validated: " + err.Error())
	}
	return zone
}

// usageError returns the error for a spec that is inconsistent, or does not fit the file or the schema.
func usageError(item, format string, args ...any) error {
	return &crm.Error{Code: crm.CodeInvalid, Item: item, Message: fmt.Sprintf(format, args...)}
}

// readError returns the error for a failed read of a file.
func readError(op, name string, err error) error {
	if isCanceled(err) {
		return err
	}
	s := err.Error()
	if i := strings.LastIndex(s, ": "); i >= 0 {
		s = s[i+2:]
	}
	return &crm.Error{Code: crm.CodeInvalid, Op: op, Item: name, Message: s, Err: nil}
}
