package campaign

import (
	"context"
	"maps"
	"slices"

	"github.com/tradepost-crm/tradepost/app"
	"github.com/tradepost-crm/tradepost/app/channel"
	"github.com/tradepost-crm/tradepost/client/api"
	"github.com/tradepost-crm/tradepost/crm"
	"github.com/tradepost-crm/tradepost/crm/field"
	"github.com/tradepost-crm/tradepost/crm/query"
	"github.com/tradepost-crm/tradepost/store"
)

// Reasons for skipping a member.
const (
	skipExcluded    = "excluded"
	skipNoEmail     = "no_email"
	skipDuplicate   = "duplicate"
	skipUnavailable = "unavailable"
	skipCanceled    = "cancelled"
)

// An audience is the contacts or leads of a campaign, as one user sees them in one read.
type audience struct {
	rd              *app.Reader
	campaign        record // unscoped
	entity          *crm.Entity
	filter, exclude *query.Expr // nil: not set
}

func audienceOf(rd *app.Reader, campaign record) (a audience, err error) {
	a = audience{rd: rd, campaign: campaign}
	if a.entity, err = app.EntityOf(rd.Schema(), campaign.Text(field.Audience)); err != nil {
		return a, err
	}
	if a.filter, err = rd.ParseFilter(a.entity, campaign.Text(field.Filter), nil); err != nil {
		return a, err
	}
	a.exclude, err = rd.ParseFilter(a.entity, campaign.Text(field.Exclude), nil)
	return a, err
}

// skipReason returns why a person must not get the email, or "". It does not detect duplicates.
func (a audience) skipReason(person record) (string, error) {
	switch {
	case !person.Exists():
		return skipUnavailable, nil
	case !person.Has(field.Email):
		return skipNoEmail, nil
	}
	if excluded, err := a.excludes(person.Value(field.Email)); excluded || err != nil {
		return skipExcluded, err
	}
	return checkConsent(a.campaign.rd, person.Record.Ref(), person.Text(field.Email), a.campaign.Text(field.Purpose))
}

// excludes reports whether any record with the address matches the exclusions.
func (a audience) excludes(address crm.Value) (bool, error) {
	if a.exclude == nil {
		return false, nil
	}
	for r, err := range a.rd.Having(a.entity, a.entity.Field(field.Email), address) {
		if err != nil {
			return false, err
		}
		if ok, err := app.Matches(a.rd.Reader, a.exclude, r); ok || err != nil {
			return ok, err
		}
	}
	return false, nil
}

// checkConsent returns a skip reason if the person does not want email for a purpose, or "". rd must be unscoped,
// because an opt-out on any record with the address counts.
func checkConsent(rd *store.Reader, ref crm.RecordRef, address, purpose string) (string, error) {
	block, err := channel.Blocked(rd, channel.Mailing{Address: address, Marketing: true, Purpose: purpose, Person: ref})
	return string(block), err
}

// Audience counts who would get a campaign if the caller sent it now.
func Audience(ctx context.Context, c *app.Call, in app.ByID) (api.CampaignAudience, error) {
	territories := map[crm.TerritoryID]bool{}
	out, err := app.Query(ctx, c, func(rd *app.Reader) (api.CampaignAudience, error) { return countAudience(rd, in.ID, territories) })
	if err == nil {
		out.SitesBehind, err = c.App.SitesBehind(slices.Collect(maps.Keys(territories)))
	}
	return out, err
}

// countAudience also adds those of the recipients to territories.
func countAudience(rd *app.Reader, id crm.RecordID, territories map[crm.TerritoryID]bool) (api.CampaignAudience, error) {
	out := api.CampaignAudience{Skipped: map[string]int{}}
	campaign, err := visibleCampaign(rd, id)
	if err != nil {
		return out, err
	}
	a, err := audienceOf(rd, campaign)
	if err != nil {
		return out, err
	}
	addresses := map[string]bool{}
	for person, err := range all(rd.Reader, a.entity, a.filter) {
		if err != nil {
			return out, err
		}
		out.Total++
		address := crm.FoldCase(person.Text(field.Email))
		switch reason, err := a.skipReason(person); {
		case err != nil:
			return out, err
		case reason != "":
			out.Skipped[reason]++
		case addresses[address]:
			out.Skipped[skipDuplicate]++
		default:
			addresses[address], territories[person.Record.Territory] = true, true
		}
	}
	out.Recipients = len(addresses)
	rd.RecordsScanned += out.Total
	if out.BrokenLinks, err = brokenLinks(rd, campaign.Text(field.Template)); err != nil {
		return out, err
	}
	out.Basis, err = rd.Basis(a.entity.ID)
	return out, err
}
