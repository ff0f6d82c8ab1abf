package phone

import (
	"cmp"
	"context"
	"maps"
	"slices"
	"strings"

	"github.com/tradepost-crm/tradepost/app"
	"github.com/tradepost-crm/tradepost/app/channel"
	"github.com/tradepost-crm/tradepost/client/api"
	"github.com/tradepost-crm/tradepost/crm"
	"github.com/tradepost-crm/tradepost/crm/catalog"
	"github.com/tradepost-crm/tradepost/crm/field"
	"github.com/tradepost-crm/tradepost/internal/i18n"
	numbers "github.com/tradepost-crm/tradepost/internal/phone"
	"github.com/tradepost-crm/tradepost/store"
)

// A Service handles the calls at one node. The zero value is ready for concurrent use.
type Service struct{ writer channel.Writer }

// log applies an event to the activity of its call. When it returns, the change is durable at this node.
func (s *Service) log(ctx context.Context, a *app.App, l *line, ev api.CallEvent) (out api.Call, err error) {
	if err := checkEvent(ev); err != nil {
		return out, err
	}
	if ev.At.IsZero() {
		ev.At = a.Now()
	}
	actor := app.Caller{Actor: crm.PhoneActorPrefix + l.name, Channel: app.Phone}
	id := crm.ImportedID("call", l.name, ev.CallID)
	err = s.writer.Write(ctx, a, actor, id, func(rd *store.Reader, req *crm.Request) (err error) {
		if ev.Number, err = normalize(rd, l.site, ev.Number); err != nil {
			return err
		}
		req.Intent = crm.IntentInboundPrefix + "call_" + string(ev.Status)
		return callEdit{a, rd, req, l, ev, id}.build()
	})
	return api.Call{Activity: id.String(), Number: ev.Number}, err
}

// A callEdit builds the edit for one event.
type callEdit struct {
	app  *app.App
	rd   *store.Reader
	req  *crm.Request
	line *line
	ev   api.CallEvent
	id   crm.RecordID // of the activity
}

func (e callEdit) build() error {
	old, err := e.rd.Record(catalog.Activity, e.id)
	if err != nil || old != nil && (old.Deleted || old.Erased()) {
		return err
	}
	logged := e.rd.Row(old)
	before := state{}
	for _, name := range stateFields {
		before[name] = logged.Value(name)
	}
	after := before.with(e.ev)
	v := maps.Clone(channel.Values(after))
	if !logged.Has(field.Number) && e.ev.Number != "" {
		c, err := findCaller(e.rd, crm.PhoneValue(e.ev.Number))
		if err != nil {
			return err
		}
		links, err := c.links()
		if err != nil {
			return err
		}
		maps.Copy(v, links)
		v[field.Number] = crm.PhoneValue(e.ev.Number)
	}
	agents, notified := e.line.agentsNamed(e.ev.Agent), slices.Clone(logged.Value(field.CallAgents).Set())
	// The agent who answers takes the call over from the one whose phone rang first.
	if len(agents) == 1 && (!logged.Has(field.Owner) || outcomes[e.ev.Status] == "reached" && before[field.Result].Str() != "reached") {
		v[field.Owner] = crm.LinkValue(agents[0].id)
	}
	if isLive(after.status()) && (len(agents) == 1 || after.status() == api.CallRinging) {
		for _, a := range agents {
			notified = append(notified, a.id.String())
		}
		v[field.CallAgents] = crm.ChoicesValue(notified...)
	}
	var call *crm.Record
	if old == nil {
		direction := cmp.Or(e.ev.Direction, "in")
		v[field.Kind], v[field.Direction] = crm.ChoiceValue("call"), crm.ChoiceValue(direction)
		v[field.Subject] = e.say(map[string]string{"in": "Incoming call", "out": "Outgoing call"}[direction])
		e.req.Ops = append(e.req.Ops, v.Create(e.rd, catalog.Activity, e.id))
		call = e.req.Ops[0].Draft()
	} else {
		e.patch(old, v)
		call = old.WithMutation(&crm.Mutation{Ops: e.req.Ops})
	}
	isConnected := func(r crm.Row) bool { return r.Has(field.Number) && r.Text(field.Result) == "reached" }
	if isConnected(e.rd.Row(call)) && !isConnected(logged) {
		if err := e.completeCallbacks(e.rd.Row(call)); err != nil {
			return err
		}
	}
	return e.updateTask(call, after)
}

func (e callEdit) taskID() crm.RecordID { return e.id.Derive("missed call") }

// patch sets the values that differ, except in fields that someone other than the line has set.
func (e callEdit) patch(r *crm.Record, v channel.Values) {
	op := v.Patch(e.rd, r)
	op.Cells = slices.DeleteFunc(op.Cells, func(in crm.Input) bool {
		c := r.Cell(in.Field)
		return r.Value(in.Field).Equal(in.Value) || c != nil && !c.Stamp.Derived() && !strings.HasPrefix(c.Stamp.Actor, crm.PhoneActorPrefix)
	})
	if len(op.Cells) > 0 {
		e.req.Ops = append(e.req.Ops, op)
	}
}

// updateTask creates the task for a missed call. A late event can add the caller to it, or complete it by showing that
// the call was answered.
func (e callEdit) updateTask(call *crm.Record, s state) error {
	id, missed := e.taskID(), s.unanswered() && e.rd.Row(call).Text(field.Direction) == "in"
	task, err := e.rd.Record(catalog.Activity, id)
	if err != nil || task == nil && !missed || task != nil && (task.Deleted || task.Erased()) {
		return err
	}
	v, err := channel.Links(e.rd, call)
	if err != nil {
		return err
	}
	v[field.Number], v[field.Done] = e.rd.Row(call).Value(field.Number), crm.BoolValue(!missed || e.rd.Row(task).Value(field.Done).Bool())
	if task != nil {
		if e.rd.Row(task).Has(field.Number) {
			v = channel.Values{field.Done: v[field.Done]}
		}
		e.patch(task, v)
		return nil
	}
	return e.createTask(id, call, v)
}

// createTask assigns the task to the line's queue or to an agent, or else to someone whose site has the caller's
// records. It is due today in that user's time zone.
func (e callEdit) createTask(id crm.RecordID, call *crm.Record, v channel.Values) error {
	preferred, agents := []crm.RecordID{e.rd.Row(call).Link(field.Owner)}, e.line.agents
	for i := range agents {
		preferred = append(preferred, agents[(int(id[0])+i)%len(agents)].id)
	}
	assignment, err := channel.NewAssignment(e.rd, v, e.app.Now())
	if err != nil {
		return err
	}
	user, err := assignment.Choose(cmp.Or(e.line.site, e.rd.Site()), preferred...)
	if err != nil {
		return err
	}
	zone, err := e.app.Zone(e.rd, app.Caller{Actor: e.rd.Row(user).Text(field.Email)})
	if err != nil {
		return err
	}
	v[field.Queue], err = findQueue(e.rd, e.line.Queue)
	if user != nil && (v[field.Queue].IsNull() || len(agents) > 0 && !slices.Contains(preferred, user.ID)) {
		v[field.Owner] = crm.LinkValue(user.ID)
	}
	v[field.Kind], v[field.Subject] = crm.ChoiceValue("task"), e.say("Missed call")
	v[field.At], v[field.DueDate] = e.rd.Row(call).Value(field.At), crm.DateValue(e.app.Now().In(zone))
	e.req.Ops = append(e.req.Ops, v.Create(e.rd, catalog.Activity, id))
	return err
}

// say translates a message of the web app into the language of the node's site.
func (e callEdit) say(text string) crm.Value {
	return crm.TextValue(i18n.AppTexts(e.rd.SiteLanguage()).Say(text))
}

// normalize returns a number in international format if it is valid at the site, or "" if the text is not a number.
func normalize(rd *store.Reader, site, text string) (string, error) {
	text, _, _ = strings.Cut(strings.TrimPrefix(strings.TrimPrefix(text, "sip:"), "tel:"), "@")
	if text, _, _ = strings.Cut(text, ";"); len(crm.PhoneDigits(text)) < 3 || len(text) > 40 || strings.Trim(text, "+0123456789 ()-./") != "" {
		return "", nil
	}
	country, err := rd.SiteCountry(site)
	return numbers.Normalize(text, numbers.Region(country)), err
}
