package reports

import (
	"slices"
	"strings"
	"time"

	"github.com/tradepost-crm/tradepost/app"
	"github.com/tradepost-crm/tradepost/crm"
	"github.com/tradepost-crm/tradepost/store"
)

// recipients splits a list of e-mail addresses at commas, semicolons and white space.
func recipients(text string) []string {
	return strings.FieldsFunc(text, func(c rune) bool { return strings.ContainsRune(",; \n\t", c) })
}

// validateSchedules refuses a report schedule that could not be sent. Recording the result of a
// run is always allowed.
func validateSchedules(rd *store.Reader, req *crm.Request, _ time.Time) error {
	e := rd.Schema().Entity("report_schedule")
	if e == nil || e.Field("dashboard") == nil {
		return nil
	}
	for r, err := range app.Edited(rd, e, req.Ops, "report", "dashboard", "hour", "time_zone", "to") {
		if err != nil {
			return err
		}
		value := func(name string) crm.Value { return r.Value(e.Field(name).ID) }
		if value("report").IsNull() == value("dashboard").IsNull() {
			return app.Invalid("report", "name either a report or a dashboard")
		}
		if h := value("hour").Int(); h < 0 || h > 23 {
			return app.Invalid("hour", "an hour is 0 to 23")
		}
		if _, err := app.TimeZone(value("time_zone").Str()); err != nil {
			return err
		}
		to := recipients(value("to").Str())
		wrong := slices.IndexFunc(to, func(a string) bool { return !strings.Contains(strings.Trim(a, "@"), "@") })
		if wrong >= 0 {
			return app.Invalid("to", "%q is no e-mail address", app.Truncate(to[wrong]))
		}
		if len(to) == 0 || len(to) > 20 {
			return app.Invalid("to", "name 1 to 20 e-mail addresses")
		}
	}
	return nil
}
