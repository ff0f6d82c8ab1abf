package phone

import (
	"cmp"
	"context"
	"fmt"
	"maps"
	"slices"
	"strings"
	"time"

	"github.com/tradepost-crm/tradepost/app"
	"github.com/tradepost-crm/tradepost/app/channel"
	"github.com/tradepost-crm/tradepost/app/queue"
	"github.com/tradepost-crm/tradepost/client/api"
	"github.com/tradepost-crm/tradepost/crm"
	"github.com/tradepost-crm/tradepost/crm/catalog"
	"github.com/tradepost-crm/tradepost/crm/field"
	"github.com/tradepost-crm/tradepost/crm/query"
	"github.com/tradepost-crm/tradepost/store"
)

// popLifetime is how long a call opens after it began to ring. An older one may be arriving from a branch that was offline.
const popLifetime = 2 * time.Minute

// Pops finds the incoming calls for the caller in a stream of changes. It is not safe for concurrent use.
type Pops struct {
	call  *app.Call
	since time.Time
	shown map[crm.RecordID]time.Time
}

// NewPops returns the Pops for a stream that starts now.
func NewPops(c *app.Call) *Pops {
	return &Pops{c, c.App.Now().Truncate(time.Millisecond), map[crm.RecordID]time.Time{}}
}

// Missed returns the calls in progress that began to ring for the caller up to d before the stream started. Call it
// once, after subscribing to the changes.
func (p *Pops) Missed(ctx context.Context, d time.Duration) (calls []*api.Call, err error) {
	if d <= 0 {
		return nil, nil
	}
	p.since = p.since.Add(-d)
	var page store.Page
	err = queue.Read(ctx, p.call, func(rd *store.Reader) error { // For checks the caller's permissions
		e := rd.Schema().EntityByID(catalog.Activity)
		if e == nil {
			return nil
		}
		// The period limits the scan. It is long because a call can wait in a queue before it rings for the caller.
		at := func(d time.Duration) string { return query.Literal(crm.InstantValue(p.call.App.Now().Add(d))) }
		filter := fmt.Sprintf("at > %s && at < %s && call_status in [%q, %q]",
			at(-time.Hour), at(time.Hour), api.CallRinging, api.CallAnswered)
		where, err := query.Parse(rd.Schema(), e, filter)
		if err == nil {
			page, err = rd.List(query.List{Entity: e, Where: where, Limit: query.MaxLimit})
		}
		return err
	})
	if err != nil {
		return nil, err
	}
	var changes []crm.Change
	for _, r := range page.Records {
		changes = append(changes, crm.Change{Entity: r.Entity, Record: r.ID})
	}
	err = p.call.ReadAt(ctx, app.Local, func(rd *app.Reader) error {
		calls, err = p.For(rd, changes)
		return err
	})
	return calls, err
}

// For returns the calls to open because of changes. It returns a call once, and only if the caller may read it
// and it began to ring for them after the stream started.
func (p *Pops) For(rd *app.Reader, changes []crm.Change) (calls []*api.Call, err error) {
	for _, change := range changes {
		if _, shown := p.shown[change.Record]; shown || change.Entity != catalog.Activity || change.Deleted {
			continue
		}
		call, err := p.ringing(rd, change.Record)
		if err != nil {
			return calls, err
		}
		if call != nil {
			calls = append(calls, call)
		}
	}
	return calls, nil
}

// ringing returns the call of an activity if it rings for the caller, or else nil.
func (p *Pops) ringing(rd *app.Reader, activity crm.RecordID) (out *api.Call, err error) {
	r, err := rd.SharedRecord(catalog.Activity, activity)
	row := rd.Row(r)
	if err != nil || !isLive(api.CallStatus(row.Text(field.CallStatus))) || row.Text(field.Direction) != "in" {
		return nil, err
	}
	user, err := rd.UserRecord()
	oldest := rd.App.Now().Add(-popLifetime)
	if ring, ok := ringStamp(rd.Reader, r, user); ok && !ring.HLC.Time().Before(p.since) && ring.HLC.Time().After(oldest) {
		maps.DeleteFunc(p.shown, func(_ crm.RecordID, at time.Time) bool { return at.Before(oldest) })
		p.shown[r.ID], out = ring.HLC.Time(), &api.Call{Activity: r.ID.String(), Number: row.Text(field.Number)}
		out.Caller, err = callerName(rd, r)
	}
	return out, err
}

// callerName returns the title of the first customer record of a call that rd shows, or "".
func callerName(rd *app.Reader, call *crm.Record) (string, error) {
	for _, name := range []string{field.Contact, field.Lead, field.Account} {
		e := rd.Schema().Entity(name)
		if e == nil {
			continue
		}
		r, err := rd.Record(e.ID, rd.Row(call).Link(name))
		if err != nil {
			return "", err
		}
		if r != nil && !r.Deleted {
			rd.Disclose(name, r.ID)
			return e.TitleOf(r), nil
		}
	}
	return "", nil
}

// ringStamp returns the edit with which a line offered the call to the user, if there is one. user may be nil.
func ringStamp(rd *store.Reader, call, user *crm.Record) (crm.Stamp, bool) {
	for i, id := range rd.Row(call).Value(field.CallAgents).Set() {
		if user != nil && id == user.ID.String() {
			stamp := rd.Row(call).Cell(field.CallAgents).Elems[i]
			return stamp, strings.HasPrefix(stamp.Actor, crm.PhoneActorPrefix)
		}
	}
	return crm.Stamp{}, false
}

// Claim makes the caller the owner of a call that rang for them and has no owner, so that they can add notes. It leaves
// any other call unchanged.
func (s *Service) Claim(ctx context.Context, c *app.Call, in app.ByID) (none app.None, err error) {
	var user *crm.Record
	var ring crm.Stamp
	rang := false
	err = c.Read(ctx, func(rd *app.Reader) error {
		_, call, err := app.LiveRecord(rd.Reader, "activity", in.ID)
		if err == nil {
			user, err = rd.UserRecord()
			ring, rang = ringStamp(rd.Reader, call, user)
		}
		return err
	})
	if !rang || err != nil {
		return none, err
	}
	return none, s.writer.Write(ctx, c.App, app.Caller{Actor: ring.Actor, Channel: app.Phone}, in.ID, func(rd *store.Reader, req *crm.Request) error {
		_, call, err := app.LiveRecord(rd, "activity", in.ID)
		if err == nil && !rd.Row(call).Has(field.Owner) {
			req.Intent, req.Ops = crm.IntentInboundPrefix+"call_claim", []crm.Op{channel.Values{field.Owner: crm.LinkValue(user.ID)}.Patch(rd, call)}
		}
		return err
	})
}

// dialingLine returns the first line on which the caller can start calls, or nil.
func dialingLine(ctx context.Context, c *app.Call) (*line, agent, error) {
	lines, err := readLines(ctx, c)
	for _, l := range lines {
		if i := slices.IndexFunc(l.agents, func(a agent) bool { return strings.EqualFold(a.email, c.Actor) }); i >= 0 && providers[l.Provider].canDial(l) {
			return l, l.agents[i], err
		}
	}
	return nil, agent{}, err
}

// Dialer returns the line that Dial would use.
func Dialer(ctx context.Context, c *app.Call, _ app.None) (out api.Dialer, err error) {
	l, _, err := dialingLine(ctx, c)
	if l != nil {
		out.Line = l.name
	}
	return out, err
}

// Dial logs an outbound call and asks the provider to connect it. The error has api.CodeDoNotCall if a person with the
// number has opted out, even one whom the caller cannot see, and api.CodeCallFailed if the provider fails.
func (s *Service) Dial(ctx context.Context, c *app.Call, in api.NewCall) (out api.Call, err error) {
	l, agent, err := dialingLine(ctx, c)
	if l == nil || err != nil {
		const reason = "you are not an agent of a phone line that can start calls at this node; ask an administrator"
		return out, cmp.Or(err, error(&crm.Error{Code: crm.CodeForbidden, Item: "line", Message: reason}))
	}
	call := api.DialRequest{CallID: c.App.NewID().String(), CallerID: crm.SplitPhone(l.Number).E164(), Agent: agent.email, AgentNumber: agent.number}
	err = c.Read(ctx, func(rd *app.Reader) error {
		return rd.PrecheckOps([]crm.Op{{Kind: crm.OpCreate, Entity: catalog.Activity, Record: c.App.NewID()}})
	})
	if err == nil {
		err = queue.Read(ctx, c, func(rd *store.Reader) (err error) {
			call.Number, err = callableNumber(rd, l.site, in.Number)
			return err
		})
	}
	if err != nil {
		return out, err
	}
	secret, err := l.secret(c.App)
	if err != nil {
		return out, err
	}
	urls, err := app.ReadURLs(ctx, c.App)
	if err != nil {
		return out, err
	}
	l.PublicURL = cmp.Or(l.PublicURL, urls.Public())
	request, err := providers[l.Provider].dial(l, secret, call, c.App.Now())
	if err != nil {
		return out, err
	}
	ev := api.CallEvent{CallID: call.CallID, Status: api.CallRinging, Direction: "out", Number: call.Number, Agent: agent.email}
	if out, err = s.log(ctx, c.App, l, ev); err != nil {
		return out, err
	}
	ctx = context.WithoutCancel(ctx)
	if err = request.send(ctx, c.App); err != nil {
		channel.Refuse(c, "phone", l.name, err)
		ev.Status = api.CallFailed
		_, logErr := s.log(ctx, c.App, l, ev)
		err = cmp.Or(logErr, err)
	}
	return out, err
}

// callableNumber returns the E.164 form of a number, unless a person who has it has opted out of calls.
func callableNumber(rd *store.Reader, site, text string) (string, error) {
	number, err := normalize(rd, site, text)
	if number = crm.SplitPhone(number).E164(); number == "" {
		return "", cmp.Or(err, app.Invalid("number", "give a complete number with its country code, such as +351 21 123 4567"))
	}
	for _, entity := range []crm.EntityID{catalog.Contact, catalog.Lead} {
		people, err := channel.WithNumber(rd, entity, number)
		if err != nil {
			return "", err
		}
		if slices.ContainsFunc(people, func(r *crm.Record) bool { return rd.Row(r).Value(field.DoNotCall).Bool() }) {
			return "", &crm.Error{Code: api.CodeDoNotCall, Message: "a person with this number has asked not to be called; use another channel"}
		}
	}
	return number, nil
}

// Simulate logs an event on a line whose only agent is the caller. It is for the demo.
func (s *Service) Simulate(ctx context.Context, c *app.Call, ev api.CallEvent) (api.Call, error) {
	user, err := app.Query(ctx, c, (*app.Reader).UserRecord)
	if user == nil {
		return api.Call{}, cmp.Or(err, app.Invalid("user", "only a user can receive calls"))
	}
	return s.log(ctx, c.App, &line{name: "demo", agents: []agent{{id: user.ID}}}, ev)
}
