package reports

import (
	"slices"
	"strings"
	"time"

	"github.com/tradepost-crm/tradepost/app"
	"github.com/tradepost-crm/tradepost/crm"
	"github.com/tradepost-crm/tradepost/crm/field"
	"github.com/tradepost-crm/tradepost/crm/work"
	"github.com/tradepost-crm/tradepost/store"
)

// splitRecipients splits a list of email addresses at commas, semicolons and white space.
func splitRecipients(text string) []string {
	return strings.FieldsFunc(text, func(c rune) bool { return strings.ContainsRune(",; \n\t", c) })
}

// resolveUsers gives the author and the recipients their current addresses. A deactivated recipient is replaced by their
// successor, or left out. The author's successor takes over only a schedule that nobody else receives, because the
// others would get data with permissions that the author did not have.
func (sched *schedule) resolveUsers(v crm.View) (err error) {
	if sched.creator, err = crm.CurrentEmail(v, sched.author.Actor); err != nil {
		return err
	}
	var recipients []string
	for _, address := range sched.recipients {
		if address, err = crm.CurrentEmail(v, address); err != nil {
			return err
		}
		if address, err = work.RecipientAddress(v, address); err != nil {
			return err
		}
		if address != "" && !slices.Contains(recipients, address) {
			recipients = append(recipients, address)
		}
	}
	sched.author.Actor, sched.recipients = sched.creator, recipients
	successor, err := work.RecipientAddress(v, sched.creator)
	if slices.Equal(recipients, []string{successor}) {
		sched.author.Actor = successor
	}
	return err
}

// validateSchedules rejects a report schedule whose report, hour, time zone or recipients are invalid. An
// edit that only records the result of a run is always allowed.
func validateSchedules(rd *store.Reader, req *crm.Request, _ time.Time) error {
	e := rd.Schema().Entity("report_schedule")
	if e == nil || e.Field(field.Dashboard) == nil {
		return nil
	}
	for r, err := range app.EditedRecords(rd, e, req.Ops, field.Report, field.Dashboard, field.Hour, field.TimeZone, field.To) {
		if err != nil {
			return err
		}
		row := e.Row(r)
		if !row.Has(field.Report) == !row.Has(field.Dashboard) {
			return app.Invalid("report", "specify either a report or a dashboard")
		}
		if h := row.Value(field.Hour).Int(); h < 0 || h > 23 {
			return app.Invalid("hour", "the hour must be between 0 and 23")
		}
		if _, err := app.TimeZone(row.Text(field.TimeZone)); err != nil {
			return err
		}
		to := splitRecipients(row.Text(field.To))
		invalid := slices.IndexFunc(to, func(a string) bool { return !strings.Contains(strings.Trim(a, "@"), "@") })
		if invalid >= 0 {
			return app.Invalid("to", "%q is not a valid email address", app.Truncate(to[invalid]))
		}
		if len(to) == 0 || len(to) > 20 {
			return app.Invalid("to", "specify 1 to 20 email addresses")
		}
	}
	return nil
}
