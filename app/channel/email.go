package channel

import (
	"cmp"
	"slices"
	"strings"
	"unicode"

	"github.com/tradepost-crm/tradepost/app"
	"github.com/tradepost-crm/tradepost/crm"
	"github.com/tradepost-crm/tradepost/crm/catalog"
	"github.com/tradepost-crm/tradepost/crm/field"
	"github.com/tradepost-crm/tradepost/internal/mail"
	"github.com/tradepost-crm/tradepost/store"
	"github.com/tradepost-crm/tradepost/syncproto"
)

// Limits on the text and the HTML of an email together, in bytes. They leave room for later edits and erasures. Sync
// cannot resume within a record, so the compressed size decides whether an email gets through a link that keeps breaking.
const (
	MaxBody           = crm.MaxLongText - 16<<10
	MaxCompressedBody = crm.MaxEdit - 4<<10
)

const maxReferences = 2000 // bytes

// BodyFits reports whether an activity can hold the body of an email.
func BodyFits(text, html string) bool {
	return len(text)+len(html) <= MaxBody && syncproto.FitsCompressed([]byte(text+html), MaxCompressedBody)
}

// IsEmail reports whether r is the activity of an email.
func IsEmail(rd *store.Reader, r *crm.Record) bool {
	return r.Entity == catalog.Activity && rd.Row(r).Text(field.Kind) == "email"
}

// IsMessage reports whether an email can answer or forward r: it is an email, or a form's submission with a sender.
func IsMessage(rd *store.Reader, r *crm.Record) bool {
	return IsEmail(rd, r) || r.Entity == catalog.Activity && rd.Row(r).Text(field.Kind) == "web_form" && rd.Row(r).Has(field.Sender)
}

// EmailValue returns an empty value for an address that an email field cannot hold.
func EmailValue(address string) crm.Value {
	if v := crm.EmailValue(address); (&crm.Field{Kind: crm.Email, Max: 254}).Check(v) == nil {
		return v
	}
	return crm.Value{}
}

// SplitAddresses returns the addresses in a field that lists recipients.
func SplitAddresses(v crm.Value) []string {
	return strings.FieldsFunc(v.Str(), func(r rune) bool { return r == ',' || r == ';' || unicode.IsSpace(r) })
}

// ReferencesValue keeps the first ID and the latest ones that fit, as RFC 5537 §3.4.4 describes.
func ReferencesValue(ids []string) crm.Value {
	ids = slices.DeleteFunc(slices.Clone(ids), func(id string) bool { return id == "" || len(id) > 255 || !mail.IsToken(id) })
	for len(strings.Join(ids, " ")) > maxReferences {
		ids = slices.Delete(ids, 1, 2)
	}
	return crm.TextValue(strings.Join(ids, " "))
}

// Involves reports whether one of the fields of an email lists the address.
func Involves(rd *store.Reader, r *crm.Record, address string, fields ...string) bool {
	return slices.ContainsFunc(fields, func(name string) bool {
		return slices.ContainsFunc(SplitAddresses(rd.Row(r).Value(name)), func(a string) bool { return strings.EqualFold(a, address) })
	})
}

// Describe returns the text of an error, which may come from another server, in a form that a field can hold.
func Describe(err error) string {
	return Clip(strings.Join(strings.FieldsFunc(cmp.Or(app.ErrorOf(err).Message, err.Error()), unicode.IsControl), " "), 500)
}
