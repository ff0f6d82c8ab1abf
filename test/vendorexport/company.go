package vendorexport

import (
	"fmt"
	"maps"
	"math/rand/v2"
	"slices"
	"strings"
	"time"
)

// A ref identifies a record of the model.
type ref struct {
	kind string
	n    int
}

// A record holds strings, numbers, booleans, times, dates, amounts, refs and lists of refs by name.
type record map[string]any

type date struct{ time.Time }

type money struct {
	cents    int
	currency string
}

func (m money) number() string { return fmt.Sprintf("%d.%02d", m.cents/100, m.cents%100) }

// unspecified is a value for which an import may store anything.
type unspecified struct{}

// A kind is a type of record in the model.
type kind struct {
	name, entity      string // entity is "" if Tradepost has no counterpart
	idPrefix          string // in Salesforce
	fixed, perAccount int    // the number of records
	build             func(x Export, n int, rng *rand.Rand) record
	customGroups      []string // each adds ten custom fields
}

var kinds = []kind{
	{"user", "user", "005", len(userNames), 0, Export.user, nil},
	{"pipeline", "", "012", len(pipelines), 0, Export.pipeline, nil},
	{"stage", "", "01J", len(pipelines) * openStages, 0, Export.stage, nil},
	{"price_book", "", "01s", 1, 0, func(Export, int, *rand.Rand) record { return record{} }, nil},
	{"campaign", "campaign", "701", 2, 0, Export.campaign, nil},
	{"account", "account", "001", 2, 1, Export.account, []string{"Depot"}},
	{"contact", "contact", "003", 0, 3, Export.contact, []string{"Badge"}},
	{"lead", "lead", "00Q", 0, 1, Export.lead, nil},
	{"deal", "opportunity", "006", 2, 2, Export.deal, []string{"Tender", "Permit"}},
	{"role", "contact_role", "00K", 0, 4, Export.role, nil},
	{"history", "stage_change", "008", 0, 6, Export.history, nil},
	{"case", "case", "500", 0, 1, Export.supportCase, nil},
	{"comment", "activity", "00a", 8, 0, Export.comment, nil},
	{"member", "campaign_member", "00v", 8, 0, Export.member, nil},
	{"task", "activity", "00T", 0, 1, activity("task"), nil},
	{"call", "activity", "00T", 0, 1, activity("call"), nil},
	{"meeting", "activity", "00U", 0, 1, activity("meeting"), nil},
	{"note", "activity", "002", 0, 1, activity("note"), nil},
	{"email", "activity", "02s", 8, 0, activity("email"), nil},
	{"attachment", "file", "00P", 3, 0, document("Drawing"), nil},
	{"version", "file", "068", 3, 0, document("Contract"), nil},
}

// RowsPerAccount is the number of rows that each account adds to a Salesforce export.
const RowsPerAccount = 20

func kindIndex(name string) int {
	return slices.IndexFunc(kinds, func(k kind) bool { return k.name == name })
}

const openStages, wonStage, lostStage = 3, 3, 4

var (
	userNames  = []string{"Zoë Brandt", "Iñigo Sáez", "Maeve O'Rourke", "Tom de Wit", "Priya Nair", "Søren Holm"}
	firstNames = []string{"Amélie", "Björn", "Chen", "Dara", "Émile", "Fatima", "Mary Ann"}
	lastNames  = []string{"Müller", "D'Arcy", "Okafor", "Peña", "Lindqvist"}
	pipelines  = []struct {
		name   string
		stages [5]string
	}{
		{"Installations", [5]string{"First visit", "Site survey", "Offer sent", "Signed", "Went elsewhere"}},
		{"Maintenance", [5]string{"Up for renewal", "Price review", "Offer sent", "Renewed", "Lapsed"}},
	}
	founded  = time.Date(2021, 1, 4, 2, 0, 0, 0, time.UTC)
	modified = time.Date(2025, 3, 4, 9, 0, 0, 0, time.UTC)
)

func cycle[T any](n int, values ...T) T { return values[n%len(values)] }

func randomDate(rng *rand.Rand) date {
	return date{time.Date(2024, 1, 1+rng.IntN(400), 0, 0, 0, 0, time.UTC)}
}

// createdAt is unique among the records of an entity.
func createdAt(r ref) time.Time {
	k := kindIndex(r.kind)
	return founded.AddDate(0, 0, 3*k).Add(time.Duration(8*r.n+k%8) * time.Minute)
}

// record computes a record, so that an export of any size needs little memory. It returns nil if r does not exist.
func (x Export) record(r ref) record {
	k := kindIndex(r.kind)
	rng := rand.New(rand.NewPCG(x.Seed, uint64(k)<<32|uint64(r.n)))
	rec := kinds[k].build(x, r.n, rng)
	if rec == nil {
		return nil
	}
	rec["id"], rec["n"], rec["created_at"], rec["modified"] = r, r.n+1, createdAt(r), modified
	rec["owner"], rec["creator"], rec["count"] = ref{"user", rng.IntN(len(userNames))}, ref{"user", 0}, rng.IntN(40)
	if x.edited(r.n) {
		rec["modified"] = modified.AddDate(0, 1, 0)
	}
	for _, group := range kinds[k].customGroups {
		values := []any{fmt.Sprintf("%05d", rng.IntN(2000)), 2 + rng.IntN(900), float64(1+2*rng.IntN(900)) / 4,
			randomDate(rng), r.n%3 == 0, cycle(r.n, "Gold", "Silver", "Bronze"), fmt.Sprint("Gate ", r.n, ", “north”"),
			fmt.Sprint("Ring twice.\nAsk for desk ", r.n), fmt.Sprint("https://example.com/d/", r.n), -1 - rng.IntN(30)}
		for i, name := range customFields {
			if (r.n+i)%7 != 6 {
				rec[group+" "+name] = values[i]
			}
		}
	}
	return rec
}

var customFields = []string{"Code", "Units", "Weight", "Expiry", "Checked", "Tier", "Entrance", "Directions", "Page", "Offset"}

// edited reports whether the records with this number were edited between the two exports.
func (x Export) edited(n int) bool { return x.Newer && n%4 == 0 }

func (x Export) user(n int, _ *rand.Rand) record {
	first, last, _ := strings.Cut(userNames[n], " ")
	return record{"name": userNames[n], "first_name": first, "last_name": last, "active": n != 2,
		"email": fmt.Sprintf("staff%d@example.com", n), "shared_email": fmt.Sprintf("staff%d@example.com", min(n, 3))}
}

func (x Export) pipeline(n int, _ *rand.Rand) record { return record{"name": pipelines[n].name} }

func (x Export) stage(n int, _ *rand.Rand) record {
	p, s := n/openStages, n%openStages
	return record{"name": pipelines[p].stages[s], "pipeline": ref{"pipeline", p}, "position": s + 1, "probability": 20 * (s + 1)}
}

func (x Export) campaign(n int, _ *rand.Rand) record {
	return record{"name": cycle(n, "Spring fair", "Boiler recall"), "status": cycle(n, "Completed", "In Progress")}
}

// contactDetails returns what accounts, contacts and leads have in common.
func contactDetails(n int) record {
	return record{"phone": fmt.Sprintf("+49309%06d", n), "mobile_phone": fmt.Sprintf("+491511%07d", n),
		"street": fmt.Sprint("Hauptstraße ", n+1), "city": cycle(n, "Görlitz", "Dresden", "Meißen"),
		"postal_code": cycle(n, "02826", "01067", "01662"), "industry": cycle(n, "Brewing", "Ceramics", "Timber"),
		"description": fmt.Sprintf("Met at stand %d, hall \"B\".\nBudget: 5 000 € – to be confirmed", n)}
}

func (x Export) account(n int, rng *rand.Rand) record {
	r := contactDetails(n)
	r["name"] = fmt.Sprintf(cycle(n, "Kühne & Söhne %d", "Larch %d, Inc.", "Café Noël %d"), n)
	r["domain"], r["number_of_employees"] = fmt.Sprintf("firm%d.example.org", n), 5+rng.IntN(900)
	if n >= x.Accounts { // nothing links to these two
		r["name"] = "Stadtwerke"
		return r
	}
	r["contacts"], r["contact"] = []ref{{"contact", 3 * n}, {"contact", 3*n + 1}, {"contact", 3*n + 2}}, ref{"contact", 3 * n}
	r["deals"] = []ref{{"deal", 2 * n}, {"deal", 2*n + 1}}
	if (n == 3 || n == 4) && (!x.Vendor.linksByName || x.Ambiguous) {
		r["name"] = "Hotel Central"
	}
	if n%10 < 2 && n+1 < x.Accounts {
		r["parent"] = ref{"account", n + 1}
	} else if n == 2 && x.Cycle {
		r["parent"] = ref{"account", 0}
	}
	if x.edited(n) {
		r["number_of_employees"] = 1000 + n
	}
	return r
}

func (x Export) person(n int, role string) record {
	r := contactDetails(n)
	first, last := cycle(n, firstNames...), fmt.Sprint(cycle(n, lastNames...), "-", role, n)
	optOut := cycle(n, "", "all", "", "", "marketing", "", "")
	if x.edited(n) {
		optOut = "all"
	}
	maps.Copy(r, record{"first_name": first, "last_name": last, "name": first + " " + last,
		"email": fmt.Sprintf("%s%d@example.org", role, n), "title": cycle(n, "Buyer", "Head of works"),
		"opt_out": optOut, "has_opted_out_of_email": optOut != "", "do_not_call": n%9 == 2})
	return r
}

func (x Export) contact(n int, _ *rand.Rand) record {
	r := x.person(n, "c")
	r["account"], r["birthdate"] = ref{"account", n / 3}, date{time.Date(1960+n%40, 3, 1+n%28, 0, 0, 0, 0, time.UTC)}
	if n%3 == 0 {
		r["reports_to"] = ref{"contact", n + 1}
	}
	if n%3 == 2 && x.Vendor.namelessContacts {
		r["first_name"], r["last_name"], r["name"] = "", unspecified{}, r["email"]
	}
	return r
}

func (x Export) lead(n int, _ *rand.Rand) record {
	r := x.person(n, "l")
	r["company"], r["contact"], r["converted"] = fmt.Sprint("Prospect ", n), ref{"contact", 3 * n}, n%5 == 4
	r["own_status"] = cycle(n, "Brochure mailed", "Awaiting budget")
	r["source_status"], r["status"] = r["own_status"], unspecified{}
	if n%5 == 4 {
		contact := x.person(3*n, "c") // the same person, so the opt-outs are equal
		for _, name := range []string{"opt_out", "has_opted_out_of_email", "do_not_call"} {
			r[name] = contact[name]
		}
		maps.Copy(r, record{"source_status": "Qualified", "own_status": unspecified{}, "status": "converted",
			"converted_account": ref{"account", n}, "converted_contact": ref{"contact", 3 * n},
			"converted_opportunity": ref{"deal", 2 * n}, "converted_on": date{modified.Truncate(24 * time.Hour)}})
	}
	return r
}

func (x Export) deal(n int, rng *rand.Rand) record {
	if n >= 2*x.Accounts && !x.Newer {
		return nil
	}
	account, p, stage := n/2%x.Accounts, cycle(n, pipelines...), n%5
	amount, closeDate := money{10_000 + rng.IntN(9_000_000), cycle(n, "EUR", "EUR", "USD")}, randomDate(rng)
	if x.edited(n) {
		stage, amount.cents = wonStage, amount.cents+12_345
	}
	lastOpen := min(stage, openStages-1)
	r := record{"name": fmt.Sprint("Heat pump, lot ", n), "account": ref{"account", account},
		"contact": ref{"contact", 3 * account}, "contacts": []ref{{"contact", 3 * account}},
		"amount": amount, "estimate": amount, "currency": amount.currency, "close_date": closeDate, "expected_close": closeDate,
		"pipeline": p.name, "stage": p.stages[stage], "position": stage + 1, "probability": cycle(stage, 20, 40, 60, 100, 0),
		"last_open_stage": p.stages[lastOpen], "last_open_position": lastOpen + 1, "stage_if_open": p.stages[stage],
		"result": cycle(stage, "open", "open", "open", "won", "lost"), "closed": stage >= wonStage,
		"won": stage == wonStage, "lost": stage == lostStage, "close_time": closeDate.Add(15 * time.Hour)}
	if n < 2*x.Accounts {
		r["contacts"] = []ref{{"contact", 3 * account}, {"contact", 3*account + 1}}
	}
	if stage >= wonStage {
		r["stage_if_open"], r["expected_close"] = unspecified{}, date{closeDate.AddDate(0, 0, -20)}
		r["closed_on"], r["closed_at"] = closeDate, r["close_time"]
	}
	switch stage {
	case wonStage:
		r["won_at"], r["revenue"], r["estimate"] = r["close_time"], amount, money{amount.cents + 50_000, amount.currency}
	case lostStage:
		r["lost_at"], r["revenue"], r["lost_reason"] = r["close_time"], money{0, amount.currency}, "Too expensive"
	}
	return r
}

func (x Export) role(n int, _ *rand.Rand) record {
	return record{"opportunity": ref{"deal", n / 2}, "contact": ref{"contact", n/4*3 + n%2},
		"role": cycle(n, "Decision Maker", "Site Foreman")}
}

// history returns two entries for each deal, and a third if the deal was edited.
func (x Export) history(n int, _ *rand.Rand) record {
	deal, entry := n/3, n%3
	if entry == 2 && !x.edited(deal) {
		return nil
	}
	stages := cycle(deal, pipelines...).stages
	path := []string{"", stages[(deal%5+1)%openStages], stages[deal%5], stages[wonStage]}
	if path[entry] == path[entry+1] {
		return nil
	}
	return record{"opportunity": ref{"deal", deal}, "from_stage": path[entry], "to_stage": path[entry+1],
		"amount": money{100_000 + 100*n, cycle(deal, "EUR", "EUR", "USD")}, "currency": cycle(deal, "EUR", "EUR", "USD")}
}

func (x Export) supportCase(n int, rng *rand.Rand) record {
	r := record{"subject": fmt.Sprint("Valve ", n, " leaks"), "description": "It drips at night.", "closed": n%2 == 0,
		"account": ref{"account", n}, "contact": ref{"contact", 3 * n}, "priority": cycle(n, "low", "normal", "high"),
		"status": unspecified{}, "own_status": "Parts ordered"}
	if n%2 == 0 {
		r["status"], r["own_status"], r["closed_at"] = "closed", unspecified{}, randomDate(rng).Add(14*time.Hour)
	}
	return r
}

func (x Export) comment(n int, _ *rand.Rand) record {
	return record{"case": ref{"case", n / 2}, "body": fmt.Sprint("A fitter comes on day ", n)}
}

func (x Export) member(n int, _ *rand.Rand) record {
	who := cycle(n, "contact", "contact", "lead")
	return record{"campaign": ref{"campaign", n % 2}, who: ref{who, n}, "responded": n%4 == 1}
}

// activity returns records that are about a deal, an account or a contact in turn.
func activity(kind string) func(Export, int, *rand.Rand) record {
	return func(_ Export, n int, rng *rand.Rand) record {
		day := randomDate(rng)
		at := day.Add(14*time.Hour + 30*time.Minute)
		r := record{"kind": kind, "subject": fmt.Sprint("Pump ", kind, " ", n), "done": kind != "task" || n%2 == 0,
			"body": fmt.Sprint("Agreed on ", n, " units, café included."), "account": ref{"account", n},
			"day": day, "time": at, "ends_at": at.Add(45 * time.Minute), "at": at, "due_date": unspecified{}}
		if kind == "task" {
			r["at"], r["due_date"] = unspecified{}, day
		}
		if r["done"] == true {
			r["done_at"] = at
		}
		about := cycle(n, ref{"deal", 2 * n}, ref{"account", n}, ref{"contact", 3 * n})
		r["about"], r[cycle(n, "opportunity", "account", "contact")] = about, about
		if about.kind != "contact" {
			r["what"] = about
		}
		return r
	}
}

func document(title string) func(Export, int, *rand.Rand) record {
	return func(_ Export, n int, rng *rand.Rand) record {
		content := []byte("%PDF-1.4\n")
		for range 100 + 70_000*n {
			content = append(content, byte(rng.Uint32()))
		}
		title := fmt.Sprint(title, " nº ", n)
		return record{"title": title, "name": title + ".pdf", "content": string(content), "size": len(content),
			"account": ref{"account", n}, "record": cycle(n, ref{"deal", 2 * n}, ref{"account", n}, ref{"contact", 3 * n})}
	}
}
