package config

import (
	"net/netip"
	"time"

	"github.com/tradepost-crm/tradepost/client/api"
	"github.com/tradepost-crm/tradepost/internal/mail"
)

// Host configures a process that serves many organizations.
type Host struct {
	IdleTimeout time.Duration `yaml:"idle_timeout"` // a host closes an organization after this time without requests; at least 30s
	// number of open organizations above which a host closes the least recently used; those with replicas, other
	// masters or running jobs do not count
	MaxOpen int           `yaml:"max_open"`
	Quota   api.OrgQuota  `yaml:"quota"`   // quota of new organizations
	Peers   []string      `yaml:"peers"`   // private addresses or networks of the other hosts, which hosted masters may connect to
	SignUp  bool          `yaml:"sign_up"` // lets anyone with a verified email address create an organization at a host
	Mail    mail.Settings `yaml:"mail"`    // the provider's mail server, for sign-up and for organizations that have none
}

// MinIdleTimeout gives every background task of a node time to find the work that the last request caused.
const MinIdleTimeout = 30 * time.Second

// AllNetworks lifts the egress restrictions, for an address that only the operator of a host can set.
var AllNetworks = []netip.Prefix{netip.MustParsePrefix("0.0.0.0/0"), netip.MustParsePrefix("::/0")}

func (s *Settings) validateHost() error {
	switch h := s.Host; {
	case h.IdleTimeout < MinIdleTimeout:
		return Invalid("host.idle_timeout", "got %v; must be at least %v", h.IdleTimeout, MinIdleTimeout)
	case h.MaxOpen < 1:
		return Invalid("host.max_open", "got %d; must be at least 1", h.MaxOpen)
	case h.SignUp && s.Backup.Target != "" && len(s.Backup.Recipients) == 0:
		return Invalid("backup.recipients", "with host.sign_up, only the customers get their recovery keys; add your own public key")
	case h.SignUp && h.Mail.Server == "":
		return Invalid("host.sign_up", "sign-up verifies email addresses, so it needs host.mail.server")
	case h.Mail.Server != "" && s.URL == "":
		return Invalid("url", "required for links in emails: set the URL of the host, such as https://crm.example.com")
	}
	if err := s.Host.Mail.Validate(); err != nil {
		return Invalid("host.mail", "%v", err)
	}
	if err := s.Host.Quota.Validate(); err != nil {
		return Invalid("host.quota", "%v", err)
	}
	return nil
}
