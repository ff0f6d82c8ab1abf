package document

import (
	"github.com/tradepost-crm/tradepost/app"
	"github.com/tradepost-crm/tradepost/app/template"
	"github.com/tradepost-crm/tradepost/crm/field"
)

// CoverNote returns the subject and the plain text of an email that carries a sales document, in the document's
// language. The error has crm.CodeForbidden if the caller cannot see all of its amounts.
func CoverNote(rd *app.Reader, ref app.Ref) (subject, text string, err error) {
	d, err := readSales(rd, ref, "")
	if err != nil {
		return "", "", err
	}
	say := d.texts.Say
	body := say("Please find attached: {document}, for {total}.", "document", d.name(), "total", d.locale.Money(d.Value(field.Total)))
	if due := d.Value(field.DueDate); !due.IsNull() && d.Value(field.Balance).Int() > 0 {
		body += " " + say("Payment is due by {date}.", "date", d.locale.Date(due.Time()))
	}
	to, err := template.Addressee(rd.Reader, d.Row)
	if err != nil {
		return "", "", err
	}
	greeting := say("Hello,")
	if to.Exists() && to.Entity.Name == "contact" && to.Title() != "" {
		disclose(rd, to)
		greeting = say("Hello {name},", "name", to.Title())
	}
	company := d.stationery.text(field.Name)
	return join(" – ", d.name(), company), join("\n\n", greeting, body, join("\n", say("Kind regards,"), company)), nil
}
