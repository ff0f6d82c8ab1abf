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

// Bounds of connectors, in days.
const (
	MaxConnectorDays = 366 // from an edit to the end that it gives
	DefaultIdleDays  = 14
)

// connectorPrefix begins the actor that a connector is; its name follows.
const connectorPrefix = "connector:"

// IsConnector reports whether the actor is a connector: a program that has rights of its own.
func IsConnector(actor string) bool { return strings.HasPrefix(actor, connectorPrefix) }

// A Connector is the record of one.
type Connector struct{ *crm.Record }

// Actor returns what the connector is called in stamps and in the witness.
func (c Connector) Actor() string { return connectorPrefix + c.Value(crm.ConnectorName).Str() }

// A Refusal is why a connector is not served. It is a label of metrics.
type Refusal string

// The refusals.
const (
	Stopped   Refusal = "stopped"
	Ended     Refusal = "ended"
	Idle      Refusal = "idle"
	Elsewhere Refusal = "address"
	Replaced  Refusal = "replaced" // its token was, too long ago
)

// Refuses returns why the connector is not served at a time with the token of that hash, from an
// address, at a node that it has used last at used; "": it is.
func (c Connector) Refuses(at time.Time, hash string, from netip.Addr, used time.Time) Refusal {
	idle := time.Duration(DefaultIdleDays)
	if days := c.Value(crm.ConnectorIdleDays); !days.IsNull() {
		idle = time.Duration(days.Int())
	}
	if started := c.Value(crm.ConnectorStarted).Time(); started.After(used) {
		used = started
	}
	switch {
	case !c.active():
		return Stopped
	case !at.Before(c.Value(crm.ConnectorUntil).Time()):
		return Ended
	case c.Value(crm.ConnectorToken).Str() != hash && !at.Before(c.Value(crm.ConnectorOldUntil).Time()):
		return Replaced
	case !c.reaches(from):
		return Elsewhere
	case at.Sub(used) > idle*24*time.Hour:
		return Idle
	}
	return ""
}

func (c Connector) active() bool {
	v := c.Value(crm.ConnectorActive)
	return !c.Deleted && (v.IsNull() || v.Bool())
}

func (c Connector) reaches(from netip.Addr) bool {
	ranges := c.Value(crm.ConnectorAddresses).Set()
	return len(ranges) == 0 || slices.ContainsFunc(ranges, func(text string) bool {
		p, err := ParseRange(text)
		return err == nil && p.Contains(from.Unmap())
	})
}

// ParseRange reads a range of addresses as 10.1.0.0/16, or a single one.
func ParseRange(text string) (netip.Prefix, error) {
	if !strings.Contains(text, "/") {
		a, err := netip.ParseAddr(text)
		if err != nil || a.Zone() != "" {
			return netip.Prefix{}, fmt.Errorf("%q is no address", text)
		}
		return netip.PrefixFrom(a, a.BitLen()), nil
	}
	return netip.ParsePrefix(text)
}

// knowConnector looks the actor up among the connectors, and returns its roles: none if it was
// stopped or removed. Its end is up to who lets it in, for an edit may be decided after it.
func (s *Sight) knowConnector() ([]string, error) {
	e := s.view.Schema().EntityByID(crm.EntityConnector)
	id, ok, err := s.view.Lookup(e, e.FieldByID(crm.ConnectorName), crm.TextValue(strings.TrimPrefix(s.actor, connectorPrefix)))
	if !ok || err != nil {
		return nil, err
	}
	r, err := s.view.Record(e.ID, id)
	if r == nil || err != nil || !(Connector{r}).active() {
		return nil, err
	}
	s.site, s.since = r.Value(crm.ConnectorSite).Str(), r.Stamp.Rev
	return r.Value(crm.ConnectorRoles).Set(), nil
}

// checkConnectors judges the connectors that the Mutation writes.
func checkConnectors(d *decide.Draft) error {
	for _, now := range d.Changes() {
		if now.Entity != crm.EntityConnector || now.Deleted {
			continue
		}
		if why := wrongConnector(d, now); why != nil {
			return d.Refuse(why)
		}
	}
	return nil
}

func wrongConnector(d *decide.Draft, r *crm.Record) *crm.Error {
	invalid := func(item, format string, args ...any) *crm.Error {
		return &crm.Error{Code: crm.CodeInvalid, Item: item, Message: fmt.Sprintf(format, args...)}
	}
	strange := func(c rune) bool { return (c < 'a' || c > 'z') && (c < '0' || c > '9') && c != '-' }
	if name := r.Value(crm.ConnectorName).Str(); strings.ContainsFunc(name, strange) {
		return invalid("name", "%q is no name of a connector: use lower-case letters, digits and dashes", name)
	}
	for _, role := range r.Value(crm.ConnectorRoles).Set() {
		if !slices.ContainsFunc(d.Schema().Rights, func(right *crm.Record) bool { return right.Value(crm.RightRole).Str() == role }) {
			return invalid("roles", "there is no role %q", role)
		}
	}
	for _, text := range r.Value(crm.ConnectorAddresses).Set() {
		if _, err := ParseRange(text); err != nil {
			return invalid("addresses", "%q is no range of addresses: write it as 10.1.0.0/16 or 203.0.113.7", text)
		}
	}
	if days := r.Value(crm.ConnectorIdleDays); !days.IsNull() && (days.Int() < 1 || days.Int() > MaxConnectorDays) {
		return invalid("idle_days", "%d is not 1 to %d days", days.Int(), MaxConnectorDays)
	}
	for _, f := range []crm.FieldID{crm.ConnectorUntil, crm.ConnectorOldUntil} {
		if r.Value(f).Time().After(time.UnixMilli(d.Now().Millis()).AddDate(0, 0, MaxConnectorDays)) {
			return invalid("until", "a connector ends within %d days: extend it when that time comes", MaxConnectorDays)
		}
	}
	return nil
}
