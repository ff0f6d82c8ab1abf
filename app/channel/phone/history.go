package phone

import (
	"maps"
	"slices"
	"strings"

	"github.com/tradepost-crm/tradepost/app/channel"
	"github.com/tradepost-crm/tradepost/crm"
	"github.com/tradepost-crm/tradepost/crm/catalog"
	"github.com/tradepost-crm/tradepost/crm/field"
	"github.com/tradepost-crm/tradepost/crm/work"
	"github.com/tradepost-crm/tradepost/store"
)

// A caller is what a node knows about a phone number.
type caller struct {
	rd      *store.Reader
	parties channel.Parties
	// earlier has the calls and tasks that lines have logged for the number. It is empty if several parties share the
	// number, because the next call can be from another of them.
	earlier []crm.Row
}

func findCaller(rd *store.Reader, number crm.Value) (c caller, err error) {
	c.rd = rd
	e := rd.Schema().EntityByID(catalog.Activity)
	if c.parties, err = channel.FindCallers(rd, number.Str()); err != nil || len(c.parties) > 1 || !e.Field(field.Number).Indexed {
		return c, err
	}
	for r, err := range rd.Having(e, e.Field(field.Number), number) {
		if err != nil {
			return c, err
		}
		if strings.HasPrefix(e.Row(r).Cell(field.Number).Stamp.Actor, crm.PhoneActorPrefix) { // a user could enter any number
			c.earlier = append(c.earlier, e.Row(r))
		}
	}
	return c, nil
}

// links returns the links of a new call. They include the case of the earlier calls, if exactly one is open and it is
// not another customer's.
func (c caller) links() (channel.Values, error) {
	links, err := c.parties.Links(c.rd)
	if err != nil {
		return nil, err
	}
	open := map[crm.RecordID]bool{}
	for _, call := range c.earlier {
		if !call.Has(field.Case) {
			continue
		}
		r, err := c.rd.Record(catalog.Case, call.Link(field.Case))
		if err != nil {
			return nil, err
		}
		row := c.rd.Row(r)
		isOpen := r != nil && !r.Deleted && !slices.Contains(work.Of(row.Entity).ClosedStatuses, row.Text(field.Status))
		if isOpen && (len(c.parties) == 0 || c.parties[0].Territory == r.Territory && (r.Root.IsZero() || r.Root == c.parties[0].Root)) {
			open[r.ID] = true
		}
	}
	if ids := slices.Collect(maps.Keys(open)); len(ids) == 1 {
		links[field.Case] = crm.LinkValue(ids[0])
	}
	return links, nil
}

// completeCallbacks completes the tasks for the calls from the same number that were missed before a connected call.
func (e callEdit) completeCallbacks(call crm.Row) error {
	c, err := findCaller(e.rd, call.Value(field.Number))
	for _, task := range c.earlier {
		isEarlier := crm.Compare(task.Value(field.At), call.Value(field.At)) <= 0
		if task.Text(field.Kind) == "task" && isEarlier && task.Record.ID != e.taskID() && len(e.req.Ops) < maxCallbacks {
			e.patch(task.Record, channel.Values{field.Done: crm.BoolValue(true)})
		}
	}
	return err
}

// maxCallbacks keeps the edit for a call below the limit on ops.
const maxCallbacks = 100
