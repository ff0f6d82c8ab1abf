package main

import (
	cryptorand "crypto/rand"
	_ "embed"
	"math/rand/v2"
	"regexp"
	"strconv"
	"strings"
	"time"

	"github.com/tradepost-crm/tradepost/crm"
)

// workdayScript holds the steps of each role. web/bench/workday.ts records it.
//
//go:embed workday.json
var workdayScript []byte

// A dayStep is one action of a user. Each request is "METHOD path" or "METHOD path body", with placeholders.
type dayStep struct {
	Name      string
	Requests  []string
	Polls     map[string]float64 // the period of a request while the page is open, in seconds
	Refetches map[string]string  // the entities whose changes repeat a request, separated by spaces
}

// sortFields are the fields for each placeholder of a sort order.
var sortFields = map[string][]string{
	"account_sort": {"name", "annual_revenue", "number_of_employees", "website", "industry", "owner", "updated_at"},
	"invoice_sort": {"number", "invoice_date", "due_date", "total", "balance", "account"},
}

var placeholder = regexp.MustCompile(`<[a-z_]+-?\d*>`)

// arguments maps the names of placeholders to their values in one action.
type arguments map[string]string

func oneOf[T any](random *rand.Rand, list []T) T { return list[random.IntN(len(list))] }

// newArguments chooses the values for an action of a user with a customer.
func newArguments(random *rand.Rand, user crm.RecordID, c dayCustomer) arguments {
	return arguments{
		"user": user.String(), "account": c.account.String(), "word": c.word, "surname": c.surname,
		"contact": c.contact.String(), "case": c.supportCase.String(), "invoice": c.invoice.String(),
		"number":       strconv.Itoa(100 + random.IntN(50_000)),
		"account_sort": oneOf(random, []string{"", "-"}) + oneOf(random, sortFields["account_sort"]),
		"invoice_sort": oneOf(random, []string{"", "-"}) + oneOf(random, sortFields["invoice_sort"]),
	}
}

// A dayRequest is a request without placeholders.
type dayRequest struct{ route, method, path, body string }

// request fills in a recorded request. It panics on an unknown placeholder, because the script is compiled in.
func (a arguments) request(recorded string) (r dayRequest) {
	text := placeholder.ReplaceAllStringFunc(recorded, func(name string) string {
		name = strings.Trim(name, "<>")
		if days, err := strconv.Atoi(strings.TrimPrefix(name, "day")); err == nil {
			return time.Now().UTC().AddDate(0, 0, days).Format(time.DateOnly)
		}
		if a[name] == "" && strings.HasPrefix(name, "new") {
			a[name] = crm.NewRecordID(time.Now(), cryptorand.Reader).String()
		}
		if a[name] == "" {
			panic("workday.json: no value for " + name)
		}
		return a[name]
	})
	r.method, text, _ = strings.Cut(text, " ")
	r.path, r.body, _ = strings.Cut(text, " ")
	path, _, _ := strings.Cut(strings.Fields(recorded)[1], "?")
	r.route = r.method + " " + path
	return r
}

// mentions reports whether the step's action uses a placeholder.
func (s dayStep) mentions(name string) bool {
	return strings.Contains(strings.Join(s.Requests, " "), "<"+name+">")
}
