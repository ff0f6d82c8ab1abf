package access

import (
	"fmt"
	"net/netip"
	"slices"
	"strings"
	"time"

	"github.com/tradepost-crm/tradepost/crm"
	"github.com/tradepost-crm/tradepost/crm/decide"
)

// Limits on service accounts, in days.
const (
	MaxServiceAccountDays = 366 // how far ahead an edit may set the expiry
	DefaultIdleDays       = 14
)

// serviceAccountPrefix is the prefix of a service account's actor name.
const serviceAccountPrefix = "service_account:"

// IsServiceAccount reports whether the actor is a service account: an API client with its own roles.
func IsServiceAccount(actor string) bool { return strings.HasPrefix(actor, serviceAccountPrefix) }

// ServiceAccountActor returns the actor of the service account with that name.
func ServiceAccountActor(name string) string { return serviceAccountPrefix + name }

// A ServiceAccount wraps the record of a service account.
type ServiceAccount struct{ *crm.Record }

// Actor returns the service account's name in stamps and in the audit log.
func (sa ServiceAccount) Actor() string {
	return ServiceAccountActor(sa.Value(crm.ServiceAccountName).Str())
}

// A Refusal is the reason that a service account's request is refused. It is used as a metric label.
type Refusal string

// The refusals.
const (
	RefusalDisabled     Refusal = "stopped"
	RefusalExpired      Refusal = "ended"
	RefusalIdle         Refusal = "idle"
	RefusalWrongAddress Refusal = "address"
	RefusalMetricsOnly  Refusal = "metrics_only"
	RefusalKeyRotated   Refusal = "replaced" // the API key was rotated and its grace period has ended
)

// RefusalReason returns why a request is refused, or "" if it is allowed. keyHash is the hash of the
// request's API key, and lastUsed is when the account was last used at this node.
func (sa ServiceAccount) RefusalReason(now time.Time, keyHash string, clientAddr netip.Addr, lastUsed time.Time) Refusal {
	idle := time.Duration(DefaultIdleDays)
	if days := sa.Value(crm.ServiceAccountIdleDays); !days.IsNull() {
		idle = time.Duration(days.Int())
	}
	if started := sa.Value(crm.ServiceAccountStarted).Time(); started.After(lastUsed) {
		lastUsed = started
	}
	switch {
	case !sa.Active():
		return RefusalDisabled
	case !now.Before(sa.Value(crm.ServiceAccountUntil).Time()):
		return RefusalExpired
	case sa.Value(crm.ServiceAccountKeyHash).Str() != keyHash && !now.Before(sa.Value(crm.ServiceAccountOldKeyUntil).Time()):
		return RefusalKeyRotated
	case !sa.allowsAddress(clientAddr):
		return RefusalWrongAddress
	case now.Sub(lastUsed) > idle*24*time.Hour:
		return RefusalIdle
	}
	return ""
}

// MetricsOnly reports whether the account has no role, so that its key is valid for nothing but /metrics.
func (sa ServiceAccount) MetricsOnly() bool { return len(sa.Value(crm.ServiceAccountRoles).Set()) == 0 }

// Active reports whether the account is neither disabled nor deleted.
func (sa ServiceAccount) Active() bool {
	v := sa.Value(crm.ServiceAccountActive)
	return !sa.Deleted && (v.IsNull() || v.Bool())
}

func (sa ServiceAccount) allowsAddress(clientAddr netip.Addr) bool {
	ranges := sa.Value(crm.ServiceAccountAddresses).Set()
	return len(ranges) == 0 || slices.ContainsFunc(ranges, func(text string) bool {
		p, err := ParseIPRange(text)
		return err == nil && p.Contains(clientAddr.Unmap())
	})
}

// ParseIPRange parses an IP address range such as 10.1.0.0/16, or a single address.
func ParseIPRange(text string) (netip.Prefix, error) {
	if !strings.Contains(text, "/") {
		a, err := netip.ParseAddr(text)
		if err != nil || a.Zone() != "" {
			return netip.Prefix{}, fmt.Errorf("%q is not an IP address", text)
		}
		return netip.PrefixFrom(a, a.BitLen()), nil
	}
	return netip.ParsePrefix(text)
}

// loadServiceAccount looks up the actor's service account and returns its roles, or none if it is disabled
// or deleted. Expiry is checked at authentication instead, because an edit may be decided after the
// account expires.
func (s *Scope) loadServiceAccount() ([]string, error) {
	e := s.view.Schema().EntityByID(crm.EntityServiceAccount)
	id, ok, err := s.view.Lookup(e, e.FieldByID(crm.ServiceAccountName), crm.TextValue(strings.TrimPrefix(s.actor, serviceAccountPrefix)))
	if !ok || err != nil {
		return nil, err
	}
	r, err := s.view.Record(e.ID, id)
	if r == nil || err != nil || !(ServiceAccount{r}).Active() {
		return nil, err
	}
	s.site, s.changedRev = r.Value(crm.ServiceAccountSite).Str(), r.Stamp.Rev
	return r.Value(crm.ServiceAccountRoles).Set(), nil
}

// checkServiceAccounts validates the service accounts that the mutation writes.
func checkServiceAccounts(d *decide.Draft) error {
	for before, after := range d.Changes() {
		if after.Entity != crm.EntityServiceAccount || after.Deleted {
			continue
		}
		if invalidErr := validateServiceAccount(d, after); invalidErr != nil {
			return d.Refuse(invalidErr)
		}
		name := after.Value(crm.ServiceAccountSite)
		if name.IsNull() || before != nil && name.Equal(before.Value(crm.ServiceAccountSite)) {
			continue
		}
		if site, err := crm.SiteByName(d.Before(), name.Str()); err != nil {
			return err
		} else if site == nil {
			return d.Refuse(unknownSiteError("site", name.Str()))
		}
	}
	return nil
}

func validateServiceAccount(d *decide.Draft, r *crm.Record) *crm.Error {
	invalid := func(item, format string, args ...any) *crm.Error {
		return &crm.Error{Code: crm.CodeInvalid, Item: item, Message: fmt.Sprintf(format, args...)}
	}
	invalidRune := func(ch rune) bool { return (ch < 'a' || ch > 'z') && (ch < '0' || ch > '9') && ch != '-' }
	if name := r.Value(crm.ServiceAccountName).Str(); strings.ContainsFunc(name, invalidRune) {
		return invalid("name", "%q is not a valid service account name: use lower-case letters, digits and dashes", name)
	}
	for _, role := range r.Value(crm.ServiceAccountRoles).Set() {
		if !RoleExists(d.Schema(), role) {
			return invalid("roles", "there is no role %q", role)
		}
	}
	for _, text := range r.Value(crm.ServiceAccountAddresses).Set() {
		if _, err := ParseIPRange(text); err != nil {
			return invalid("addresses", "%q is not an address range: write it as 10.1.0.0/16 or 203.0.113.7", text)
		}
	}
	if days := r.Value(crm.ServiceAccountIdleDays); !days.IsNull() && (days.Int() < 1 || days.Int() > MaxServiceAccountDays) {
		return invalid("idle_days", "%d is out of range: use 1 to %d days", days.Int(), MaxServiceAccountDays)
	}
	for _, f := range []crm.FieldID{crm.ServiceAccountUntil, crm.ServiceAccountOldKeyUntil} {
		if r.Value(f).Time().After(time.UnixMilli(d.Now().Millis()).AddDate(0, 0, MaxServiceAccountDays)) {
			return invalid("until", "a service account must expire within %d days; you can extend it later", MaxServiceAccountDays)
		}
	}
	return nil
}
