package rule_test

import (
	"strings"
	"testing"
	"time"

	"github.com/tradepost-crm/tradepost/crm"
	"github.com/tradepost-crm/tradepost/crm/rule"
)

func newField(id crm.FieldID, name string, k crm.Kind, edits ...func(*crm.Field)) *crm.Field {
	f := &crm.Field{ID: id, Name: name, Label: strings.ToUpper(name[:1]) + name[1:], Kind: k}
	for _, edit := range edits {
		edit(f)
	}
	return f
}

func asMoney(f *crm.Field) { f.Money = true }

func linkTo(entity string) func(*crm.Field) { return func(f *crm.Field) { f.Target = entity } }

func testEntities() []*crm.Entity {
	account := &crm.Entity{ID: 100, Name: "account", Label: "Account", Home: crm.HomeRoot, Title: []string{"name"}, Fields: []*crm.Field{
		newField(16, "name", crm.Text),
		newField(17, "billing_address", crm.Address),
		newField(18, "employees", crm.Integer),
		newField(19, "credit", crm.Decimal, asMoney)}}
	deal := &crm.Entity{ID: 101, Name: "deal", Label: "Deal", Home: crm.HomeRoot, Parent: "account", Title: []string{"name"}, Fields: []*crm.Field{
		newField(16, "name", crm.Text), newField(17, "account", crm.Link, linkTo("account")),
		newField(18, "stage", crm.Choice, func(f *crm.Field) {
			f.Options = []crm.Option{{Value: "open"}, {Value: "won", Label: "Closed won"}, {Value: "lost"}}
		}),
		newField(19, "amount", crm.Decimal, asMoney), newField(20, "discount", crm.Decimal), newField(21, "close_date", crm.Date),
		newField(22, "seen_at", crm.Instant), newField(23, "done", crm.Bool), newField(24, "tags", crm.Choices), newField(25, "phone", crm.Phone),
		newField(26, "email", crm.Email), newField(27, "site", crm.URL), newField(28, "about", crm.Link), newField(29, "pieces", crm.Integer),
		newField(30, "address", crm.Address),
		newField(31, "mobile", crm.Phone),
		newField(32, "expected", crm.Decimal, asMoney),
		newField(33, "reason", crm.Text),
		newField(34, "code", crm.Text, func(f *crm.Field) { f.Unique = true })}}
	return []*crm.Entity{account, deal}
}

func testSchema(tb testing.TB) (*crm.Schema, *crm.Entity) {
	tb.Helper()
	schema, err := crm.NewSchema(1, testEntities()...)
	if err != nil {
		tb.Fatal(err)
	}
	return schema, schema.Entity("deal")
}

var acmeID, otherID = crm.RecordID{1}, crm.RecordID{2}

func record(e crm.EntityID, id crm.RecordID, values map[crm.FieldID]crm.Value) *crm.Record {
	r := &crm.Record{Entity: e, ID: id, Stamp: crm.Stamp{HLC: crm.NewHLC(1_770_000_000_000), Actor: "ana"}}
	for f := crm.FirstField; f < 64; f++ {
		if v, ok := values[f]; ok {
			r.Cells = append(r.Cells, crm.Cell{Field: f, Value: v})
		}
	}
	return r
}

// sampleRecords returns a deal that changed from open to won, and its account.
func sampleRecords() rule.Records {
	day := crm.DateValue(time.Date(2026, 1, 31, 0, 0, 0, 0, time.UTC))
	values := map[crm.FieldID]crm.Value{16: crm.TextValue("Häusler  renewal"), 17: crm.LinkValue(acmeID), 18: crm.ChoiceValue("won"),
		19: crm.DecimalValue(150050, 2, "EUR"), 20: crm.DecimalValue(15, 2, ""), 21: day, 22: crm.InstantValue(time.Date(2026, 1, 31, 10, 0, 0, 0, time.UTC)),
		23: crm.BoolValue(true), 24: crm.ChoicesValue("red", "Blue"), 25: crm.PhoneValue("+351 21 123 45 67"), 26: crm.EmailValue("Ana@Example.com"),
		29: crm.IntegerValue(-3), 34: crm.TextValue("aB"), 31: crm.PhoneValue("00351 211234567")}
	now := record(101, otherID, values)
	values[18], values[19], values[34] = crm.ChoiceValue("open"), crm.DecimalValue(100, 0, "EUR"), crm.TextValue("Ab")
	was := record(101, otherID, values)
	address := crm.AddressValue(crm.PostalAddress{City: "Łódź", Country: "Poland"})
	account := record(100, acmeID, map[crm.FieldID]crm.Value{16: crm.TextValue("ACME Ltd"), 17: address})
	return rule.Records{Now: now, Was: was, Linked: func(_ crm.EntityID, id crm.RecordID) (*crm.Record, error) {
		if id == acmeID {
			return account, nil
		}
		return nil, nil
	}}
}

func TestExpr_Value(t *testing.T) {
	schema, deal := testSchema(t)
	for text, want := range map[string]string{
		// filter syntax
		`stage == "won" && amount >= 1000 && account.name.contains("acme")`:               "true",
		`!(stage in ["open", "lost"]) && "blue" in tags`:                                  "true",
		`amount > "1000 USD" || amount == 1500.5`:                                         "true",
		`name == "hausler renewal" && account.billing_address.city == "lodz"`:             "true",
		`phone == "00351211234567" && has(email) && !has(site)`:                           "true",
		`close_date < date("2026-02-01") && seen_at >= timestamp("2026-01-31T10:00:00Z")`: "true",
		`done`: "true",
		// previous values and field comparisons
		`was.stage == "open" && stage != was.stage && was != null`: "true",
		`was.account.name == "acme ltd" && was.account == account`: "true",
		`updated_by == "ana" && date(updated_at) > close_date`:     "true",
		`phone == mobile && email != name`:                         "true",
		`code != was.code && code == "a" + "B"`:                    "true",
		`tags == was.tags && size(tags) == 2 && size(name) > 3`:    "true",
		// null equals only null and has no order
		`reason == "x" || reason > "a" || expected < 5 || expected > amount`: "false",
		`reason != "x" && expected != amount && reason == site`:              "true",
		`expected`:                       "",
		`expected + 1`:                   "",
		`amount / 0`:                     "",
		`amount * amount`:                "",
		`!(amount / 0 > 1)`:              "true",
		`stage == "won" ? null : amount`: "",
		// numbers are exact
		`0.1 + 0.2 == 0.3`:                  "true",
		`amount * (1 - discount)`:           "1275.425 EUR",
		`round(amount * (1 - discount), 2)`: "1275.43 EUR",
		`amount - was.amount`:               "1400.50 EUR",
		`amount / was.amount`:               "15.005",
		`pieces / 2`:                        "-1.5",
		`10 / 3`:                            "3.333333333",
		`-pieces * 2`:                       "6",
		`9223372036854775807 + 1`:           "",
		`amount + 0.50`:                     "1501 EUR",
		`pieces * 4 - 5.25`:                 "-17.25",
		`123456789.123456789 * 1`:           "123456789.123456789",
		// dates, text and conditionals
		`close_date + 30`:                                          "2026-03-02",
		`close_date - date("2026-01-01")`:                          "30",
		`was.name + " / " + account.name`:                          "Häusler  renewal / ACME Ltd",
		`reason + name.startsWith("haus") ? "a" : "b"`:             "!cannot be applied to",
		`name.startsWith(account.name) ? "a" : "b"`:                "b",
		`stage == "won" ? amount : amount * 0.5`:                   "1500.50 EUR",
		`tags.exists(t, t == "blue") && tags.all(t, size(t) <= 4)`: "true",
		`amount in [was.amount, 1500.50]`:                          "true",
		`(amount > 5) == done`:                                     "true",
		// errors and their positions; a leading ! marks an expected error message
		`stage == "wonn"`:                        `!1:10: stage: "wonn" is not one of: open, won, lost; did you mean "won"?`,
		`was.stage == "wonn"`:                    `!1:14: stage: "wonn" is not one of`,
		"amount > 0 &&\n  acount.name == 'x'":    `!2:3: deal has no field "acount"; did you mean "account"?`,
		`name.matches("a+")`:                     `!1:13: unknown function matches`,
		`amount > name`:                          `!1:8: > cannot be applied to (number, text)`,
		`amount + `:                              `!1:10: unexpected end of expression`,
		`amount > 1 name`:                        `!1:12: unexpected 'name'`,
		`amount > 1e3`:                           `!1:10: a number must be digits`,
		`[1, 2].map(x, x * 2)`:                   `!unknown function map`,
		`tags.exists(a, tags.exists(b, a == b))`: `!nested loops`,
		`{"a": 1}`:                               `!maps and objects are not supported`,
		`b"x"`:                                   `!unsupported literal`,
		`name.first`:                             `!1:6: name has no parts`,
		`now()`:                                  `!unknown function now`,
		`name && done`:                           `!1:1: name is not a condition`,
		``:                                       `!1:1`,
	} {
		t.Run(text, func(t *testing.T) {
			x, err := rule.Compile(schema, deal, text)
			if message, wantErr := strings.CutPrefix(want, "!"); wantErr {
				if err == nil || !strings.Contains(err.Error(), message) || crm.CodeOf(err) == crm.CodeInternal {
					t.Fatalf("error %v (%s), want %s", err, crm.CodeOf(err), message)
				}
				return
			}
			if err != nil {
				t.Fatal(err)
			}
			if v, err := x.Value(sampleRecords()); err != nil || v.String() != want {
				t.Errorf("%q, %v, want %q", v, err, want)
			}
		})
	}
}
