package fsm

import (
	"fmt"
	"slices"
	"strconv"
	"strings"

	"github.com/tradepost-crm/tradepost/crm"
	"github.com/tradepost-crm/tradepost/store"
)

// continueSeries makes each series in f.LastNumbers continue right after the given number, instead of skipping ahead.
// No database can prove that it is the latest, so only an administrator can give that number.
func (f Fork) continueSeries(tx *store.Tx) error {
	for _, given := range f.LastNumbers {
		invalid := func(format string, args ...any) error {
			return &crm.Error{Code: crm.CodeInvalid, Op: "restore", Item: given, Message: fmt.Sprintf(format, args...)}
		}
		name, number, _ := strings.Cut(given, "=")
		e, i := tx.Schema().Entity(name), -1
		if e != nil {
			i = slices.IndexFunc(e.Fields, func(f *crm.Field) bool { return f.Series != "" && !f.Retired })
		}
		if i < 0 {
			return invalid("name an entity that has document numbers, and its last number, as in invoice=INV-000123")
		}
		numbered := e.Fields[i]
		last, err := strconv.ParseInt(number, 10, 32)
		if counter := numbered.Numbering("").Parser()(number); counter > 0 {
			last = counter
		} else if err != nil || last < 0 {
			return invalid("this is not a number of head office's series; give the whole number, or 0 if none was issued")
		}
		highest, err := highestNumber(tx, e, numbered)
		if err != nil {
			return err
		}
		if highest = max(highest, f.Replaced.highest[numbered.Series]); last < highest {
			return invalid("the backup or the replaced database has a document with the higher number %d; check the last number", highest)
		}
		if err := putNumbers(tx, map[string]int64{numbered.Series: last}); err != nil {
			return err
		}
	}
	return nil
}
