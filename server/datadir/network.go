package datadir

import (
	"path/filepath"

	"github.com/tradepost-crm/tradepost/server/config"
)

// Network holds the addresses that a node was created or restored with, and the settings that are
// needed to serve them. It provides the defaults for later commands.
type Network struct {
	URL         string               `json:"url,omitempty"`
	Listen      config.Addresses     `json:"listen,omitzero"`
	Advertise   config.PeerAddresses `json:"advertise,omitzero"`
	Relay       bool                 `json:"relay,omitempty"`
	WebCert     string               `json:"web_cert,omitempty"` // absolute path
	WebKey      string               `json:"web_key,omitempty"`  // absolute path
	BehindProxy bool                 `json:"behind_proxy,omitempty"`
}

// NetworkOf returns the network settings of s, which are saved in node.json.
func NetworkOf(s config.Settings) Network {
	return Network{
		URL:         s.URL,
		Listen:      s.Listen,
		Advertise:   s.Advertise,
		Relay:       s.Relay,
		WebCert:     absolute(s.WebCert),
		WebKey:      absolute(s.WebKey),
		BehindProxy: s.BehindProxy,
	}
}

func absolute(path string) string {
	if abs, err := filepath.Abs(path); path != "" && err == nil {
		return abs
	}
	return path
}

// Defaults returns the default settings, overridden by the saved network settings. If withConfigFile is
// true, only the addresses are applied, so that deleting a key such as behind_proxy from the config file
// turns the feature off.
func (n Network) Defaults(withConfigFile bool) config.Settings {
	s := config.Default()
	s.URL, s.Listen, s.Advertise = n.URL, n.Listen, n.Advertise
	if !withConfigFile {
		s.Relay, s.WebCert, s.WebKey, s.BehindProxy = n.Relay, n.WebCert, n.WebKey, n.BehindProxy
	}
	return s
}

// SaveNetwork replaces the network settings in node.json of the node in s.Dir with those of s.
func SaveNetwork(s config.Settings) error {
	id, err := ReadIdentity(s.Dir)
	if err != nil {
		return err
	}
	id.Network = NetworkOf(s)
	if err := WriteIdentity(s.Dir, id); err != nil {
		return err
	}
	return ChownToDirOwner(s, "node.json")
}
