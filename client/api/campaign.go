package api

import "time"

// CampaignSchedule starts or resumes a campaign.
type CampaignSchedule struct {
	At time.Time `json:"at,omitzero" doc:"When to start; now by default. Not allowed once sending has started"`
}

// CampaignTest requests a test email in each language of a campaign's template.
type CampaignTest struct {
	To string `json:"to" doc:"Email address"`
}

// CampaignAudience says who would get a campaign if the caller sent it now. A branch does not have the suppression list.
type CampaignAudience struct {
	Basis
	Total      int            `json:"total" doc:"Records that match the filter"`
	Recipients int            `json:"recipients"`
	Skipped    map[string]int `json:"skipped" doc:"The other records, by skip reason"`

	SitesBehind []string `json:"sites_behind,omitempty" doc:"Branches with recipients whose latest opt-outs may not have arrived; only at head office"`
	BrokenLinks []string `json:"broken_links,omitempty" doc:"Up to 10 link targets in the template that are not sent"`
}

// CampaignResults counts the records of a campaign that the caller can see at this node.
type CampaignResults struct {
	Basis
	Members      int            `json:"members"`
	Statuses     map[string]int `json:"statuses" doc:"Members by status: pending, sent, failed, skipped or unknown"`
	Skipped      map[string]int `json:"skipped" doc:"Skipped members by reason"`
	Replied      int            `json:"replied"`
	Bounced      int            `json:"bounced"`
	Unsubscribed int            `json:"unsubscribed"`
	Complained   int            `json:"complained" doc:"Members who reported the email as spam"`

	Leads         int             `json:"leads"`
	Opportunities int             `json:"opportunities"`
	Won           int             `json:"won" doc:"Opportunities in a won stage"`
	WonFilter     string          `json:"won_filter,omitempty" doc:"Filter that lists the won opportunities"`
	Revenue       []CurrencyTotal `json:"revenue" doc:"Amounts of the won opportunities, by currency"`
}

// A CurrencyTotal is a sum of amounts in one currency.
type CurrencyTotal struct {
	Amount   string `json:"amount"`
	Currency string `json:"currency" doc:"Empty for amounts without a currency"`
}
