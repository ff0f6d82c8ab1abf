package config

import (
	"context"

	"github.com/tradepost-crm/tradepost/client/api"
	"github.com/tradepost-crm/tradepost/crm"
)

// Demo configures the routes that exist only in `tradepost dev`: sign-in links, the link to the mail catcher,
// simulated calls, and the WAN switch. They serve only requests from this machine and are not in the OpenAPI document.
type Demo struct {
	Users     map[string]crm.RecordID // user IDs, keyed by the secret in each user's sign-in link
	Online    func() bool             // reports whether this branch's WAN is up; nil at a master
	SetOnline func(online bool) error // restores or cuts this branch's WAN; nil at a master

	Satellite    func() bool         // reports whether this branch is on a satellite link; nil at a master
	SetSatellite func(on bool) error // nil at a master

	MailCatcher string // secret URL of the mail catcher; optional
}

// WAN holds the operations on a simulated WAN.
type WAN struct {
	Links     func(ctx context.Context) ([]api.SimulatedLink, error)
	Cut       func(ctx context.Context, site string) error
	Satellite func(ctx context.Context, site string) error
	Heal      func(ctx context.Context, site string) error // restores a site's links; an empty site restores all links
}
