// Package reassign finds the open work of a user, and plans the mass updates that give it to another user. See
// docs/internals/design/0074-claims-and-reassignment.md.
package reassign

import (
	"cmp"
	"encoding/json"
	"fmt"
	"slices"
	"strconv"
	"time"

	"github.com/tradepost-crm/tradepost/app"
	"github.com/tradepost-crm/tradepost/app/workflow"
	"github.com/tradepost-crm/tradepost/client/api"
	"github.com/tradepost-crm/tradepost/crm"
	"github.com/tradepost-crm/tradepost/crm/access"
	"github.com/tradepost-crm/tradepost/crm/catalog"
	"github.com/tradepost-crm/tradepost/crm/field"
	"github.com/tradepost-crm/tradepost/crm/query"
	"github.com/tradepost-crm/tradepost/crm/work"
)

// maxListed limits the records that one mass update lists, so that it fits in a request.
const maxListed = 10_000

// A source is a field that makes a user responsible for the records that match a filter.
type source struct{ entity, field, filter string }

func sources(schema *crm.Schema, now time.Time, to crm.RecordID) (out []source) {
	for _, e := range schema.Entities {
		open := work.Open(e)
		if e.ID == catalog.Activity { // a workflow creates new tasks for the successor's approvals
			open = fmt.Sprintf("(%s && !%s || %s)", open, workflow.ApprovalTasks, plannedActivities(now))
		}
		owner := e.Field(field.Owner)
		isCustom := e.ID >= crm.FirstCustomEntity && !e.Retired && owner != nil && owner.Target == "user" && !owner.Retired
		if work.Of(e) != nil || isCustom { // nothing says when a custom record is closed
			out = append(out, source{e.Name, field.Owner, open})
		}
	}
	directReports := "active != false"
	if !to.IsZero() {
		directReports += fmt.Sprintf(" && id != %q", to)
	}
	return append(out,
		source{"web_form", field.Assignee, ""},
		source{"queue", field.Owner, ""},
		source{"report_schedule", field.Owner, ""},
		source{"user", field.Owner, directReports})
}

// plannedActivities returns the filter for the activities other than tasks that are still to be done. Users rarely
// complete a meeting that they have held, so a past one counts only if it has a due date or still repeats.
func plannedActivities(now time.Time) string {
	const (
		repeats = `repeat != null && (repeat_until == null || repeat_until >= %[2]s)`
		planned = `kind in ["meeting", "call"] && (at > %[1]s || due_date != null || ` + repeats + `)`
		format  = `kind != "task" && done != true && (remind_at > %[1]s || ` + planned + `)`
	)
	return fmt.Sprintf(format, query.Literal(crm.InstantValue(now)), query.Literal(crm.DateValue(now)))
}

// Input is the input of Plan.
type Input struct {
	app.ByID
	To string `query:"to" doc:"ID of the active user who is to receive the work"`
}

// Plan counts the open work of a user that this node holds. If a new owner is given, it also returns the mass updates
// that reassign it. It changes nothing. It omits the records that the caller may not edit.
func Plan(rd *app.Reader, in Input) (out api.Items[api.HeldWork], err error) {
	p := planner{rd: rd}
	if _, p.from, err = app.AnyRecord(rd.Reader, "user", in.ID); err != nil {
		return out, err
	}
	if in.To != "" {
		if err := p.loadNewOwner(in.To); err != nil {
			return out, err
		}
	}
	for _, s := range sources(rd.Schema(), rd.App.Now(), p.to) {
		held, err := p.plan(s)
		if err != nil {
			return out, err
		}
		if held.Count > 0 {
			out.Items = append(out.Items, held)
		}
	}
	return out, nil
}

type planner struct {
	rd           *app.Reader
	from         *crm.Record
	to           crm.RecordID  // zero: only count
	name         string        // of the mass updates
	scope        *access.Scope // of the new owner; nil if unrestricted
	anyTerritory bool          // the new owner works at head office, or where the previous owner did
}

func (p *planner) loadNewOwner(id string) (err error) {
	if p.to, err = app.ParseID("to", id); err != nil {
		return err
	}
	user, err := p.rd.Record(catalog.User, p.to)
	if !work.IsActive(p.rd.Schema(), user) || p.to == p.from.ID {
		return cmp.Or(err, app.Invalid("to", "choose another user who is active"))
	}
	from, to := p.rd.Row(p.from), p.rd.Row(user)
	p.name = fmt.Sprintf("%.60s → %.60s", from.Title(), to.Title())
	if p.scope, err = access.Of(p.rd.Unscoped(), to.Text(field.Email)); p.scope == nil {
		return err
	}
	atHeadOffice, err := p.scope.HoldsTerritory(crm.HeadOffice)
	p.anyTerritory = atHeadOffice || from.Text(field.Site) == to.Text(field.Site)
	return err
}

// mayReceive reports whether the new owner could work on r. If not, assigning r would only remove it from the
// unassigned records, where others see it.
func (p *planner) mayReceive(r *crm.Record) (bool, error) {
	switch {
	case p.scope == nil || p.rd.Row(r).Entity.Home == crm.HomeShared:
		return true, nil
	case !p.scope.MayEditOwn(r.Entity):
		return false, nil
	case p.anyTerritory:
		return true, nil
	}
	return p.scope.HoldsTerritory(r.Territory)
}

func (p *planner) plan(s source) (api.HeldWork, error) {
	out := api.HeldWork{Entity: s.entity, Field: s.field}
	filter := fmt.Sprintf("%s == %q", s.field, p.from.ID)
	if s.filter != "" {
		filter += " && " + s.filter
	}
	list, visible, err := app.BuiltinList(p.rd.Schema(), s.entity, filter, "")
	if !visible {
		return out, err
	}
	var included []crm.RecordID
	for list.Limit = query.MaxLimit; ; {
		page, err := p.rd.ListFunc(list, func(r *crm.Record) error {
			if ok, err := p.rd.May(access.Edit, r); !ok || err != nil {
				return err
			}
			ok, err := p.mayReceive(r)
			if out.Count++; ok {
				included = append(included, r.ID)
			}
			return err
		})
		if p.rd.RecordsScanned += page.Scanned; err != nil {
			return out, err
		}
		if list.Cursor = page.Next; page.Next == "" {
			break
		}
	}
	if out.Excluded = out.Count - len(included); p.to.IsZero() || len(included) == 0 {
		return out, nil
	}
	set := map[string]json.RawMessage{s.field: json.RawMessage(strconv.Quote(p.to.String()))}
	update := api.MassUpdate{Verb: api.MassPatch, Name: p.name, Entity: s.entity, Filter: filter, Set: set}
	if out.Excluded == 0 {
		out.Updates = append(out.Updates, update)
		return out, nil
	}
	for ids := range slices.Chunk(included, maxListed) {
		update.Records = nil
		for _, id := range ids {
			update.Records = append(update.Records, api.MassRecord{ID: p.rd.Disclose(s.entity, id)})
		}
		out.Updates = append(out.Updates, update)
	}
	return out, nil
}
