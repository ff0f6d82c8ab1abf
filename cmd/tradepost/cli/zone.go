package cli

import "time"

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
