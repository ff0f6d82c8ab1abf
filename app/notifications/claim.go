package notifications

import (
	"fmt"
	"slices"

	"github.com/tradepost-crm/tradepost/crm"
	"github.com/tradepost-crm/tradepost/crm/access"
	"github.com/tradepost-crm/tradepost/crm/field"
)

// lostClaims reports the records that the user claimed, but that someone else received first.
func (f *finder) lostClaims() (out []event, err error) {
	// The status is listed for its index. A review item that the new owner has closed still counts.
	filter := fmt.Sprintf(`status in ["open", "resolved", "dismissed"] && field == "owner" && actor == %q`, f.rd.Actor)
	items, err := f.list("review", "-created_at", filter, f.recent(field.CreatedAt))
	reported := map[string]bool{}
	for _, item := range items {
		e, id, parseErr := f.rd.Schema().ParseSubject(item.Value(crm.ReviewEntity).Str() + ":" + item.Value(crm.ReviewRecord).Str())
		if parseErr != nil || !access.IsLostClaim(item, f.rd.Actor, f.user) || reported[crm.DisputeOf(item)] {
			continue
		}
		reported[crm.DisputeOf(item)] = true
		rec, err := f.rd.Record(e.ID, id)
		if err != nil {
			return nil, err
		}
		if rec != nil && !rec.Deleted && e.Row(rec).Link(field.Owner) != f.user {
			out = append(out, event{kind: "claim_lost", record: rec, at: item.Value(crm.FieldCreatedAt).Time()})
		}
	}
	converted := map[crm.RecordID]bool{} // the notification about a lead stands for the results of its conversion
	for _, ev := range out {
		for _, link := range []string{field.ConvertedAccount, field.ConvertedContact, field.ConvertedOpportunity} {
			converted[f.rd.Row(ev.record).Link(link)] = true
		}
	}
	return slices.DeleteFunc(out, func(ev event) bool { return converted[ev.record.ID] }), err
}
