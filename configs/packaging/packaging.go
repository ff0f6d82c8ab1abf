// Package packaging holds the installation files: the systemd unit, the deb and rpm package definition,
// the container file and the Helm chart. The files that the binary puts into the bundle for a new site are
// embedded from here, so that bundles and packages never differ.
package packaging

import _ "embed"

// Paths and names of an installed node. They are the same in the packages and in the container image.
const (
	Binary = "/usr/bin/tradepost"
	Config = "/etc/tradepost/tradepost.yaml"
	Dir    = "/var/lib/tradepost"
	User   = "tradepost" // owns Dir under systemd
	Image  = "tradepost" // the name that `make image` uses; the tag is the version
)

// Unit is the content of tradepost.service. It runs Binary with Config as User.
//
//go:embed tradepost.service
var Unit string

// SysusersFile is the content of a systemd-sysusers file that creates User.
//
//go:embed tradepost.sysusers
var SysusersFile string
