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
	"github.com/tradepost-crm/tradepost/internal/phone"
)

// requireErasePermission returns an error unless the user has permission to erase persons, regardless of
// which records they can see.
func requireErasePermission(rd *app.Reader) error {
	ok, err := MayErase(rd)
	if !ok && err == nil {
		err = &crm.Error{Code: crm.CodeForbidden, Item: "person", Message: "this operation requires permission to erase personal data; contact your data protection officer"}
	}
	return err
}

// MayErase reports whether the user may erase persons.
func MayErase(rd *app.Reader) (bool, error) {
	return rd.May(access.Create, &crm.Record{Entity: crm.EntityErasure, Territory: crm.Shared})
}

func recordsOf(rd *app.Reader) privacy.Records {
	return privacy.Records{View: rd.Reader, All: rd.Recent(false, nil), History: rd.History, Scan: rd.Scan, Rates: rd.Rates}
}

func personSummary(rd *app.Reader, e *crm.Entity, r *crm.Record) api.Person {
	s := api.Person{ID: rd.Disclose(e.Name, r.ID), Entity: e.Name, Title: e.TitleOf(r), CreatedAt: r.Value(crm.FieldCreatedAt).Time(), Deleted: r.Deleted, Erased: r.Erased()}
	if f := e.Field("email"); f != nil {
		s.Email = r.Value(f.ID).Str()
	}
	return s
}

// FindPersonInput is the input of FindPerson.
type FindPersonInput struct {
	Text string `query:"q" required:"true" doc:"An email address, phone number, full name or ID"`
}

// FindPerson returns the contacts and leads that match an email address, phone number, full name or ID,
// including deleted ones.
func FindPerson(rd *app.Reader, in FindPersonInput) (api.PersonList, error) {
	out := api.PersonList{Items: []api.Person{}}
	if err := requireErasePermission(rd); err != nil {
		return out, err
	}
	country, err := rd.SiteCountry("")
	if err != nil {
		return out, err
	}
	found, err := privacy.Find(recordsOf(rd), in.Text)
	if number := phone.Normalize(in.Text, phone.Region(country)); len(found) == 0 && err == nil && number != in.Text {
		found, err = privacy.Find(recordsOf(rd), number) // a trunk or exit prefix may have prevented a match
	}
	for _, rec := range found {
		out.Items = append(out.Items, personSummary(rd, rd.Schema().EntityByID(rec.Entity), rec))
	}
	rd.RecordsScanned += len(found)
	return out, err
}

// collectPerson collects all records about the contacts and leads in names, each given as "entity:id" or
// "entity/id".
func collectPerson(rd *app.Reader, names []string) (*privacy.Person, error) {
	var subjects []*crm.Record
	for _, name := range names {
		e, id, err := rd.Schema().ParseSubject(strings.Replace(strings.TrimSpace(name), "/", ":", 1))
		if err != nil {
			return nil, app.WithParam("records", err)
		}
		if e.Name != "contact" && e.Name != "lead" {
			return nil, app.Invalid("records", "%s: a person must be a contact or a lead", e.Name)
		}
		rec, err := rd.Record(e.ID, id)
		if err != nil {
			return nil, err
		}
		if rec != nil {
			subjects = append(subjects, rec)
		}
	}
	return privacy.CollectPersonData(recordsOf(rd), subjects...)
}

// ExportInput is the input of Export.
type ExportInput struct {
	Records string `query:"records" required:"true" doc:"The person's contact and lead records, as a comma-separated list of entity:id"`
}

// Export returns all records about a person, and who has read them at this node.
func Export(rd *app.Reader, in ExportInput) (out privacy.Export, err error) {
	if err := requireErasePermission(rd); err != nil {
		return out, err
	}
	if err := rd.RequireRecentLogin(rd.App.Now()); err != nil {
		return out, err
	}
	person, err := collectPerson(rd, strings.Split(in.Records, ","))
	if err != nil {
		return out, err
	}
	if out, err = person.Export(rd.App.Now().UTC(), nodeName(rd)); err != nil {
		return out, err
	}
	for _, i := range person.Items {
		rd.Disclose(i.Entity.Name, i.Record.ID)
	}
	rd.RecordsScanned += len(out.Records)
	err = addAccesses(rd.App.Env().Audit, &out, person)
	return out, err
}

// nodeName returns the display name of this node.
func nodeName(rd *app.Reader) string {
	for rec, err := range rd.Scan(rd.Schema().EntityByID(crm.EntityNode)) {
		if err == nil && crm.NodeID(rec.Value(crm.NodeNumber).Int()) == rd.App.Env().Self {
			return "node " + rec.Value(crm.NodeNumber).String() + " at " + rec.Value(crm.NodeSite).Str()
		}
	}
	return "this node"
}

// addAccesses adds to the export the users who have read the person's records on this node.
func addAccesses(log *audit.Log, out *privacy.Export, p *privacy.Person) error {
	if log == nil {
		return nil
	}
	isPersonal := map[audit.Record]bool{}
	for _, i := range p.Items {
		r := audit.Record{Entity: i.Entity.Name, ID: i.Record.ID}
		isPersonal[r] = isPersonal[r] || i.Relation == privacy.Self || i.Relation == privacy.Related
	}
	for f, err := range log.Read(audit.Query{}) {
		if err != nil {
			return err
		}
		if slices.ContainsFunc(f.Records, func(r audit.Record) bool { return isPersonal[r] }) {
			out.AddAccess(f.Actor, f.Action, f.Time)
		}
	}
	return nil
}

// Erase erases a person on all nodes. With Preview it only reports what would be erased. It runs on a
// master, which has all records. The error has crm.CodeGuard if the person has open cases, open orders or
// unpaid invoices and Force is not set.
func Erase(ctx context.Context, c *app.Call, in api.ErasureRequest) (out api.ErasureResult, err error) {
	if !in.Preview && strings.TrimSpace(in.Reason) == "" {
		return out, &crm.Error{Code: crm.CodeRequired, Item: "reason", Message: "a reason is required; do not include the person's name, because the reason appears on the receipt"}
	}
	if !in.Preview && !c.App.Env().Master {
		return out, app.NotSupported("erasure", "a master, which has all records")
	}
	receipts, err := c.Replay(ctx)
	if err != nil || c.Replayed {
		return api.ErasureResult{Records: []api.ErasureOutcome{}, Blockers: []api.ErasureOutcome{}, PossibleMatches: []api.Person{}, Erasures: erasuresIn(c, receipts)}, err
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
		return out, &crm.Error{Code: crm.CodeGuard, Op: "erase", Item: out.Blockers[0].Entity + " " + out.Blockers[0].Title, Message: out.Blockers[0].Reason + "; close it first, or set force and give a reason. A preview lists all blockers"}
	}
	out.Erasures = append(erasuresIn(c, receipts), out.Erasures...)
	c.ErasurePlanned = true
	for i, req := range edits {
		req.Result.HasMoreEdits = i+1 < len(edits)
		if req.Actor == app.ClusterActor { // only the cluster may remove mentions from an issued document
			_, err = c.App.TrustedNode(c.Channel).Commit(ctx, req)
		} else {
			_, err = c.Commit(ctx, req)
		}
		if err != nil {
			return out, err
		}
	}
	return out, nil
}

// erasuresIn returns the IDs of the erasure records that the edits with these receipts created.
func erasuresIn(c *app.Call, receipts []crm.Receipt) []string {
	ids := []string{}
	for _, receipt := range receipts {
		for _, ref := range receipt.Result.Records {
			if ref.Entity == crm.EntityErasure {
				ids = append(ids, c.Disclose("erasure", ref.ID))
			}
		}
	}
	return ids
}

// planErasure returns the result of an erasure and the edits that carry it out. There are no edits for a
// preview, or if something blocks the erasure.
func planErasure(rd *app.Reader, in api.ErasureRequest) (out api.ErasureResult, edits []crm.Request, err error) {
	now := rd.App.Now()
	if err := requireErasePermission(rd); err != nil {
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
	person, err := collectPerson(rd, in.Records)
	if err != nil {
		return out, nil, err
	}
	rules, _, err := privacy.Rules(recordsOf(rd))
	if err != nil {
		return out, nil, err
	}
	plan, err := privacy.PlanErasure(person, privacy.KeepRules(rules), now)
	if err != nil {
		return out, nil, err
	}
	out = erasureResult(rd, plan)
	if in.Preview || len(plan.Blockers) > 0 && !in.Force {
		return out, nil, nil
	}
	edits, err = plan.Requests(rd.Actor, in.Reason, now, rd.Version, func() crm.RecordID {
		id := rd.App.NewID()
		out.Erasures = append(out.Erasures, id.String())
		return id
	})
	return out, edits, err
}

func erasureResult(rd *app.Reader, plan *privacy.Plan) api.ErasureResult {
	out := api.ErasureResult{Records: []api.ErasureOutcome{}, Blockers: []api.ErasureOutcome{}, PossibleMatches: []api.Person{}, Erasures: []string{}}
	outcomeOf := func(s privacy.Step) api.ErasureOutcome {
		f := api.ErasureOutcome{ID: rd.Disclose(s.Entity.Name, s.Record.ID), Entity: s.Entity.Name, Title: s.Entity.TitleOf(s.Record), Part: string(s.Relation), Outcome: string(s.Outcome), Reason: s.Reason}
		if !s.Until.IsZero() {
			f.Until = s.Until.Format(time.DateOnly)
		}
		return f
	}
	for _, s := range plan.Steps {
		out.Records = append(out.Records, outcomeOf(s))
	}
	for _, s := range plan.Blockers {
		out.Blockers = append(out.Blockers, outcomeOf(s))
	}
	for _, i := range plan.Person.PossibleDuplicates {
		out.PossibleMatches = append(out.PossibleMatches, personSummary(rd, i.Entity, i.Record))
	}
	if !plan.RetainedUntil.IsZero() {
		out.Due = plan.RetainedUntil.Format(time.DateOnly)
	}
	return out
}

// ReceiptInput is the input of the use case that Receipt returns.
type ReceiptInput struct {
	ID crm.RecordID `query:"id" required:"true" doc:"ID of the erasure"`
}

// Receipt returns the use case that lists the nodes that have carried out an erasure. sign signs
// the receipt as this node; it may be nil.
func Receipt(sign func(text string) ([]byte, error)) func(*app.Reader, ReceiptInput) (api.ErasureReceipt, error) {
	return func(rd *app.Reader, in ReceiptInput) (out api.ErasureReceipt, err error) {
		if err := requireErasePermission(rd); err != nil {
			return out, err
		}
		_, erasure, err := app.LiveRecord(rd.Reader, "erasure", in.ID)
		if crm.CodeOf(err) == crm.CodeNotFound {
			err = &crm.Error{Code: crm.CodeNotFound, Item: in.ID.String(), Message: "no such erasure: pass the erasure ID printed by `tradepost privacy erase`, not the person's ID; `tradepost record list erasure` lists all erasures"}
		}
		if err != nil {
			return out, err
		}
		rd.DiscloseRefs(erasure.Ref())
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

// retentionSamples is how many example records a preview shows for each rule.
const retentionSamples = 5

// PreviewRetention returns what each retention rule would do now, whether it is active or not.
func PreviewRetention(rd *app.Reader, _ app.None) (out api.RetentionPreview, err error) {
	if err := requireErasePermission(rd); err != nil {
		return out, err
	}
	all := recordsOf(rd)
	rules, invalidRules, err := privacy.Rules(all)
	if err != nil {
		return out, err
	}
	out = api.RetentionPreview{Items: []api.RetentionRulePreview{}, InvalidRules: append([]string{}, invalidRules...)}
	for _, rule := range rules {
		if rule.Action == privacy.Keep {
			continue
		}
		expired, err := privacy.FindExpired(all, rule, privacy.KeepRules(rules), rd.App.Now(), retentionSamples)
		if err != nil {
			return out, err
		}
		item := api.RetentionRulePreview{Rule: rule.Name, Entity: rule.Entity.Name, Action: string(rule.Action), Active: rule.Active, Count: expired.Count, Retained: expired.Retained, Examples: []api.Person{}}
		if item.Stopped, err = whyStopped(rd, rule); err != nil {
			return out, err
		}
		for _, rec := range expired.Records {
			item.Examples = append(item.Examples, personSummary(rd, rule.Entity, rec))
		}
		out.Items = append(out.Items, item)
	}
	return out, nil
}
