package rule_test

import (
	"fmt"
	"math/rand/v2"
	"strings"
	"testing"

	"github.com/tradepost-crm/tradepost/crm"
	"github.com/tradepost-crm/tradepost/crm/query"
	"github.com/tradepost-crm/tradepost/crm/rule"
)

// sampleValues has only a few values of each kind, so that comparisons often match.
var sampleValues = map[crm.Kind][]crm.Value{
	crm.Text:   {crm.TextValue("Acme"), crm.TextValue("b"), crm.TextValue("ça  va"), crm.TextValue(`a "b" \c`)},
	crm.Choice: {crm.ChoiceValue("won"), crm.ChoiceValue("open")}, crm.Bool: {crm.BoolValue(true), crm.BoolValue(false)},
	crm.Integer: {crm.IntegerValue(0), crm.IntegerValue(-5), crm.IntegerValue(1 << 62)},
	crm.Decimal: {crm.DecimalValue(5, 0, ""), crm.DecimalValue(-505, 2, ""), crm.DecimalValue(123456789123456789, 9, "")},
	crm.Date:    {crm.DateDays(20000), crm.DateDays(-3)}, crm.Instant: {crm.InstantMillis(0), crm.InstantMillis(1 << 40)},
	crm.Choices: {crm.ChoicesValue("red"), crm.ChoicesValue("Blue")}, crm.Link: {crm.LinkValue(acmeID), crm.LinkValue(otherID)},
	crm.Phone: {crm.PhoneValue("+351 123 4567"), crm.PhoneValue("123")}, crm.Email: {crm.EmailValue("a@b.c")}, crm.URL: {crm.URLValue("https://a.b")},
}

func pick[T any](r *rand.Rand, list []T) T { return list[r.IntN(len(list))] }

// randomRecord returns a record with most fields set. Some amounts have a currency.
func randomRecord(r *rand.Rand, e *crm.Entity, id crm.RecordID) *crm.Record {
	values := map[crm.FieldID]crm.Value{}
	for _, f := range e.Fields {
		if vals := sampleValues[f.Kind]; len(vals) > 0 && r.IntN(5) > 0 {
			v := pick(r, vals)
			if f.Money && r.IntN(2) == 0 {
				v = crm.DecimalValue(v.Int(), v.Scale(), pick(r, []string{"EUR", "USD"}))
			}
			values[f.ID] = v
		}
		if f.Kind == crm.Address && r.IntN(2) == 0 {
			values[f.ID] = crm.AddressValue(crm.PostalAddress{City: pick(r, []string{"Acme", "b"})})
		}
	}
	return record(e.ID, id, values)
}

// randomFilter returns a random filter, which is usually valid.
func randomFilter(r *rand.Rand, schema *crm.Schema, e *crm.Entity, depth int) string {
	if depth > 0 && r.IntN(3) > 0 {
		a, b := randomFilter(r, schema, e, depth-1), randomFilter(r, schema, e, depth-1)
		return pick(r, []string{"(" + a + ") && " + b, a + " || " + b, "!(" + a + ")", a + "&&" + b})
	}
	f := pick(r, e.Fields)
	name := f.Name
	switch target := schema.Entity(f.Target); {
	case f.Kind == crm.Address:
		f, name = &crm.Field{Kind: crm.Text}, name+".city"
	case target != nil && r.IntN(2) == 0:
		if f = pick(r, target.Fields); f.Kind == crm.Address {
			f, name = &crm.Field{Kind: crm.Text}, name+"."+f.Name+".country"
		} else {
			name += "." + f.Name
		}
	}
	value := func() string {
		v := pick(r, sampleValues[f.Kind])
		if f.Money && r.IntN(3) == 0 {
			v = crm.DecimalValue(v.Int(), v.Scale(), "EUR")
		}
		return query.Literal(v)
	}
	switch r.IntN(8) {
	case 0:
		return pick(r, []string{"has(" + name + ")", name + " == null", "null != " + name, name})
	case 1:
		return fmt.Sprintf("%s in [%s, %s]", name, value(), value())
	case 2:
		return value() + " in " + name
	case 3:
		return name + pick(r, []string{".contains(", ".startsWith(", ".endsWith("}) + value() + ")"
	case 4:
		return value() + pick(r, []string{" < ", " == ", " >= "}) + name
	}
	return name + pick(r, []string{" == ", " != ", " < ", " <= ", ">", ">="}) + value()
}

// checkAgreesWithFilter checks that a valid filter also compiles as a rule condition and that both agree
// on random records. It reports whether text is a valid filter.
func checkAgreesWithFilter(t *testing.T, schema *crm.Schema, e *crm.Entity, text string, r *rand.Rand) bool {
	filter, err := query.Parse(schema, e, text)
	if err != nil || filter == nil || len(text) > rule.MaxLength {
		return false
	}
	x, err := rule.CompileCondition(schema, e, text)
	if err != nil {
		t.Fatalf("the filter %s does not compile as a rule condition: %v", text, err)
	}
	account := randomRecord(r, schema.Entity("account"), acmeID)
	for range 10 {
		rec := randomRecord(r, e, otherID)
		linked := func(_ crm.EntityID, id crm.RecordID) (*crm.Record, error) {
			if id == acmeID {
				return account, nil
			}
			return nil, nil
		}
		want := filter.Match(func(p *query.Path) crm.Value {
			if p.Link == nil {
				return p.Value(rec)
			}
			target, _ := linked(0, rec.Value(p.Link.From.Field.ID).Link())
			return p.Value(target)
		})
		if got, err := x.Holds(rule.Records{Now: rec, Linked: linked}); err != nil || got != want {
			t.Fatalf("%s: rule returned %v (%v), filter returned %v, for %v", text, got, err, want, rec.Cells)
		}
	}
	return true
}

func TestExpr_AgreesWithFilters(t *testing.T) {
	schema, deal := testSchema(t)
	filters := 0
	for seed := range uint64(3000) {
		r := rand.New(rand.NewPCG(seed, 1))
		if checkAgreesWithFilter(t, schema, deal, randomFilter(r, schema, deal, 3), r) {
			filters++
		}
	}
	if filters < 300 {
		t.Errorf("generated %d valid filters, want at least 300", filters)
	}
}

func FuzzCompile(f *testing.F) {
	schema, deal := testSchema(f)
	for _, s := range []string{
		`stage == "won" && amount >= 1000 && account.name.contains("acme") && !(stage in ["open","lost"])`,
		`"red" in tags || !done && close_date < date("2026-01-31") || seen_at >= timestamp("2026-01-31T10:00:00.5+02:00")`,
		`round(amount / pieces, 2) * (1 - discount) > was.amount + 5.25 ? name + "x" : reason`, `tags.exists(t, t != was.name) && [1, 2.5].all(n, n < amount)`,
		`phone == '+351 "x"' || email.endsWith('\u00e9') || discount > - 0.10`, `((((`, `a.b.c(`, `!!!!`, `--1`, `size("` + strings.Repeat("x", 99) + `")`,
	} {
		f.Add(s, uint64(1))
	}
	f.Fuzz(func(t *testing.T, text string, seed uint64) {
		checkAgreesWithFilter(t, schema, deal, text, rand.New(rand.NewPCG(seed, 1)))
		x, err := rule.Compile(schema, deal, text)
		if err != nil {
			if crm.CodeOf(err) == crm.CodeInternal {
				t.Fatalf("%q: %v has no code", text, err)
			}
			return
		}
		first, err := x.Value(sampleRecords())
		second, _ := x.Value(sampleRecords())
		if err != nil && err != rule.ErrCostLimit || !first.Equal(second) {
			t.Fatalf("%q: evaluated to %v, then %v (error %v), want equal results", text, first, second, err)
		}
	})
}
