// Package packaging holds what installs Tradepost on a machine: the systemd unit, the recipe of the
// deb and rpm packages, the container file and the Helm chart. What the program itself hands out, in
// the bundle for a new site, is embedded here, so that a bundle and a package never differ.
package packaging

import _ "embed"

// Where an installed node lives, by package and in the container image alike.
const (
	Program = "/usr/bin/tradepost"
	Config  = "/etc/tradepost/tradepost.yaml"
	Dir     = "/var/lib/tradepost"
	User    = "tradepost" // owns Dir under systemd
	Image   = "tradepost" // as `make image` names it; the tag is the version
)

// Unit is the text of tradepost.service. It runs Program with Config as User.
//
//go:embed tradepost.service
var Unit string

// Users is the text of a file for systemd-sysusers that makes User.
//
//go:embed tradepost.sysusers
var Users string
