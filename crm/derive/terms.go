package derive

import (
	"regexp"
	"strconv"
	"strings"
	"time"

	"github.com/tradepost-crm/tradepost/crm"
	"github.com/tradepost-crm/tradepost/crm/decide"
)

// updateDueDates sets the due date of a new invoice from its payment terms, and keeps it up to date while
// the invoice is a draft. An entered due date wins.
func updateDueDates(d *decide.Draft) error {
	for was, now := range d.Changes() {
		e := entityOf(d, now)
		if e.name() != "invoice" || now.Deleted || e.compatibleField("due_date") == nil {
			continue
		}
		due := e.value(now, "due_date")
		switch {
		case was != nil && e.value(was, "status").Str() != "draft":
		case due.IsNull(), was != nil && e.dueDateFollowsTerms(d, was, now):
			e.setIfValid(d, now, "due_date", e.dueDateByTerms(now))
		}
	}
	return nil
}

// dueDateFollowsTerms reports whether the invoice's due date came from its previous terms, rather than
// from a user or a default rule.
func (e entity) dueDateFollowsTerms(d *decide.Draft, was, now *crm.Record) bool {
	return !e.hasEnteredValue(now, "due_date") && !d.SetByOp(now, e.Field("due_date")) && e.value(now, "due_date").Equal(e.dueDateByTerms(was))
}

func (e entity) dueDateByTerms(invoice *crm.Record) crm.Value {
	f := e.Field("invoice_date")
	if f == nil {
		return crm.Value{}
	}
	return DueDate(textValue(e, invoice, "payment_terms"), invoice.Value(f.ID))
}

// Parts of payment terms. They match folded text in which each token is followed by one space.
const (
	termsDiscount = `(?:\d+(?:[.,]\d+)? (?:% (?:/ )?|/ )\d+ (?:days )?)*` // "2/10": 2% off within 10 days
	termsLead     = `(?:payment )?(?:is )?(?:due |payable )?(?:within |in |on |upon |at |by )?(?:the )?`
	termsNet      = `(?:net |netto |neto |n (?:/ )?)`
	termsUnit     = `(?:calendar )?(?:days?|d|jours?|dias?|dni|tage) `
	termsPeriod   = `(?:` + termsNet + `(?P<days>\d{1,3}) (?:` + termsUnit + `)?|(?P<days>\d{1,3}) (?:` + termsUnit + termsNet + `?|` + termsNet + `)|(?P<weeks>\d{1,2}) weeks? )`
	termsMonthEnd = `(?P<eom>eom |end of (?:the )?month |month end )`
)

var (
	termsToken = regexp.MustCompile(`\d+(?:[.,]\d+)?|[a-z]+|[^ \t\r\n,.;:()-]`)
	termsForms = regexp.MustCompile(`^` + termsDiscount + termsLead + `(?:` + strings.Join([]string{
		`(?:receipt (?:of (?:the )?invoice )?|immediate (?:payment )?|immediately |cod |cash (?:on delivery )?)`,
		termsPeriod + `(?:(?:from|after|of) (?:the )?(?:invoice date|date of invoice|invoice) )?`,
		`(?:` + termsPeriod + `|(?P<days>\d{1,3}) )(?:(?:from|after) (?:the )?)?` + termsMonthEnd,
		termsNet + `?` + termsMonthEnd + `(?:\+ (?P<days>\d{1,3}) (?:` + termsUnit + `)?)?`,
		`(?P<nextEOM>end of (?:the )?(?:next|following) month )`,
		`(?P<mfi>[1-9]|[12]\d|3[01]) (?:st |nd |rd |th )?(?:mfi|of (?:the )?(?:next|following) month) `,
	}, "|") + `)$`)
)

// DueDate returns the date on which an invoice of the given date is due under the payment terms:
//
//	Net 30, net30, 30 days, 2/10 net 30    30 days after the invoice date
//	Due on receipt, COD                    the invoice date
//	EOM, End of next month                 the last day of that month
//	Net 30 EOM, EOM + 30                   30 days after the end of the invoice's month
//	15 MFI                                 the 15th of the month following the invoice
//
// It returns Null if invoiceDate is not a date, or if any part of terms is not recognized.
func DueDate(terms string, invoiceDate crm.Value) crm.Value {
	if terms == "" || invoiceDate.Kind() != crm.Date {
		return crm.Value{}
	}
	match := termsForms.FindStringSubmatch(strings.Join(termsToken.FindAllString(crm.FoldText(terms), -1), " ") + " ")
	if match == nil {
		return crm.Value{}
	}
	due, days := invoiceDate.Time(), 0
	endOfMonth := func(monthsLater int) time.Time {
		return time.Date(due.Year(), due.Month()+time.Month(monthsLater)+1, 0, 0, 0, 0, 0, time.UTC)
	}
	for i, name := range termsForms.SubexpNames() {
		if match[i] == "" {
			continue
		}
		n, _ := strconv.Atoi(match[i]) // used only for the groups that consist of digits
		switch name {
		case "days":
			days = n
		case "weeks":
			days = 7 * n
		case "eom":
			due = endOfMonth(0)
		case "nextEOM":
			due = endOfMonth(1)
		case "mfi":
			due, days = endOfMonth(0), min(n, endOfMonth(1).Day())
		}
	}
	if due = due.AddDate(0, 0, days); due.Year() > 9999 {
		return crm.Value{}
	}
	return crm.DateValue(due)
}
