package document

import "github.com/tradepost-crm/tradepost/app"

// CoverNote returns the subject and the plain text of an email that carries an invoice or a credit note, in the document's
// language. The error has crm.CodeForbidden if the caller cannot see all of its amounts.
func CoverNote(rd *app.Reader, ref app.Ref) (subject, text string, err error) {
	d, err := readSales(rd, ref, "")
	if err != nil {
		return "", "", err
	}
	say := d.texts.Say
	body := say("Please find attached: {document}, for {total}.", "document", d.name(), "total", d.locale.Money(d.Value("total")))
	if due := d.Value("due_date"); !due.IsNull() && d.Value("balance").Int() > 0 {
		body += " " + say("Payment is due by {date}.", "date", d.locale.Date(due.Time()))
	}
	return d.name(), join("\n\n", say("Hello,"), body), nil
}
