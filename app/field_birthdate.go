package app

import (
	"slices"
	"time"

	"github.com/tradepost-crm/tradepost/crm"
	"github.com/tradepost-crm/tradepost/store"
)

// IsBirthDate reports whether f holds a date of birth. A custom field is recognized by its name.
func IsBirthDate(f *crm.Field) bool {
	return slices.Contains([]string{"birthdate", "birth_date", "birthday", "date_of_birth", "dob"}, f.Name)
}

// ValidateBirthDates is a [Validator] that refuses a date of birth after the caller's current date.
func ValidateBirthDates(rd *store.Reader, req *crm.Request, now time.Time) error {
	today := req.UTCOffset.Date(now)
	for _, op := range req.Ops {
		e := rd.Schema().EntityByID(op.Entity)
		for _, c := range op.Cells {
			if e == nil || c.Value.Kind() != crm.Date || c.Value.Int() <= today.Int() {
				continue
			}
			if f := e.FieldByID(c.Field); f != nil && IsBirthDate(f) {
				return Invalid(f.Name, "a date of birth cannot be in the future; check the year")
			}
		}
	}
	return nil
}
