package datadir

import (
	"path/filepath"

	"github.com/tradepost-crm/tradepost/server/config"
)

// Network holds the addresses that a node was created or restored with, and the settings that are
// needed to serve them. It provides the defaults for later commands.
type Network struct {
	Listen    config.Addresses `json:"listen,omitzero"`
	Advertise config.Addresses `json:"advertise,omitzero"`
	Relay     bool             `json:"relay,omitempty"`
	WebCert   string           `json:"web_cert,omitempty"` // absolute path
	WebKey    string           `json:"web_key,omitempty"`  // absolute path
	WebProxy  bool             `json:"web_proxy,omitempty"`
}

// NetworkOf returns the part of s that a data directory remembers.
func NetworkOf(s config.Settings) Network {
	return Network{Listen: s.Listen, Advertise: s.Advertise, Relay: s.Relay, WebCert: absolute(s.WebCert), WebKey: absolute(s.WebKey), WebProxy: s.WebProxy}
}

func absolute(path string) string {
	if abs, err := filepath.Abs(path); path != "" && err == nil {
		return abs
	}
	return path
}

// Defaults returns the default settings with n applied. If a config file will be loaded on top,
// only the addresses are applied, so that deleting a key such as web_proxy from the file turns the
// feature off.
func (n Network) Defaults(withConfigFile bool) config.Settings {
	s := config.Default()
	if n == (Network{}) {
		return s
	}
	s.Listen, s.Advertise = n.Listen, n.Advertise
	if !withConfigFile {
		s.Relay, s.WebCert, s.WebKey, s.WebProxy = n.Relay, n.WebCert, n.WebKey, n.WebProxy
	}
	return s
}

// SaveNetwork replaces the remembered network settings of the node in s.Dir with those of s.
func SaveNetwork(s config.Settings) error {
	id, err := ReadIdentity(s.Dir)
	if err != nil {
		return err
	}
	id.Network = NetworkOf(s)
	if err := WriteIdentity(s.Dir, id); err != nil {
		return err
	}
	return Chown(s, "node.json")
}
