package query_test

import (
	"math/rand/v2"
	"strings"
	"testing"
	"time"

	"github.com/tradepost-crm/tradepost/crm"
	"github.com/tradepost-crm/tradepost/crm/query"
)

func newField(id crm.FieldID, name string, k crm.Kind, edits ...func(*crm.Field)) *crm.Field {
	f := &crm.Field{ID: id, Name: name, Label: name, Kind: k}
	for _, edit := range edits {
		edit(f)
	}
	return f
}

func testSchema(tb testing.TB) (*crm.Schema, *crm.Entity) {
	tb.Helper()
	account := &crm.Entity{ID: 100, Name: "account", Label: "Account", Home: crm.HomeRoot, Title: []string{"name"}, Fields: []*crm.Field{
		newField(16, "name", crm.Text), newField(17, "billing_address", crm.Address), newField(18, "employees", crm.Integer),
		newField(19, "tags", crm.Choices), newField(20, "parent", crm.Link, func(f *crm.Field) { f.Target = "account" })}}
	deal := &crm.Entity{ID: 101, Name: "deal", Label: "Deal", Home: crm.HomeRoot, Title: []string{"name"}, Fields: []*crm.Field{
		newField(16, "name", crm.Text), newField(17, "account", crm.Link, func(f *crm.Field) { f.Target = "account" }),
		newField(18, "stage", crm.Choice, func(f *crm.Field) {
			f.Options = []crm.Option{{Value: "open"}, {Value: "won", Label: "Closed won"}, {Value: "lost"}}
		}),
		newField(19, "amount", crm.Decimal, func(f *crm.Field) { f.Money = true }), newField(20, "discount", crm.Decimal),
		newField(21, "close_date", crm.Date), newField(22, "seen_at", crm.Instant), newField(23, "done", crm.Bool),
		newField(24, "tags", crm.Choices), newField(25, "phone", crm.Phone), newField(26, "email", crm.Email), newField(27, "site", crm.URL),
		newField(28, "about", crm.Link), newField(29, "pieces", crm.Integer), newField(30, "address", crm.Address)}}
	schema, err := crm.NewSchema(1, account, deal)
	if err != nil {
		tb.Fatal(err)
	}
	return schema, deal
}

var (
	acmeID  = crm.RecordID{1}
	otherID = crm.RecordID{2}
)

// sampleValue returns the value at p for a deal that has most fields set, or for its account.
func sampleValue(p *query.Path) crm.Value {
	deal := map[string]crm.Value{
		"name": crm.TextValue("Häusler  renewal"), "account": crm.LinkValue(acmeID), "stage": crm.ChoiceValue("won"),
		"amount": crm.DecimalValue(150050, 2, "EUR"), "discount": crm.DecimalValue(15, 2, ""), "close_date": day("2026-01-31"),
		"seen_at": crm.InstantValue(time.Date(2026, 1, 31, 10, 0, 0, 0, time.UTC)), "done": crm.BoolValue(true),
		"tags": crm.ChoicesValue("red", "blue"), "phone": crm.PhoneValue("+351 21 123 45 67"), "email": crm.EmailValue("Ana@Example.com"),
		"pieces": crm.IntegerValue(-3), "id": crm.TextValue("x"),
	}
	account := map[string]crm.Value{"name": crm.TextValue("ACME Ltd"),
		"billing_address": crm.AddressValue(crm.PostalAddress{City: "Łódź", Country: "Poland"})}
	if p.Link != nil {
		return p.PartOf(account[p.Field.Name])
	}
	return p.PartOf(deal[p.Field.Name])
}

func day(s string) crm.Value {
	t, err := time.Parse(time.DateOnly, s)
	if err != nil {
		panic(err)
	}
	return crm.DateValue(t)
}

func TestMatch(t *testing.T) {
	schema, deal := testSchema(t)
	for _, c := range []struct {
		text string
		want bool
	}{
		{``, true},
		{`stage == "won"`, true}, {`stage == "Closed Won"`, true}, {`stage != "won"`, false}, {`"won" == stage`, true},
		{`stage in ["open", "won"]`, true}, {`stage in []`, false}, {`!(stage in ["open"])`, true},
		{`name == "hausler renewal"`, true}, {`name.startsWith("HÄUS")`, true}, {`name.endsWith("wal")`, true}, {`name.contains("x")`, false},
		{`name > "hausler"`, true}, {`name < "i"`, true}, {`site == null`, true}, {`site != "example.com"`, true}, {`has(site)`, false}, {`!has(site)`, true},
		{`amount >= 1500.5 && amount <= 1500.50`, true}, {`amount > 1500.499999999`, true},
		{`amount == "1500.5 EUR"`, true}, {`amount == "1500.5 USD"`, false}, {`amount < "9999 USD"`, false},
		{`discount == 0.15`, true}, {`discount == 0.150000000`, true}, {`0.2 > discount`, true}, {`discount < -0.2`, false},
		{`pieces == -3`, true}, {`pieces < 0`, true}, {`pieces in [1, -3]`, true},
		{`close_date == date("2026-01-31")`, true}, {`close_date > date("2026-01-31")`, false}, {`close_date in [date("2026-01-31")]`, true},
		{`seen_at >= timestamp("2026-01-31T11:00:00+01:00")`, true}, {`seen_at > date("2026-01-31")`, true},
		{`done`, true}, {`!done`, false}, {`done == false`, false}, {`!!done`, true},
		{`"RED" in tags`, true}, {`"green" in tags`, false}, {`!("green" in tags)`, true}, {`tags == null`, false},
		{`phone == "00351211234567"`, true}, {`phone.contains("123 4")`, true}, {`email == "ana@example.com"`, true},
		{`account.name.contains("acme")`, true}, {`account.billing_address.city == "lodz"`, true},
		{`account.employees > 0`, false}, {`account.employees != 5`, true},
		{`account == "01000000-0000-0000-0000-000000000000"`, true}, {`about == null`, true}, {`name == ''`, false}, {`name != ""`, true},
		{`stage == "lost" || stage == "won" && done`, true}, {`(stage == "lost" || stage == "won") && !done`, false}, {`!(done && stage == "lost")`, true},
		{`address.city == null`, true}, {`id == "X"`, true},
	} {
		x, err := query.Parse(schema, deal, c.text)
		if err != nil {
			t.Errorf("%s: %v", c.text, err)
			continue
		}
		if got := x.Match(sampleValue); got != c.want {
			t.Errorf("%s matches: %v, want %v", c.text, got, c.want)
		}
	}
}

func TestCanonicalText(t *testing.T) {
	schema, deal := testSchema(t)
	for text, want := range map[string]string{
		"":                                    "",
		"  done ":                             `done == true`,
		"!done":                               `done != true`,
		"has(name)":                           `name != null`,
		"!has( name )":                        `name == null`,
		`1.50 <= discount`:                    `discount >= 1.50`,
		`'a"b\'' == name`:                     `name == "a\"b'"`,
		`(done)&&(stage=="WON"||name<"b")`:    `done == true && (stage == "won" || name < "b")`,
		`done && (done && (pieces > 1))`:      `done == true && done == true && pieces > 1`,
		`(done && pieces>1) || pieces<0`:      `done == true && pieces > 1 || pieces < 0`,
		`!(pieces in [1,2,])`:                 `!(pieces in [1, 2])`,
		`!name.contains("\u0061\n")`:          `!name.contains("a\n")`,
		`!(pieces > 1)`:                       `!(pieces > 1)`,
		`seen_at > date("2026-01-31")`:        `seen_at > timestamp("2026-01-31T00:00:00.000Z")`,
		`amount > "€ 5"`:                      `amount > "5 EUR"`,
		`"red" in account.tags && site==null`: `"red" in account.tags && site == null`,
	} {
		x, err := query.Parse(schema, deal, text)
		if err != nil {
			t.Errorf("%s: %v", text, err)
			continue
		}
		if x.String() != want {
			t.Errorf("%s: canonical text %s, want %s", text, x, want)
		}
	}
}

func TestParseErrors(t *testing.T) {
	schema, deal := testSchema(t)
	nestedFilter := func(n int) string { return strings.Repeat("(", n) + "done" + strings.Repeat(")", n) }
	if _, err := query.Parse(schema, deal, nestedFilter(query.MaxDepth)); err != nil {
		t.Errorf("%d parentheses: %v", query.MaxDepth, err)
	}
	for _, c := range []struct {
		text string
		code crm.Code
		want string
	}{
		{`stgae == "won"`, crm.CodeUnknownField, `1:1: deal has no field "stgae"; did you mean "stage"?`},
		{"done &&\n  account.nmae == 'x'", crm.CodeUnknownField, `2:11: account has no field "nmae"; did you mean "name"?`},
		{`account.billing_address.town == "x"`, crm.CodeUnknownField, `1:25: an address has no part town`},
		{`stage == "wno"`, crm.CodeInvalid, `1:10: stage: "wno" is not one of: open, won, lost; did you mean "won"?`},
		{`äname == "x"`, crm.CodeInvalid, `1:1: unexpected character "ä"`},
		{`name == "ä" & done`, crm.CodeInvalid, `1:13: use && for logical AND`},
		{`name = "x"`, crm.CodeInvalid, `1:6: use ==`},
		{`pieces == 1.5`, crm.CodeInvalid, `1:11: pieces: "1.5" is not a whole number`},
		{`pieces == "1"`, crm.CodeInvalid, `1:11: pieces is of kind integer; compare it with a whole number`},
		{`name == 5`, crm.CodeInvalid, `compare it with a quoted string`},
		{`close_date > "2026-01-31"`, crm.CodeInvalid, `compare it with a date, such as date("2026-01-31")`},
		{`close_date > date("31.1.2026")`, crm.CodeInvalid, `"31.1.2026" is not a date`},
		{`seen_at > timestamp("2026-01-31")`, crm.CodeInvalid, `is not a timestamp`},
		{`seen_at > timestamp("9999-12-31T23:00:00-10:00")`, crm.CodeInvalid, `the year 10000`},
		{`amount > "5"`, crm.CodeInvalid, `needs a currency`},
		{`discount > "5 EUR"`, crm.CodeInvalid, `kind decimal`},
		{`discount > 0.1234567890`, crm.CodeInvalid, `at most 9 decimals`},
		{`phone > "123"`, crm.CodeInvalid, `cannot be ordered`},
		{`name > null`, crm.CodeInvalid, `null cannot be ordered`},
		{`tags == "red"`, crm.CodeInvalid, `"red" in tags`},
		{`address == "x"`, crm.CodeInvalid, `specify a part, such as address.city`},
		{`"red" in stage`, crm.CodeInvalid, `1:10: stage is not a set`},
		{`stage in ["won", ""]`, crm.CodeInvalid, `1:18: a list cannot contain null`},
		{`stage in [["won"]]`, crm.CodeInvalid, `a list can contain only literals`},
		{`stage in [stage]`, crm.CodeInvalid, `a list can contain only literals`},
		{`account < account.parent`, crm.CodeInvalid, `1:9: values of kind link cannot be ordered`},
		{`exists(account)`, crm.CodeInvalid, `1:8: account has no link to deal`},
		{`account.exists(deals)`, crm.CodeInvalid, `1:16: unknown entity deals; did you mean "deal"?`},
		{`account.exists(deal.name)`, crm.CodeInvalid, `1:16: specify a link to account: deal.account`},
		{`account.exists(deal, employees > 1)`, crm.CodeUnknownField, `1:22: deal has no field`},
		{`name.exists(deal)`, crm.CodeInvalid, `1:1: name is not a link`},
		{strings.Repeat(`account.exists(deal,`, 9), crm.CodeInvalid, `1:169: a filter can use exists and segment at most 8 times`},
		{`segment("a")`, crm.CodeInvalid, `1:9: this filter cannot use a segment`},
		{`name == amount`, crm.CodeInvalid, `1:6: name is of kind text`},
		{`name == won`, crm.CodeUnknownField, `1:9: deal has no field "won"`},
		{`1 == 1`, crm.CodeInvalid, `two literals`},
		{`1 < pieces < 3`, crm.CodeInvalid, `cannot be chained`},
		{`!stage == "won"`, crm.CodeInvalid, `stage is not a condition`},
		{`!done == true`, crm.CodeInvalid, `1:7: a condition cannot be compared`},
		{`true`, crm.CodeInvalid, `a literal is not a condition`},
		{`name.contains("")`, crm.CodeInvalid, `an empty string`},
		{`name.contain("x")`, crm.CodeInvalid, `did you mean "contains"?`},
		{`pieces.contains("x")`, crm.CodeInvalid, `contains requires a text field`},
		{`name.contains(5)`, crm.CodeInvalid, `contains requires a quoted string`},
		{`hsa(name)`, crm.CodeInvalid, `did you mean "has"?`},
		{`has("name")`, crm.CodeInvalid, `has() requires a field`},
		{`has(name.contains("x"))`, crm.CodeInvalid, `has() requires a field`},
		{`account.parent.parent.name == "x"`, crm.CodeInvalid, `1:23: a path can follow at most two links`},
		{`about.name == "x"`, crm.CodeInvalid, `can link to any entity`},
		{`name.first == "x"`, crm.CodeInvalid, `name has no parts`},
		{`name == "x`, crm.CodeInvalid, `1:9: unterminated string`},
		{"name == \"x\ny\"", crm.CodeInvalid, `for a line break`},
		{`name == "\q"`, crm.CodeInvalid, `1:10: unknown escape`},
		{"name == \"\xff\"", crm.CodeInvalid, `not valid UTF-8`},
		{`(done`, crm.CodeInvalid, `1:6: expected ), found end of filter`},
		{`done)`, crm.CodeInvalid, `1:5: unexpected )`},
		{`done done`, crm.CodeInvalid, `unexpected done`},
		{`done &&`, crm.CodeInvalid, `expected a field or a literal, found end of filter`},
		{`pieces == - stage`, crm.CodeInvalid, `expected a number after -`},
		{`pieces == 12abc`, crm.CodeInvalid, `invalid number`},
		{`package == 1`, crm.CodeInvalid, `reserved word`},
		{nestedFilter(query.MaxDepth + 1), crm.CodeInvalid, `1:65: more than 64 levels`},
		{strings.Repeat("!", query.MaxDepth+1) + "done", crm.CodeInvalid, `more than 64 levels`},
		{strings.Repeat(" ", query.MaxLength) + "done", crm.CodeTooLarge, `the limit is 8192`},
		{"done" + strings.Repeat("||done", 1300), crm.CodeTooLarge, `in canonical form`},
	} {
		_, err := query.Parse(schema, deal, c.text)
		if err == nil || crm.CodeOf(err) != c.code || !strings.Contains(err.Error(), c.want) {
			t.Errorf("%.80s: %v (%s), want %s with %q", c.text, err, crm.CodeOf(err), c.code, c.want)
		}
	}
}

func TestBounds(t *testing.T) {
	schema, deal := testSchema(t)
	opNames := map[query.Op]string{query.Eq: "==", query.In: "in", query.Lt: "<", query.Le: "<=", query.Gt: ">", query.Ge: ">=", query.Prefix: "prefix"}
	for text, want := range map[string]string{
		``:                                "",
		`stage == "won" && discount > 1`:  "stage==won discount>1",
		`stage == "won" || discount > 1`:  "",
		`!(pieces > 1) && pieces <= 5`:    "pieces<=5",
		`amount > 5 && amount <= "7 EUR"`: "amount<=7 EUR",
		`"red" in tags && done`:           "tags==red done==true",
		`done != true`:                    "donein,false", // null or false
		`name > "b" && name < "c"`:        "name>=b name<=c",
		`name.startsWith("Acme") && phone.startsWith("+3") && name.contains("x")`: "nameprefixAcme",
		`account.name == "x" && address.city == "y" && name != "x"`:               "",
		`pieces in [3, 1] && email == null && has(site)`:                          "piecesin3,1",
	} {
		x, err := query.Parse(schema, deal, text)
		if err != nil {
			t.Fatal(err)
		}
		var got []string
		for _, b := range x.Bounds() {
			var vals []string
			for _, v := range b.Values {
				vals = append(vals, v.String())
			}
			got = append(got, b.Field.Name+opNames[b.Op]+strings.Join(vals, ","))
		}
		if strings.Join(got, " ") != want {
			t.Errorf("%s: bounds %q, want %q", text, got, want)
		}
	}
}

func TestSortAndFields(t *testing.T) {
	_, deal := testSchema(t)
	keys, err := query.ParseSort(deal, " -close_date, name")
	if err != nil || len(keys) != 2 || keys[0] != (query.Key{deal.Field("close_date"), true}) || keys[1] != (query.Key{deal.Field("name"), false}) {
		t.Errorf("ParseSort = %v, %v; want -close_date, name", keys, err)
	}
	if keys, err := query.ParseSort(deal, " "); err != nil || keys != nil {
		t.Errorf("ParseSort of blank text = %v, %v; want no keys", keys, err)
	}
	fields, err := query.ParseFields(deal, "stage,name,stage")
	if err != nil || len(fields) != 2 || fields[0].Name != "stage" || fields[1].Name != "name" {
		t.Errorf("ParseFields = %v, %v; want stage, name", fields, err)
	}
	for text, want := range map[string]string{
		"-close_date,nmae": `1:13: deal has no field "nmae"; did you mean "name"?`,
		"tags":             "cannot be sorted",
		"name,-name":       "listed twice",
		"name,,stage":      `1:6: deal has no field ""`,
	} {
		if _, err := query.ParseSort(deal, text); err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("sort %s: %v, want %s", text, err, want)
		}
	}
	if _, err := query.ParseFields(deal, "name, stag"); err == nil || crm.CodeOf(err) != crm.CodeUnknownField || !strings.Contains(err.Error(), `1:7`) {
		t.Errorf("ParseFields = %v, want unknown_field at 1:7", err)
	}
	for limit, want := range map[int]int{0: 50, -1: 50, 20: 20, 5000: 1000} {
		if got := (query.List{Limit: limit}).PageSize(); got != want {
			t.Errorf("page size of limit %d is %d, want %d", limit, got, want)
		}
	}
}

func TestPath(t *testing.T) {
	schema, deal := testSchema(t)
	p, err := query.ParsePath(schema, deal, "account.billing_address.city")
	if err != nil || p.Link.From.Field != deal.Field("account") || p.Entity.Name != "account" || p.Part != "city" || p.Kind() != crm.Text {
		t.Fatalf("ParsePath = %+v, %v; want the city of the linked account", p, err)
	}
	r := &crm.Record{Cells: []crm.Cell{{Field: 17, Value: crm.AddressValue(crm.PostalAddress{City: "Porto", Country: "PT"})}}}
	if got := p.Value(r); !got.Equal(crm.TextValue("Porto")) {
		t.Errorf("Value = %s, want Porto", got)
	}
	if !p.Value(nil).IsNull() {
		t.Error("Value(nil) is not null")
	}
	if _, err := query.ParsePath(schema, deal, "acount.name"); crm.CodeOf(err) != crm.CodeUnknownField {
		t.Errorf("unknown link: %v", err)
	}
	if _, err := query.ParsePath(schema, deal, ""); crm.CodeOf(err) != crm.CodeUnknownField {
		t.Errorf("empty path: %v", err)
	}
}

// randomGetter returns a getter of random values of every kind. It draws from a small pool that includes
// the filter's literals, so that comparisons often match.
func randomGetter(x *query.Expr, r *rand.Rand) func(*query.Path) crm.Value {
	pool := map[crm.Kind][]crm.Value{
		crm.Text: {crm.TextValue("Acme"), crm.TextValue("b"), crm.TextValue("ça va")}, crm.Choice: {crm.ChoiceValue("won"), crm.ChoiceValue("open")},
		crm.Integer: {crm.IntegerValue(0), crm.IntegerValue(-5), crm.IntegerValue(1 << 62)}, crm.Bool: {crm.BoolValue(true), crm.BoolValue(false)},
		crm.Decimal: {crm.DecimalValue(5, 0, ""), crm.DecimalValue(500, 2, "EUR"), crm.DecimalValue(-1<<63, 9, "USD")},
		crm.Date:    {crm.DateDays(20000), crm.DateDays(-3)}, crm.Instant: {crm.InstantMillis(0), crm.InstantMillis(1 << 41)},
		crm.Choices: {crm.ChoicesValue("red"), crm.ChoicesValue("red", "Blue")}, crm.Link: {crm.LinkValue(acmeID), crm.LinkValue(otherID)},
		crm.Phone: {crm.PhoneValue("+351 123 4567"), crm.PhoneValue("123")}, crm.Email: {crm.EmailValue("a@b.c")}, crm.URL: {crm.URLValue("https://a.b")},
	}
	var collect func(*query.Node)
	collect = func(n *query.Node) {
		for _, v := range n.Values {
			pool[v.Kind()] = append(pool[v.Kind()], v)
		}
		for _, k := range n.Children {
			collect(k)
		}
	}
	if x != nil {
		collect(x.Root())
	}
	picked := map[string]crm.Value{}
	return func(p *query.Path) crm.Value {
		v, ok := picked[p.String()]
		if vals := pool[p.Kind()]; !ok && len(vals) > 0 && r.IntN(5) > 0 {
			v = vals[r.IntN(len(vals))]
		}
		picked[p.String()] = v
		return v
	}
}

func FuzzParse(f *testing.F) {
	schema, deal := testSchema(f)
	for _, s := range []string{
		`stage == "won" && amount >= 1000 && account.name.contains("acme") && !(stage in ["open","lost"])`,
		`"red" in tags || !done && close_date < date("2026-01-31") || seen_at >= timestamp("2026-01-31T10:00:00.5+02:00")`,
		`!(!has(account.billing_address.city) || amount != "5.00 EUR")`,
		`phone == '+351 "x"' || email.endsWith('\u00e9') || discount > -0.10`,
		`((((`, `a.b.c(`, `!!!!`,
	} {
		f.Add(s, uint64(1))
	}
	f.Fuzz(func(t *testing.T, text string, seed uint64) {
		x, err := query.Parse(schema, deal, text)
		if err != nil {
			if code := crm.CodeOf(err); code == crm.CodeInternal {
				t.Fatalf("%q: %v has no code", text, err)
			}
			return
		}
		reparsed, err := query.Parse(schema, deal, x.String())
		if err != nil {
			t.Fatalf("%q: canonical text %q: %v", text, x, err)
		}
		if reparsed.String() != x.String() || len(reparsed.Paths()) != len(x.Paths()) || len(reparsed.Bounds()) != len(x.Bounds()) {
			t.Fatalf("%q: canonical text %q parses to %q", text, x, reparsed)
		}
		r := rand.New(rand.NewPCG(seed, 1))
		for range 20 {
			get := randomGetter(x, r)
			if x.Match(get) != reparsed.Match(get) {
				t.Fatalf("%q and %q differ", text, x)
			}
			checkBounds(t, x, get)
		}
	})
}

// checkBounds checks that a matching record is within every bound, comparing index keys as the store does.
func checkBounds(t *testing.T, x *query.Expr, get func(*query.Path) crm.Value) {
	if !x.Match(get) {
		return
	}
	for _, b := range x.Bounds() {
		v := get(&query.Path{Field: b.Field})
		if !withinBound(b, v) {
			t.Fatalf("%q matches %s = %q, which is outside the bound %d %v", x, b.Field.Name, v, b.Op, b.Values)
		}
	}
}

func withinBound(b query.Bound, v crm.Value) bool {
	if b.Op == query.Prefix {
		prefix := crm.AppendTextPrefix(nil, b.Field.Kind, b.Values[0].Str())
		return strings.HasPrefix(string(crm.AppendKey(nil, v)), string(prefix))
	}
	keys := []string{string(crm.AppendKey(nil, v))}
	for _, e := range v.Set() {
		keys = append(keys, string(crm.AppendKey(nil, crm.ChoicesValue(e))))
	}
	for _, key := range keys {
		for _, w := range b.Values {
			bound := string(crm.AppendKey(nil, w))
			c := strings.Compare(key, bound)
			inclusive, isUpper, isLower := b.Op != query.Lt && b.Op != query.Gt, b.Op == query.Lt || b.Op == query.Le, b.Op == query.Gt || b.Op == query.Ge
			if c == 0 && inclusive || c < 0 && isUpper || c > 0 && isLower {
				return true
			}
		}
	}
	return false
}

func BenchmarkMatch(b *testing.B) {
	schema, deal := testSchema(b)
	x, err := query.Parse(schema, deal, `stage == "won" && amount >= 1000 && pieces < 0`)
	if err != nil {
		b.Fatal(err)
	}
	values := map[*query.Path]crm.Value{}
	for _, p := range x.Paths() {
		values[p] = sampleValue(p)
	}
	get := func(p *query.Path) crm.Value { return values[p] }
	for b.Loop() {
		if !x.Match(get) {
			b.Fatal("no match")
		}
	}
}
