package privacy

import (
	"context"
	"slices"
	"strings"
	"time"

	"github.com/tradepost-crm/tradepost/app"
	"github.com/tradepost-crm/tradepost/client/api"
	"github.com/tradepost-crm/tradepost/crm"
	"github.com/tradepost-crm/tradepost/crm/access"
	"github.com/tradepost-crm/tradepost/crm/privacy"
	"github.com/tradepost-crm/tradepost/internal/audit"
)

// mayForget refuses who may not make erasures: what he sees of a person does not matter then.
func mayForget(rd *app.Reader) error {
	ok, err := MayErase(rd)
	if !ok && err == nil {
		err = &crm.Error{Code: crm.CodeForbidden, Item: "person", Message: "this is for the data protection officer, whose role may make erasures"}
	}
	return err
}

// MayErase reports whether the user may erase persons.
func MayErase(rd *app.Reader) (bool, error) {
	return rd.May(access.Create, &crm.Record{Entity: crm.EntityErasure, Territory: crm.Shared})
}

func recordsOf(rd *app.Reader) privacy.Records {
	return privacy.Records{View: rd.Reader, All: rd.Recent(false, nil), Past: rd.Past, Scan: rd.Scan}
}

func somebody(rd *app.Reader, e *crm.Entity, r *crm.Record) api.Somebody {
	s := api.Somebody{ID: rd.Disclose(r.ID), Entity: e.Name, Title: e.TitleOf(r), Since: r.Value(crm.FieldCreatedAt).Time(), Deleted: r.Deleted, Erased: r.Erased()}
	if f := e.Field("email"); f != nil {
		s.Email = r.Value(f.ID).Str()
	}
	return s
}

// FindInput is the input of Find.
type FindInput struct {
	Text string `query:"q" required:"true" doc:"An e-mail address, a telephone number, a full name or an id"`
}

// Find returns the contacts and leads that may be a person, including deleted ones.
func Find(rd *app.Reader, in FindInput) (api.People, error) {
	out := api.People{Items: []api.Somebody{}}
	if err := mayForget(rd); err != nil {
		return out, err
	}
	found, err := privacy.Find(recordsOf(rd), in.Text)
	for _, rec := range found {
		out.Items = append(out.Items, somebody(rd, rd.Schema().EntityByID(rec.Entity), rec))
	}
	rd.Scanned += len(found)
	return out, err
}

// personOf gathers what is about the contacts and leads that are named.
func personOf(rd *app.Reader, names []string) (*privacy.Person, error) {
	var who []*crm.Record
	for _, name := range names {
		e, id, err := rd.Schema().ParseSubject(strings.Replace(strings.TrimSpace(name), "/", ":", 1))
		if err != nil {
			return nil, app.InParam("of", err)
		}
		if e.Name != "contact" && e.Name != "lead" {
			return nil, app.Invalid("of", "%s: a person is a contact or a lead", e.Name)
		}
		rec, err := rd.Record(e.ID, id)
		if err != nil {
			return nil, err
		}
		if rec != nil {
			who = append(who, rec)
		}
	}
	return privacy.About(recordsOf(rd), who...)
}

// ExportInput is the input of Export.
type ExportInput struct {
	Of string `query:"of" required:"true" doc:"The contacts and leads that are the person, as entity:id, separated by commas"`
}

// Export returns all records about a person, and who has read them at this node.
func Export(rd *app.Reader, in ExportInput) (out privacy.Export, err error) {
	if err := mayForget(rd); err != nil {
		return out, err
	}
	if err := rd.RequireRecentLogin(rd.App.Now()); err != nil {
		return out, err
	}
	person, err := personOf(rd, strings.Split(in.Of, ","))
	if err != nil {
		return out, err
	}
	if out, err = person.Export(rd.App.Now().UTC(), nodeName(rd)); err != nil {
		return out, err
	}
	for _, i := range person.Items {
		rd.Disclose(i.Record.ID)
	}
	rd.Scanned += len(out.Records)
	err = addLooks(rd.App.Env().Audit, &out, person)
	return out, err
}

// nodeName says which node this is, as people call it.
func nodeName(rd *app.Reader) string {
	for rec, err := range rd.Scan(rd.Schema().EntityByID(crm.EntityNode)) {
		if err == nil && crm.NodeID(rec.Value(crm.NodeNumber).Int()) == rd.App.Env().Self {
			return "node " + rec.Value(crm.NodeNumber).String() + " at " + rec.Value(crm.NodeSite).Str()
		}
	}
	return "this node"
}

// addLooks adds who has seen the person's records at this node.
func addLooks(log *audit.Log, out *privacy.Export, p *privacy.Person) error {
	if log == nil {
		return nil
	}
	about := map[crm.RecordID]bool{}
	for _, i := range p.Items {
		about[i.Record.ID] = i.Part == privacy.Self || i.Part == privacy.Note
	}
	for f, err := range log.Read(audit.Query{}) {
		if err != nil {
			return err
		}
		if slices.ContainsFunc(f.Records, func(id crm.RecordID) bool { return about[id] }) {
			out.Saw(f.Actor, f.Action, f.Time)
		}
	}
	return nil
}

// Erase erases a person at every node, or with Preview only says what that would do. It runs at a
// master, which has all records. The error has crm.CodeGuard if business with the person is still
// open and Force is not set.
func Erase(ctx context.Context, c *app.Call, in api.Forgetting) (out api.Forgotten, err error) {
	if !in.Preview && strings.TrimSpace(in.Reason) == "" {
		return out, &crm.Error{Code: crm.CodeRequired, Item: "reason", Message: "say why the person is erased, without a name: it is on the receipt"}
	}
	if !in.Preview && !c.App.Env().Master {
		return out, app.NotOffered("erasure", "a master, which has all records")
	}
	earlier, err := c.Replay(ctx)
	if err != nil || c.Replayed {
		return api.Forgotten{Records: []api.Fate{}, Blocks: []api.Fate{}, Alike: []api.Somebody{}, Erasures: erasuresIn(c, earlier)}, err
	}
	var edits []crm.Request
	err = c.Read(ctx, func(rd *app.Reader) (err error) {
		out, edits, err = planErasure(rd, in)
		return err
	})
	if err != nil {
		return out, err
	}
	if !in.Preview && len(edits) == 0 {
		return out, &crm.Error{Code: crm.CodeGuard, Op: "erase", Item: out.Blocks[0].Entity + " " + out.Blocks[0].Title, Message: out.Blocks[0].Why + "; end that first, or say force with a reason. A preview lists all that is under way"}
	}
	out.Erasures = append(erasuresIn(c, earlier), out.Erasures...)
	for i, req := range edits {
		req.Result.More = i+1 < len(edits)
		if _, err := c.Commit(ctx, req); err != nil {
			return out, err
		}
	}
	return out, nil
}

// erasuresIn returns the ids of the erasure records that edits created.
func erasuresIn(c *app.Call, receipts []crm.Receipt) []string {
	ids := []string{}
	for _, receipt := range receipts {
		for _, ref := range receipt.Result.Records {
			if ref.Entity == crm.EntityErasure {
				ids = append(ids, c.Disclose(ref.ID))
			}
		}
	}
	return ids
}

// planErasure returns no edits for a preview, or if something blocks the erasure.
func planErasure(rd *app.Reader, in api.Forgetting) (out api.Forgotten, edits []crm.Request, err error) {
	now := rd.App.Now()
	if err := mayForget(rd); err != nil {
		return out, nil, err
	}
	if err := rd.RequireRecentLogin(now); err != nil {
		return out, nil, err
	}
	all, err := rd.As(app.ClusterActor, access.Read, now) // records that the caller cannot see are erased too
	if err != nil {
		return out, nil, err
	}
	rd = &app.Reader{Reader: all, Call: rd.Call}
	person, err := personOf(rd, in.Of)
	if err != nil {
		return out, nil, err
	}
	rules, _, err := privacy.Rules(recordsOf(rd))
	if err != nil {
		return out, nil, err
	}
	plan, err := privacy.PlanOf(person, privacy.Holds(rules), now)
	if err != nil {
		return out, nil, err
	}
	out = forgotten(rd, plan)
	if in.Preview || len(plan.Blocks) > 0 && !in.Force {
		return out, nil, nil
	}
	edits, err = plan.Requests(rd.Actor, in.Reason, now, rd.Token, func() crm.RecordID {
		id := rd.App.NewID()
		out.Erasures = append(out.Erasures, id.String())
		return id
	})
	return out, edits, err
}

func forgotten(rd *app.Reader, plan *privacy.Plan) api.Forgotten {
	out := api.Forgotten{Records: []api.Fate{}, Blocks: []api.Fate{}, Alike: []api.Somebody{}, Erasures: []string{}}
	fate := func(s privacy.Step) api.Fate {
		f := api.Fate{ID: rd.Disclose(s.Record.ID), Entity: s.Entity.Name, Title: s.Entity.TitleOf(s.Record), Part: string(s.Part), Fate: string(s.Fate), Why: s.Why}
		if !s.Until.IsZero() {
			f.Until = s.Until.Format(time.DateOnly)
		}
		return f
	}
	for _, s := range plan.Steps {
		out.Records = append(out.Records, fate(s))
	}
	for _, s := range plan.Blocks {
		out.Blocks = append(out.Blocks, fate(s))
	}
	for _, i := range plan.Person.Alike {
		out.Alike = append(out.Alike, somebody(rd, i.Entity, i.Record))
	}
	if !plan.Due.IsZero() {
		out.Due = plan.Due.Format(time.DateOnly)
	}
	return out
}

// ReceiptInput is the input of a Receipt.
type ReceiptInput struct {
	ID crm.RecordID `query:"id" required:"true" doc:"Id of the erasure"`
}

// Receipt returns the use case that lists the nodes that have carried out an erasure. sign signs
// the receipt as this node; it may be nil.
func Receipt(sign func(text string) ([]byte, error)) func(*app.Reader, ReceiptInput) (api.PersonReceipt, error) {
	return func(rd *app.Reader, in ReceiptInput) (out api.PersonReceipt, err error) {
		if err := mayForget(rd); err != nil {
			return out, err
		}
		_, erasure, err := app.LiveRecord(rd.Reader, "erasure", in.ID)
		if crm.CodeOf(err) == crm.CodeNotFound {
			err = &crm.Error{Code: crm.CodeNotFound, Item: in.ID.String(), Message: "this is no erasure: name the one that `tradepost person erase` has printed, not the person; `tradepost record list erasure` shows them all"}
		}
		if err != nil {
			return out, err
		}
		rd.Disclose(erasure.ID)
		var nodes []*crm.Record
		for rec, err := range rd.Scan(rd.Schema().EntityByID(crm.EntityNode)) {
			if err != nil {
				return out, err
			}
			nodes = append(nodes, rec)
		}
		if out.Receipt, err = privacy.ReceiptOf(erasure, nodes, rd.App.Now().UTC()); err != nil || sign == nil {
			return out, err
		}
		signed, err := sign(out.Text())
		out.Signed = string(signed)
		return out, err
	}
}

// retentionSamples is how many records a preview shows of each rule.
const retentionSamples = 5

// PreviewRetention returns what each retention rule would do now, whether it is active or not.
func PreviewRetention(rd *app.Reader, _ app.None) (out api.RetentionPreview, err error) {
	if err := mayForget(rd); err != nil {
		return out, err
	}
	all := recordsOf(rd)
	rules, broken, err := privacy.Rules(all)
	if err != nil {
		return out, err
	}
	out = api.RetentionPreview{Items: []api.RetentionDue{}, Broken: append([]string{}, broken...)}
	for _, rule := range rules {
		if rule.Action == privacy.Keep {
			continue
		}
		due, err := privacy.DueOf(all, rule, privacy.Holds(rules), rd.App.Now(), retentionSamples)
		if err != nil {
			return out, err
		}
		item := api.RetentionDue{Rule: rule.Name, Entity: rule.Entity.Name, Action: string(rule.Action), Active: rule.Active, Count: due.Count, Held: due.Held, First: []api.Somebody{}}
		for _, rec := range due.Records {
			item.First = append(item.First, somebody(rd, rule.Entity, rec))
		}
		out.Items = append(out.Items, item)
	}
	return out, nil
}
