package reports

import (
	"cmp"
	"context"
	"fmt"
	"maps"
	"math/big"
	"slices"
	"strings"
	"time"

	"github.com/tradepost-crm/tradepost/app"
	"github.com/tradepost-crm/tradepost/client/api"
	"github.com/tradepost-crm/tradepost/crm"
	"github.com/tradepost-crm/tradepost/crm/catalog"
	"github.com/tradepost-crm/tradepost/crm/derive"
	"github.com/tradepost-crm/tradepost/crm/field"
	"github.com/tradepost-crm/tradepost/crm/money"
	"github.com/tradepost-crm/tradepost/crm/query"
	"github.com/tradepost-crm/tradepost/crm/work"
)

const (
	targetEntity = "sales_target"
	monthLayout  = "2006-01"
	maxMonths    = 36
)

// A monthRange is a period of whole months. end is the day after it.
type monthRange struct{ start, end time.Time }

func parseMonths(first string, count int) (monthRange, error) {
	start, err := time.Parse(monthLayout, first)
	if err != nil {
		return monthRange{}, app.Invalid("month", "%q is not a month; use the form 2027-01", app.Truncate(first))
	}
	if count < 0 || count > maxMonths {
		return monthRange{}, app.Invalid("months", "specify 1 to %d months", maxMonths)
	}
	return monthRange{start, start.AddDate(0, max(count, 1), 0)}, nil
}

// filter returns the condition that a date field is in the range.
func (m monthRange) filter(name string) string {
	return fmt.Sprintf("%s >= %s && %[1]s < %[3]s", name, query.Literal(crm.DateValue(m.start)), query.Literal(crm.DateValue(m.end)))
}

// SetTarget sets or removes a user's target for up to 36 months, in one edit.
func SetTarget(ctx context.Context, c *app.Call, in api.TargetInput) (app.Written, error) {
	months, err := parseMonths(in.Month, in.Months)
	if err != nil {
		return app.Written{}, err
	}
	user, err := crm.ParseRecordID(in.User)
	if err != nil {
		return app.Written{}, app.Invalid("user", "choose a salesperson")
	}
	values := api.Fields{field.Amount: nil}
	if in.Amount != "" {
		values[field.Amount] = in.Amount
	}
	return c.WriteMany(ctx, func(rd *app.Reader, ed *app.Edit) error {
		e, err := app.EntityOf(rd.Schema(), targetEntity)
		if err != nil {
			return err
		}
		amount, err := app.ParseFields(e, values)
		ed.Intent = targetEntity + ".set"
		for month := months.start; month.Before(months.end) && err == nil; month = month.AddDate(0, 1, 0) {
			err = putTarget(rd, ed, e, user, month, amount)
		}
		return err
	})
}

// putTarget fills a new record instead of creating it, so that if two offline branches set the same target, their
// amounts conflict like any other values.
func putTarget(rd *app.Reader, ed *app.Edit, e *crm.Entity, user crm.RecordID, month time.Time, amount []crm.Input) error {
	old, err := findTarget(rd, e, user, month)
	if err != nil {
		return err
	}
	patch := crm.Op{Kind: crm.OpPatch, Entity: e.ID, Record: derive.TargetID(user, month), Cells: amount}
	if old == nil {
		key, err := app.ParseFields(e, api.Fields{field.User: user.String(), field.Month: month.Format(time.DateOnly)})
		if err != nil {
			return err
		}
		ed.Ops = append(ed.Ops, crm.Op{Kind: crm.OpFill, Entity: e.ID, Record: patch.Record, Cells: key})
	} else if patch.Record, patch.BaseVersion = old.ID, rd.Version(old); old.Deleted {
		ed.Ops = append(ed.Ops, crm.Op{Kind: crm.OpRestore, Entity: e.ID, Record: old.ID, BaseVersion: patch.BaseVersion})
	}
	ed.Ops = append(ed.Ops, patch)
	ed.AddToResult(e, patch.Record)
	return nil
}

// findTarget returns a user's target for a month, which may be deleted, or nil. It searches by value first, because
// a merge of users keeps the IDs of their targets.
func findTarget(rd *app.Reader, e *crm.Entity, user crm.RecordID, month time.Time) (*crm.Record, error) {
	inMonth := monthRange{month, month.AddDate(0, 1, 0)}.filter(field.Month)
	where, err := query.Parse(rd.Schema(), e, fmt.Sprintf("user == %q && %s", user, inMonth))
	if err != nil {
		return nil, err
	}
	page, err := rd.List(query.List{Entity: e, Where: where, Limit: 1})
	if len(page.Records) > 0 || err != nil {
		return cmp.Or(page.Records...), err
	}
	return rd.Record(e.ID, derive.TargetID(user, month))
}

// Targets returns what each salesperson has won and has open, with their target, in the company's currency. It lists
// everyone who has one of these.
func (s *Service) Targets(ctx context.Context, c *app.Call, q api.TargetsQuery) (api.TargetReport, error) {
	return queryWhileAuthorized(ctx, c, func(ctx context.Context, rd *app.Reader) (out api.TargetReport, err error) {
		now, err := rd.LocalNow()
		if err != nil {
			return out, err
		}
		months, err := parseMonths(cmp.Or(q.Month, now.Format(monthLayout)), q.Months)
		if err != nil {
			return out, err
		}
		t, err := s.readTargets(ctx, rd, months, q.Site)
		if err != nil {
			return out, err
		}
		return t.report(rd)
	})
}

// userSums holds the amounts of the records that match a filter, by user. The zero ID stands for no user.
type userSums struct {
	computedReport
	filter string
	byUser map[crm.RecordID]*big.Rat
}

// of returns the sum for some users, and whether any of them has an amount.
func (u userSums) of(users []crm.RecordID) (sum *big.Rat, found bool) {
	sum = new(big.Rat)
	for _, id := range users {
		if amount := u.byUser[id]; amount != nil {
			sum, found = sum.Add(sum, amount), true
		}
	}
	return sum, found
}

// targetData is the input of a target report.
type targetData struct {
	months                      monthRange
	currency                    string
	won, pipeline, open, target userSums
	undated                     api.DealCount
}

func (s *Service) readTargets(ctx context.Context, rd *app.Reader, months monthRange, site string) (t targetData, err error) {
	company, closing := money.CompanyCurrency(rd.Schema()), " && "+months.filter(field.CloseDate)
	t.months, t.currency = months, company
	if known, err := crm.SiteByName(rd.Reader, site); site != "" && known == nil {
		return t, cmp.Or[error](err, app.Invalid("site", "there is no site %q; check its name", app.Truncate(site)))
	}
	for _, part := range []struct {
		sums                 *userSums
		entity, user, filter string
	}{
		{&t.won, "opportunity", field.Owner, catalog.WonOpportunities + closing},
		{&t.pipeline, "opportunity", field.Owner, catalog.OpenOpportunities + closing},
		{&t.open, "opportunity", field.Owner, catalog.OpenOpportunities},
		{&t.target, targetEntity, field.User, months.filter(field.Month)},
	} {
		part.filter += atSite(part.user, site)
		result, err := s.run(ctx, rd, api.ReportQuery{
			Entity: part.entity, Group: part.user, Measure: "sum(amount)", Filter: part.filter + " && amount != null", Currency: company,
		})
		if err != nil {
			return t, err
		}
		*part.sums = userSums{result, part.filter, map[crm.RecordID]*big.Rat{}}
		for _, row := range result.Rows {
			user, currency, amount := row[0].Link(), row[1].Str(), row[2].Rat()
			if t.currency = cmp.Or(t.currency, currency); currency != t.currency && currency != "" {
				return t, app.Invalid("currency", "the amounts are in several currencies; choose your currency under Settings > Company")
			}
			sum, _ := part.sums.of([]crm.RecordID{user})
			part.sums.byUser[user] = sum.Add(sum, amount)
		}
	}
	t.undated.Filter = catalog.WonOpportunities + " && close_date == null" + atSite(field.Owner, site)
	undated, err := s.run(ctx, rd, api.ReportQuery{Entity: "opportunity", Measure: "count", Filter: t.undated.Filter})
	if err != nil {
		return t, err
	}
	t.undated.Count = int(undated.Totals[0].Int())
	return t, t.dropUncovered(rd)
}

// atSite returns a condition to append to a filter: that a linked user is at a site, unless that is "".
func atSite(link, site string) string {
	if site == "" {
		return ""
	}
	return " && " + link + ".site == " + query.Literal(crm.TextValue(site))
}

func (t targetData) report(rd *app.Reader) (out api.TargetReport, err error) {
	out = api.TargetReport{
		Basis: t.won.Basis, Currency: t.currency, Undated: t.undated, Rows: []api.TargetRow{},
		From: t.months.start.Format(time.DateOnly), To: t.months.end.AddDate(0, 0, -1).Format(time.DateOnly),
		MissingRates: app.MissingRates(slices.Concat(t.won.Unrated, t.open.Unrated, t.target.Unrated)),
	}
	listed := map[crm.RecordID]*big.Rat{}
	for _, sums := range []userSums{t.won, t.open, t.target} {
		maps.Copy(listed, sums.byUser)
	}
	for id := range listed {
		if id.IsZero() {
			continue
		}
		user, err := rd.Record(catalog.User, id)
		if err != nil {
			return out, err
		}
		row := t.row(fmt.Sprintf(" && owner == %q", id), id)
		row.User, row.Name = rd.Disclose("user", id), rd.Row(user).Text(field.Name)
		row.Deactivated = user != nil && !work.IsActive(rd.Schema(), user)
		out.Rows = append(out.Rows, row)
	}
	slices.SortFunc(out.Rows, func(a, b api.TargetRow) int {
		return cmp.Or(strings.Compare(crm.FoldText(a.Name), crm.FoldText(b.Name)), strings.Compare(a.User, b.User))
	})
	if _, ok := listed[crm.RecordID{}]; ok {
		out.Rows = append(out.Rows, t.row(" && owner == null", crm.RecordID{}))
	}
	out.Total = t.row("", slices.Collect(maps.Keys(listed))...)
	return out, nil
}

// dropUncovered removes the targets of the users whose opportunities the caller does not see. Every branch holds all
// targets, and must not report that the salespeople of other territories have won nothing.
func (t targetData) dropUncovered(rd *app.Reader) error {
	for id := range t.target.byUser {
		covered, err := coversUser(rd, t.won.Coverage, id)
		if err != nil {
			return err
		}
		if !covered {
			delete(t.target.byUser, id)
		}
	}
	return nil
}

// coversUser reports whether the caller would see the opportunities that a user creates.
func coversUser(rd *app.Reader, c *api.Coverage, id crm.RecordID) (bool, error) {
	caller, callerErr := rd.UserRecord()
	user, err := rd.Record(catalog.User, id)
	theirs, mine := rd.Row(user), rd.Row(caller)
	switch err = cmp.Or(err, callerErr); {
	case err != nil || user == nil:
		return false, err
	case c == nil || caller != nil && caller.ID == id:
		return true, nil
	case c.Owners != "":
		return c.Owners == "team" && mine.Has(field.Team) && mine.Value(field.Team).Equal(theirs.Value(field.Team)), nil
	case c.LimitedBy == "role" && strings.EqualFold(theirs.Text(field.Site), mine.Text(field.Site)):
		return true, nil
	}
	home, found, err := crm.HomeOfSite(rd.Reader, theirs.Text(field.Site))
	if !found {
		return false, err
	}
	for _, covered := range c.Territories {
		if t, _, err := rd.TerritoryByCode(covered.Code); t == home || err != nil {
			return err == nil, err
		}
	}
	return false, nil
}

// row adds up the figures of users. ownerCondition is appended to the filters.
func (t targetData) row(ownerCondition string, users ...crm.RecordID) api.TargetRow {
	digits := int(money.MinorDigits(t.currency))
	deals := func(u userSums) api.DealSum {
		sum, _ := u.of(users)
		return api.DealSum{Amount: sum.FloatString(digits), Filter: u.filter + ownerCondition}
	}
	row := api.TargetRow{Won: deals(t.won), Pipeline: deals(t.pipeline), Open: deals(t.open)}
	target, found := t.target.of(users)
	if found {
		row.Target = target.FloatString(digits)
	}
	if won, _ := t.won.of(users); target.Sign() > 0 {
		ratio, _ := won.Quo(won, target).Float64()
		row.Attainment = &ratio
	}
	return row
}
