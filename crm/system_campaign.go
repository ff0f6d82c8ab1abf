package crm

// EntityCampaignClaim records that a campaign may have sent its email to an address. It is secret, so no record edit can
// cause a second email. See docs/internals/design/0045-campaigns.md.
const EntityCampaignClaim EntityID = 89

// Fields of a campaign claim.
const (
	ClaimMember FieldID = 16 // ID of the campaign member, or of a marketing email's activity; empty: released, because the email was certainly not sent
	ClaimKey    FieldID = 17 // random; authenticates the email's unsubscribe token and Message-ID
)

func campaignClaimEntity() *Entity {
	return privateEntity(EntityCampaignClaim, "campaign_claim", "Campaign claim", nil,
		newField(ClaimMember, "member", "Member", Text),
		newField(ClaimKey, "key", "Key", Text))
}
