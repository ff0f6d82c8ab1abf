package pgwire

import (
	"cmp"
	"strconv"
	"strings"
	"time"

	"github.com/jackc/pgx/v5/pgproto3"

	"github.com/tradepost-crm/tradepost/internal/sqlengine"
)

// settings are the run-time parameters of a session.
type settings struct {
	zone        *time.Location
	timeout     time.Duration // 0: only the node's timeout applies
	application string
}

// fixedSettings lists the values that may be given for the settings that cannot change. SHOW returns the first.
var fixedSettings = map[string][]string{
	"server_version": {sqlengine.Version}, "server_encoding": {"UTF8"}, "client_encoding": {"UTF8", "UTF-8", "UNICODE", "SQL_ASCII"},
	"datestyle": {"ISO, MDY", "ISO"}, "integer_datetimes": {"on"}, "standard_conforming_strings": {"on"}, "extra_float_digits": {"1", "2", "3"},
	"search_path": {sqlengine.PublicSchema}, "transaction_isolation": {"read committed"}, "transaction_read_only": {"on"}, "default_transaction_read_only": {"on"},
}

func newSettings(startup map[string]string) (settings, error) {
	s := settings{zone: time.UTC}
	for name, value := range startup {
		if name == "user" || name == "database" || value == "" {
			continue
		}
		if err := s.set(strings.ToLower(name), value); err != nil {
			return s, err
		}
	}
	return s, nil
}

func (s *settings) set(name, value string) error {
	switch name {
	case "application_name":
		s.application = value
		return nil
	case "timezone":
		zone, err := sqlengine.LoadZone(value)
		s.zone = cmp.Or(zone, s.zone)
		return err
	case "statement_timeout":
		for _, text := range []string{strings.TrimSuffix(value, "in"), value + "ms"} { // 5s, 1min or 5000
			if d, err := time.ParseDuration(text); err == nil && d >= 0 {
				s.timeout = d
				return nil
			}
		}
	}
	for _, allowed := range fixedSettings[name] {
		if strings.EqualFold(value, allowed) {
			return nil
		}
	}
	return sqlengine.Errorf(sqlengine.StateUnsupported, "setting %.60s to %.60q is not supported", name, value)
}

func (s *settings) get(name string) (string, error) {
	switch {
	case name == "application_name":
		return s.application, nil
	case name == "timezone":
		return s.zone.String(), nil
	case name == "statement_timeout":
		return strconv.FormatInt(s.timeout.Milliseconds(), 10) + "ms", nil
	case fixedSettings[name] != nil:
		return fixedSettings[name][0], nil
	}
	return "", sqlengine.Errorf(sqlengine.StateUnsupported, "the setting %.60s is not supported", name)
}

// report sends the settings that clients need to interpret values.
func (s *settings) report(c conn) {
	c.Send(&pgproto3.ParameterStatus{Name: "TimeZone", Value: s.zone.String()})
	for _, name := range []string{"server_version", "server_encoding", "client_encoding", "DateStyle", "integer_datetimes", "standard_conforming_strings"} {
		c.Send(&pgproto3.ParameterStatus{Name: name, Value: fixedSettings[strings.ToLower(name)][0]})
	}
}
