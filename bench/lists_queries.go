package main

import (
	"cmp"
	"fmt"
	"math/rand/v2"
	"net/url"
	"slices"
	"strings"

	"github.com/tradepost-crm/tradepost/crm"
)

// A listRequest is a list or its totals, as an API path and as SQL.
type listRequest struct{ label, path, sql string }

// A listFilter is a condition in the filter language and in SQL, where t is the listed table and u its owner.
type listFilter struct{ text, sql string }

func (f listFilter) and(g listFilter) listFilter {
	return listFilter{f.text + " && " + g.text, f.sql + " AND " + g.sql}
}

// from returns the FROM and WHERE clauses. PostgreSQL removes the join if nothing uses it.
func (f listFilter) from(table string) string {
	return fmt.Sprintf("FROM %s t LEFT JOIN users u ON u.id = t.owner WHERE %s", table, cmp.Or(f.sql, "true"))
}

func columnSQL(path string) string {
	switch path {
	case "owner", "owner.name":
		return "u.name"
	case "annual_revenue", "amount":
		return euroCentsSQL("t." + path)
	}
	return "t." + path
}

func numberIs(path string, n int) listFilter {
	return listFilter{fmt.Sprintf("%s == %d", path, n), fmt.Sprintf("%s = %d", columnSQL(path), n)}
}

func numberBetween(path string, low, high int) listFilter {
	return listFilter{
		fmt.Sprintf("%s >= %d && %[1]s <= %[3]d", path, low, high),
		fmt.Sprintf("%s BETWEEN %d AND %d", columnSQL(path), low, high),
	}
}

func eurosAbove(path string, n int) listFilter {
	return listFilter{fmt.Sprintf("%s > %d", path, n), fmt.Sprintf("%s > %d", columnSQL(path), n*100)}
}

func textIs(path, s string) listFilter {
	return listFilter{fmt.Sprintf("%s == %q", path, s), fmt.Sprintf("%s = '%s'", columnSQL(path), crm.FoldText(s))}
}

func textContains(path, s string) listFilter {
	return listFilter{fmt.Sprintf("%s.contains(%q)", path, s), fmt.Sprintf("%s LIKE '%%%s%%'", columnSQL(path), crm.FoldText(s))}
}

// accountList returns the request for a page of 50 accounts with the names of their owners.
func accountList(f listFilter, sort string, offset int) listRequest {
	const fields = "name,industry,phone,website,annual_revenue,number_of_employees,owner"
	params := url.Values{"sort": {sort}, "limit": {"50"}, "fields": {fields}, "expand": {"*"}}
	label := "sort=" + sort
	if f.text != "" {
		params.Set("filter", f.text)
		label += " filter=" + f.text
	}
	if offset > 0 {
		params.Set("offset", fmt.Sprint(offset))
		label += fmt.Sprint(" offset=", offset)
	}
	page := fmt.Sprintf("SELECT t.id, t.currency, t.%s %s ORDER BY %s LIMIT 50 OFFSET %d",
		strings.ReplaceAll(fields, ",", ", t."), f.from("account"), orderSQL(sort), offset)
	sql := "SELECT page.*, (SELECT name FROM users WHERE id = page.owner) FROM (" + page + ") page"
	return listRequest{label, "/api/v1/account?" + params.Encode(), sql}
}

// orderSQL translates a sort order: nulls come last, and the ID breaks ties in the direction of the last key.
func orderSQL(sort string) string {
	var keys []string
	var direction string
	for key := range strings.SplitSeq(sort, ",") {
		name, descending := strings.CutPrefix(key, "-")
		if direction = " ASC"; descending {
			direction = " DESC"
		}
		nulls := " NULLS LAST"
		if name == "name" { // never null, and the clause would keep PostgreSQL from reading its index backward
			nulls = ""
		}
		keys = append(keys, columnSQL(name)+direction+nulls)
	}
	return strings.Join(append(keys, "t.id"+direction), ", ")
}

// accountCount returns the request with which the web app counts the accounts of a list.
func accountCount(f listFilter) listRequest {
	params := url.Values{"entity": {"account"}, "filter": {f.text}, "measure": {"count"}, "currency": {"off"}}
	return listRequest{"count of " + f.text, "/api/v1/reports?" + params.Encode(), "SELECT count(*)::text " + f.from("account")}
}

// boardTotals returns the request for the number and the converted amount of the opportunities in each stage.
func boardTotals(f listFilter) listRequest {
	params := url.Values{"entity": {"opportunity"}, "filter": {f.text}, "group": {"stage"},
		"measure": {"count,sum(amount) as total"}, "currency": {"EUR"}}
	sql := fmt.Sprintf("SELECT concat_ws(' ', t.stage, 'eur', count(*), round(sum(%s) / 100, 2)) %s GROUP BY t.stage",
		columnSQL("amount"), f.from("opportunity"))
	return listRequest{"board of " + f.text, "/api/v1/reports?" + params.Encode(), sql}
}

// generateLists returns the same n lists on every call. Each has up to two conditions and up to three sort keys, and
// every fifth asks for a later page.
func generateLists(n int) (lists []listRequest) {
	g := &generator{r: rand.New(rand.NewPCG(42, 4))}
	for len(lists) < n {
		low := g.r.IntN(900)
		filters := []listFilter{
			numberBetween("number_of_employees", low*20, low*20+g.r.IntN(5000)),
			numberBetween("fleet_size", low, low+g.r.IntN(100)),
			eurosAbove("annual_revenue", g.r.IntN(1e9)),
			textIs("depot", g.pick(cities)),
			textIs("industry", g.pick(industries)),
			textContains("name", g.pick(namePrefixes)),
			textContains("website", fmt.Sprint(10+g.r.IntN(90))),
			textContains("owner.name", g.pick(firstNames)),
		}
		picks := g.r.Perm(len(filters))
		first, second := filters[picks[0]], filters[picks[1]]
		filter := []listFilter{{}, first, first, first.and(second)}[g.r.IntN(4)]
		fields := []string{"name", "annual_revenue", "number_of_employees", "website", "owner", "fleet_size", "depot"}
		keys := mapSlice(g.r.Perm(len(fields))[:max(1, g.r.IntN(4))], func(i int) string { return g.pick([]string{"", "-"}) + fields[i] })
		offset := 0
		if len(lists)%5 == 4 {
			offset = 50 * (1 + g.r.IntN(10))
		}
		if l := accountList(filter, strings.Join(keys, ","), offset); !slices.Contains(lists, l) {
			lists = append(lists, l)
		}
	}
	return lists
}
