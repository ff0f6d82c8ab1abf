// Package packaging holds the installation files: the systemd unit, the deb and rpm package definition,
// the container file and the Helm chart. The binary embeds the files that --start installs, so that they
// never differ from those of the packages.
package packaging

import _ "embed"

// Paths and names of an installed node. They are the same in the packages and in the container image.
const (
	Binary = "/usr/bin/tradepost"
	Dir    = "/var/lib/tradepost"
	User   = "tradepost" // owns Dir under systemd
)

// Unit is the content of tradepost.service. It runs Binary in Dir as User.
//
//go:embed tradepost.service
var Unit string

// SysusersFile is the content of a systemd-sysusers file that creates User.
//
//go:embed tradepost.sysusers
var SysusersFile string
