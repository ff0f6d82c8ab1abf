package records

import (
	"cmp"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/tradepost-crm/tradepost/app"
	"github.com/tradepost-crm/tradepost/client/api"
	"github.com/tradepost-crm/tradepost/crm"
	"github.com/tradepost-crm/tradepost/crm/field"
)

// describeHeld adds to a review item what applying it would do. entries are the item's, oldest first.
func describeHeld(rd *app.Reader, entries []*crm.Record, item *api.ReviewItem) (err error) {
	first := entries[0]
	switch crm.DisputeKindOf(first) {
	case "":
		if slices.Contains(item.Actions, "apply") {
			entries, err = dependentsOf(rd, first)
			item.Dependents = len(entries)
		}
		return err
	case crm.DisputeField, crm.DisputeNotice:
		return nil
	case crm.DisputeMoved: // the later entries may only say that they depend on this one
		item.Code, item.Message = crm.CodeTerritory, first.Value(crm.ReviewMessage).Str()
	case crm.DisputeWork:
		if item.Work, err = summarizeWork(rd, entries); err != nil {
			return err
		}
		item.Kind, item.Code, item.Actor, item.Rule = "parked", crm.CodeForbidden, item.Work.User, nil
		zone, err := rd.Zone()
		if err != nil {
			return err
		}
		item.Message = workMessage(rd.Schema(), item.Work, zone)
	}
	if len(entries) > 1 {
		item.Ops = combinedOps(entries)
	}
	item.Dependents, item.DependsOn = len(entries)-1, ""
	item.Actions = slices.DeleteFunc(item.Actions, func(action string) bool { return action == "apply" })
	if checkWholeWork(rd, entries) != nil {
		return nil
	}
	blocked := map[string]bool{}    // the IDs of the entries that cannot be applied, and of the records that they create
	for _, entry := range entries { // an entry that the caller cannot apply blocks only those that depend on it
		described, err := reviewOf(rd, entry)
		if err != nil {
			return err
		}
		if slices.Contains(described.Actions, "apply") && !blocked[described.DependsOn] && !namesAny(described.Ops, blocked) {
			item.Actions = described.Actions
			break
		}
		blocked[described.ID] = true
		for _, op := range described.Ops {
			blocked[op.Record] = blocked[op.Record] || op.Op == "create" || op.Op == "fill"
		}
	}
	return nil
}

// checkWholeWork returns an error if the caller lacks the permission for one of the entries' edits of business data. To
// apply only the others could leave an invoice without its shipment.
func checkWholeWork(rd *app.Reader, entries []*crm.Record) error {
	for _, entry := range entries {
		ops := slices.DeleteFunc(parseReviewOps(entry.Value(crm.ReviewOps).Str()), func(op crm.OpJSON) bool {
			return !rd.FullSchema().Entity(op.Entity).IsBusinessData() || op.Entity == "file" // its record may not exist yet
		})
		if i := slices.IndexFunc(ops, func(op crm.OpJSON) bool { return rd.Schema().Entity(op.Entity) == nil }); i >= 0 {
			return &crm.Error{Code: crm.CodeForbidden, Item: ops[i].Entity, Message: "your role does not let you read records of " + ops[i].Entity}
		}
		if err := precheck(rd, ops); crm.CodeOf(err) == crm.CodeForbidden {
			return err
		}
	}
	return nil
}

// namesAny reports whether the ops change or link to a record with one of the IDs.
func namesAny(ops []crm.OpJSON, ids map[string]bool) bool {
	return slices.ContainsFunc(ops, func(op crm.OpJSON) bool {
		for _, value := range op.Fields {
			if ids[strings.Trim(string(value), `"`)] {
				return true
			}
		}
		return ids[op.Record]
	})
}

func summarizeWork(rd *app.Reader, entries []*crm.Record) (*api.OfflineWork, error) {
	actor, err := authorOfWork(rd, entries[0])
	if err != nil {
		return nil, err
	}
	work := &api.OfflineWork{User: actor, Name: actor}
	if work.Records, err = summarizeHeld(rd, entries); err != nil {
		return nil, err
	}
	for _, entry := range entries {
		if isByAuthorOfWork(entry) {
			work.Changes++
		}
	}
	work.ByOthers = len(entries) - work.Changes
	nodes := rd.Unscoped().Schema().EntityByID(crm.EntityNode)
	for node, err := range rd.Unscoped().Having(nodes, nodes.FieldByID(crm.NodeNumber), entries[0].Value(crm.ReviewNode)) {
		if err != nil {
			return nil, err
		}
		work.Site = node.Value(crm.NodeSite).Str()
	}
	id, err := userID(rd, actor)
	if id.IsZero() {
		return work, err
	}
	users := rd.Schema().Entity("user")
	user, err := rd.Record(users.ID, id)
	work.Name = cmp.Or(users.Row(user).Text(field.Name), actor)
	if users.Row(user).Value(field.Active).Equal(crm.BoolValue(false)) {
		work.DeactivatedAt = new(user.Cell(users.Field(field.Active).ID).Stamp.HLC.Time())
	}
	return work, err
}

func isByAuthorOfWork(entry *crm.Record) bool {
	key := crm.WorkKey(crm.NodeID(entry.Value(crm.ReviewNode).Int()), entry.Value(crm.ReviewActor).Str())
	return key.Equal(entry.Value(crm.ReviewDispute))
}

// authorOfWork returns the actor who lost access. The entry may be that of a colleague.
func authorOfWork(rd *app.Reader, entry *crm.Record) (string, error) {
	for other, err := range crm.EntriesWithKey(rd.Unscoped(), entry.Value(crm.ReviewDispute)) {
		if err != nil {
			return "", err
		}
		if isByAuthorOfWork(other) {
			return other.Value(crm.ReviewActor).Str(), nil
		}
	}
	return crm.ErasedText, nil
}

func workMessage(schema *crm.Schema, work *api.OfflineWork, zone *time.Location) string {
	count := func(n int, one, many string) string {
		if n == 1 {
			many = one
		}
		return fmt.Sprint(n, " ", strings.ToLower(many))
	}
	event, dependents := "lost access", ""
	if work.DeactivatedAt != nil {
		event = "was deactivated on " + work.DeactivatedAt.In(zone).Format("January 2, 2006")
	}
	if work.ByOthers > 0 {
		dependents = ", and colleagues made " + count(work.ByOthers, "related change", "related changes")
	}
	records := make([]string, len(work.Records))
	for i, r := range work.Records {
		e := schema.Entity(r.Entity)
		if records[i] = count(r.Count, e.Label, cmp.Or(e.Plural, e.Label)); r.Deleted > 0 {
			records[i] += fmt.Sprintf(" (%d deleted)", r.Deleted)
		}
	}
	return fmt.Sprintf("%s %s. At %s, %[1]s made %[4]s before the branch learned of it%s: %s",
		work.Name, event, work.Site, count(work.Changes, "change", "changes"), dependents, strings.Join(records, ", "))
}
