package access_test

import (
	"errors"
	"fmt"
	"maps"
	"math/rand/v2"
	"path/filepath"
	"reflect"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/tradepost-crm/tradepost/crm"
	"github.com/tradepost-crm/tradepost/crm/access"
	"github.com/tradepost-crm/tradepost/crm/money"
	"github.com/tradepost-crm/tradepost/crm/query"
	"github.com/tradepost-crm/tradepost/store"
)

const listedRecords = 60 // of each entity

var (
	listEntities = []string{"account", "contact", "activity"}
	listUsers    = []string{"admin", "sales", "service", "mate", "of-own", "of-team", "of-territory"}
	listTexts    = []string{"Ångström", "angstrom", "Łódź  Mills", "zebra", "Zebra", "ab", "abc", "東京", strings.Repeat("long ", 25)}

	listConditions = map[string][]string{
		"account": {`name.contains("STROM")`, `name.startsWith("ab")`, `name.endsWith("z mills")`, `name != "zebra"`, `name < "b"`,
			`name in ["ab", "angstrom"]`, `number_of_employees == 3`, `number_of_employees <= 0`, `website == null`, `rating == "hot"`,
			`website.contains("2")`, `annual_revenue > "2 EUR"`, `annual_revenue <= "1 USD"`, `"vip" in tags`, `owner.name.contains("of")`,
			`exists(contact, last_name == "zebra")`, `annual_revenue.currency == "USD"`, `territory == "oslo"`},
		"contact": {`account.name.contains("a")`, `account.name != "zebra"`, `account.owner.name == "mate"`, `has(owner)`,
			`account.number_of_employees > 2`, `first_name == last_name`, `last_name == "ZEBRA"`, `account.annual_revenue > "1 EUR"`},
		"activity": {`body.contains("ODZ M")`, `body.contains("a 東")`, `body == null`, `subject.contains("b")`, `account.name.contains("a")`},
	}
	listSortFields = map[string][]string{
		"account":  {"name", "number_of_employees", "website", "rating", "annual_revenue", "owner", "updated_at", "id"},
		"contact":  {"account", "owner", "first_name", "last_name", "created_at"},
		"activity": {"account", "subject", "body"},
	}
)

// A listTrial edits and lists random records.
type listTrial struct {
	*fixture
	rnd         *rand.Rand
	journal     *store.Journal
	columns     *store.Columns
	fromColumns map[access.Action]int // pages
}

func oneOf[T any](rnd *rand.Rand, values ...T) T { return values[rnd.IntN(len(values))] }

func (x *listTrial) anyRecord(entity string) string {
	return fmt.Sprint(entity, x.rnd.IntN(listedRecords))
}

func (x *listTrial) randomFields(entity string) fields {
	rnd := x.rnd
	optional := func(v any) any { return oneOf(rnd, v, v, v, nil) }
	owner, text := optional(link(oneOf(rnd, listUsers...))), oneOf(rnd, listTexts...)
	if entity == "contact" {
		return fields{"owner": owner, "account": link(x.anyRecord("account")),
			"last_name": oneOf(rnd, listTexts[:8]...), "first_name": optional(oneOf(rnd, listTexts[:8]...))}
	}
	if entity == "activity" {
		return fields{"owner": owner, "account": link(x.anyRecord("account")), "at": "2026-01-01T00:00:00Z",
			"subject": oneOf(rnd, listTexts[:8]...), "body": optional(text + "\n" + oneOf(rnd, listTexts...))}
	}
	amount := fmt.Sprint(rnd.IntN(5), oneOf(rnd, " ", ".5 ", ".50 "), oneOf(rnd, "EUR", "USD", "CHF"))
	return fields{"owner": owner, "name": text, "territory": oneOf(rnd, "lisbon", "oslo"), "annual_revenue": optional(amount),
		"number_of_employees": optional(rnd.IntN(6)), "website": optional(fmt.Sprintf("https://%d.example.com", rnd.IntN(30))),
		"rating": optional(oneOf(rnd, "hot", "cold")), "tags": optional([]string{oneOf(rnd, "vip", "new"), fmt.Sprint("tag", rnd.IntN(40))})}
}

// edit commits a random edit, which may be refused, or adds a pending one.
func (x *listTrial) edit() error {
	entity := oneOf(x.rnd, listEntities...)
	patch := x.op("patch", entity, x.anyRecord(entity), x.randomFields(entity))
	switch x.rnd.IntN(12) {
	case 0:
		x.editAs("cluster", "patch", "user", oneOf(x.rnd, listUsers...), fields{"team": oneOf(x.rnd, "north", "south")})
	case 1:
		x.editAs("cluster", "delete", entity, x.anyRecord(entity), nil)
	case 2, 3, 4, 5:
		x.decide("cluster", 0, patch)
	default:
		return x.addPending(patch)
	}
	return nil
}

// addPending puts the patched record into the overlay, sometimes as deleted or as a new record.
func (x *listTrial) addPending(patch crm.Op) error {
	return x.db.View(func(base *store.Tx) error {
		rec, err := base.Record(patch.Entity, patch.Record)
		if err != nil {
			return err
		}
		rec = rec.Clone()
		for _, in := range patch.Cells {
			rec.SetCell(crm.Cell{Field: in.Field, Value: in.Value, Stamp: rec.Stamp})
		}
		rec.ID, rec.Deleted = oneOf(x.rnd, rec.ID, rec.ID, rec.ID.Derive("copy")), x.rnd.IntN(6) == 0
		return x.journal.Update(func(tx *store.JournalTx) error { return tx.PutOverlay(base.Schema(), rec) })
	})
}

func (x *listTrial) randomFilter(entity string) string {
	a, b := oneOf(x.rnd, listConditions[entity]...), oneOf(x.rnd, listConditions[entity]...)
	return oneOf(x.rnd, "has(created_at)", a, a+" && "+b, a+" || "+b, "!("+a+")")
}

func (x *listTrial) randomSort(entity string) string {
	var keys []string
	for _, i := range x.rnd.Perm(len(listSortFields[entity]))[:x.rnd.IntN(4)] {
		keys = append(keys, oneOf(x.rnd, "", "-")+listSortFields[entity][i])
	}
	return strings.Join(keys, ",")
}

// compare pages through a random list with the columns, and compares it with a single page without them.
func (x *listTrial) compare(plain, cached *store.Reader) error {
	entity := oneOf(x.rnd, listEntities...)
	filter, sort := x.randomFilter(entity), x.randomSort(entity)
	dollar := money.Rate{Base: "EUR", Currency: "USD", Rate: crm.DecimalValue(oneOf[int64](x.rnd, 7, 20), 1, "")}
	q := query.List{Entity: plain.Schema().Entity(entity), Limit: query.MaxLimit}
	q.Rates = money.NewConverter("EUR", money.NewRates(slices.Values([]money.Rate{dollar})), 1)
	options := query.Options{Rates: func(*time.Location) (*money.Converter, error) { return q.Rates, nil }}
	var filterErr, sortErr error
	q.Where, filterErr = query.ParseWith(plain.Schema(), q.Entity, filter, options)
	q.Sort, sortErr = query.ParseSort(q.Entity, sort)
	if err := errors.Join(filterErr, sortErr); crm.CodeOf(err) == crm.CodeUnknownField && plain.Restricted() {
		return nil
	} else if err != nil {
		return err
	}
	action := oneOf(x.rnd, access.Read, access.Read, access.Export)
	if action != access.Read {
		var plainErr, cachedErr error
		plain, plainErr = plain.ForAction(action)
		cached, cachedErr = cached.ForAction(action)
		if err := errors.Join(plainErr, cachedErr); err != nil || plain.Schema().Entity(entity) == nil {
			return err
		}
	}
	if err := compareCounts(plain, cached, q.Entity); err != nil {
		return err
	}
	all, err := plain.List(q)
	if err != nil {
		return err
	}
	for rest := all.Records; ; {
		q.Limit, q.Offset = 1+x.rnd.IntN(8), oneOf(x.rnd, 0, x.rnd.IntN(20))
		page, err := cached.List(q)
		if err != nil {
			return err
		}
		rest = rest[min(q.Offset, len(rest)):]
		want := rest[:min(q.Limit, len(rest))]
		rest = rest[len(want):]
		same := slices.EqualFunc(page.Records, want, func(a, b *crm.Record) bool { return a.ID == b.ID && len(a.Cells) == len(b.Cells) })
		if !same || (page.Next == "") != (len(rest) == 0) || page.Total != 0 && page.Total != len(all.Records) {
			return fmt.Errorf("%s where %s by %q: wrong page before the last %d of %d records", entity, filter, sort, len(rest), len(all.Records))
		}
		x.fromColumns[action] += min(page.Total, 1)
		if q.Cursor = page.Next; q.Cursor == "" {
			return nil
		}
	}
}

func compareCounts(plain, cached *store.Reader, e *crm.Entity) error {
	want, wantErr := plain.Count(e.ID)
	got, err := cached.Count(e.ID)
	if got != want {
		return fmt.Errorf("%s: counted %d records, want %d", e.Name, got, want)
	}
	if err := errors.Join(err, wantErr); err != nil || e.Field("tags") == nil {
		return err
	}
	wantTags, wantErr := plain.Elements(e, e.Field("tags"))
	gotTags, err := cached.Elements(e, e.Field("tags"))
	if !maps.Equal(gotTags, wantTags) {
		return fmt.Errorf("%s: got tags %v, want %v", e.Name, gotTags, wantTags)
	}
	return errors.Join(err, wantErr)
}

// readAs calls fn with Readers for a user, without and with the columns.
func (x *listTrial) readAs(user string, fn func(plain, cached *store.Reader) error) error {
	return x.journal.View(func(overlay *store.JournalTx) error {
		return x.db.View(func(base *store.Tx) error {
			rd, err := store.NewReader(base, overlay)
			if err != nil {
				return err
			}
			withColumns := *rd
			withColumns.UseColumns(x.Context(), x.columns)
			plain, plainErr := rd.As(user+"@example.com", access.Read, time.Now())
			cached, err := withColumns.As(user+"@example.com", access.Read, time.Now())
			if err := errors.Join(plainErr, err); err != nil {
				return err
			}
			return fn(plain, cached)
		})
	})
}

func newListTrial(t *testing.T, seed uint64) *listTrial {
	journal, err := store.OpenJournal(filepath.Join(t.TempDir(), "journal.db"), store.Options{NoSync: true})
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { journal.Close() })
	x := &listTrial{fixture: newFixture(t), rnd: rand.New(rand.NewPCG(seed, 1)), journal: journal, columns: store.NewColumns(0)}
	x.fromColumns = map[access.Action]int{}
	for i, level := range []string{"own", "team", "territory"} {
		permission := fields{"role": level, "entity": "*", "read": level, "export": []string{"all", "own", "team"}[i]}
		x.assertAccepted(x.editAs("admin", "create", "permission", level, permission))
		x.addUser("of-"+level, fields{"roles": []string{level}, "team": "north"})
	}
	for _, entity := range listEntities {
		for i := range listedRecords {
			x.assertAccepted(x.editAs("cluster", "create", entity, fmt.Sprint(entity, i), x.randomFields(entity)))
		}
	}
	return x
}

func TestList_FromColumnsEqualsAScan(t *testing.T) {
	const lists = 300
	seeds := uint64(20)
	if testing.Short() {
		seeds = 2
	}
	for seed := range seeds {
		x := newListTrial(t, seed)
		for i := range lists {
			var err error
			if i%3 == 0 {
				err = x.edit()
			}
			user := oneOf(x.rnd, listUsers...)
			if err = errors.Join(err, x.readAs(user, x.compare)); err != nil {
				t.Fatalf("seed %d, list %d, as %s: %v", seed, i, user, err)
			}
		}
		if x.fromColumns[access.Read] < lists/2 || x.fromColumns[access.Export] < lists/10 {
			t.Errorf("seed %d: too few pages came from the columns: %v", seed, x.fromColumns)
		}
	}
}

func TestCounts_UseTheColumnsForARestrictedUser(t *testing.T) {
	x := newListTrial(t, 0)
	err := x.readAs("of-own", func(plain, cached *store.Reader) error {
		for _, e := range []*crm.Entity{plain.Schema().Entity("account"), plain.Schema().Entity("activity")} {
			before := x.columns.Stats().AccessChecks
			for range 4 {
				if _, err := cached.Count(e.ID); err != nil {
					return err
				}
			}
			if checks := x.columns.Stats().AccessChecks - before; checks < listedRecords || checks >= 2*listedRecords {
				t.Errorf("%s: the cache checked %d records, want each once", e.Name, checks)
			}
		}
		return nil
	})
	if err != nil {
		t.Fatal(err)
	}
}

func TestList_ByIDReadsOnlyThoseRecords(t *testing.T) {
	x := newListTrial(t, 0)
	compare := func(plain, cached *store.Reader) error {
		ids := []string{"not an ID"}
		for range 4 {
			id := x.op("patch", "account", x.anyRecord("account"), nil).Record
			ids = append(ids, oneOf(x.rnd, id.String(), strings.ToUpper(id.String())), id.Derive("copy").String())
		}
		filter, sort := oneOf(x.rnd, `id in ["`+strings.Join(ids, `","`)+`"]`, `id == "`+ids[1]+`"`), oneOf(x.rnd, "", "-id", "name")
		list := func(rd *store.Reader, filter string) (store.Page, error) {
			e := rd.Schema().Entity("account")
			where, filterErr := query.Parse(rd.Schema(), e, filter)
			keys, sortErr := query.ParseSort(e, sort)
			page, err := rd.List(query.List{Entity: e, Where: where, Sort: keys})
			return page, errors.Join(filterErr, sortErr, err)
		}
		want, wantErr := list(plain, filter+" || created_at == null")
		got, err := list(cached, filter)
		if !reflect.DeepEqual(got.Records, want.Records) || got.Scanned > len(ids) {
			t.Errorf("%s: got %d records after reading %d, want %d", filter, len(got.Records), got.Scanned, len(want.Records))
		}
		return errors.Join(err, wantErr)
	}
	for range 200 {
		if err := errors.Join(x.edit(), x.readAs(oneOf(x.rnd, listUsers...), compare)); err != nil {
			t.Fatal(err)
		}
	}
}
