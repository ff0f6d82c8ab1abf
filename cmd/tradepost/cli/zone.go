package cli

import (
	"strings"
	"time"

	"github.com/spf13/cobra"
)

// TimeZone returns the IANA name of the time zone to send to the node: that of --zone, or else this
// machine's. It returns "" if the machine's zone has no name, or is UTC without TZ being set. Servers and
// containers are in UTC wherever their users are, so the zone in the user's record is the better choice.
func (c *Env) TimeZone() string {
	if c.Zone != "" {
		return c.Zone
	}
	name := c.Now().Location().String()
	if tz, _ := c.LookupEnv("TZ"); name == "Local" || tz == "" && (name == "UTC" || name == "Etc/UTC") {
		return ""
	}
	return name
}

// Location returns the time zone in which to print times: that of --zone, or else this machine's.
func (c *Env) Location() *time.Location {
	if c.zone != nil {
		return c.zone
	}
	return c.Now().Location()
}

// resolveZone validates --zone.
func (c *Env) resolveZone() (err error) {
	if c.Zone == "" {
		return nil
	}
	if c.zone, err = time.LoadLocation(c.Zone); err != nil || c.Zone == "Local" {
		return UsageError("--zone", "%q is not a known time zone; use an IANA name such as Europe/Oslo", c.Zone)
	}
	return nil
}

// TimeFlag adds a flag with the syntax of [Env.ParseTime]. It is parsed before the command runs, once --zone is known.
// usage is the start of a phrase, such as "only items before".
func (c *Env) TimeFlag(cmd *cobra.Command, t *time.Time, name, usage string) {
	text := cmd.Flags().String(name, "", usage+" this date, `time` or age, such as 2026-03-02 or 2h")
	c.timeFlags = append(c.timeFlags, func() (err error) {
		*t, err = c.ParseTime("--"+name, *text)
		return err
	})
}

// ParseTime parses the value of a flag: a date, a time, or a duration before now. A value without an offset is in the
// command's time zone, and an empty one is the zero time. The error is a usage error.
func (c *Env) ParseTime(flag, text string) (time.Time, error) {
	zone := c.Location()
	if age, err := time.ParseDuration(text); err == nil && age > 0 {
		return c.Now().Add(-age).In(zone), nil
	}
	for _, layout := range []string{time.DateOnly, "2006-01-02T15:04", "2006-01-02T15:04:05", time.RFC3339} {
		if t, err := time.ParseInLocation(layout, strings.Replace(text, " ", "T", 1), zone); err == nil || text == "" {
			return t, nil
		}
	}
	const format = `invalid date or time %q; use a format such as 2026-03-02, "2026-03-02 15:04", 2026-03-02T15:04:05Z or 2h`
	return time.Time{}, UsageError(flag, format, text)
}
