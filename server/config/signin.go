package config

import (
	"net/url"
	"os"
	"regexp"
	"strings"
	"time"
)

// SignIn configures user authentication on the node.
type SignIn struct {
	Domain      string        `yaml:"domain"`       // parent domain of all node host names, such as example.com; if empty, each passkey works on one node only
	IdleTimeout time.Duration `yaml:"idle_timeout"` // a session expires after this much inactivity
	MaxAge      time.Duration `yaml:"max_age"`      // maximum lifetime of a session
	OpenID      []OpenID      `yaml:"openid"`       // identity providers for single sign-on
}

// OpenID is an OpenID Connect provider. Its callback URL is https://NODE/signin/openid/NAME/callback.
type OpenID struct {
	Name       string `yaml:"name"`        // the provider's name in URLs: lowercase letters, digits and hyphens
	Label      string `yaml:"label"`       // text of the sign-in button; defaults to the name
	Issuer     string `yaml:"issuer"`      // the provider's issuer URL
	ClientID   string `yaml:"client_id"`   // the client ID that the provider issued for this cluster
	SecretFile string `yaml:"secret_file"` // file that contains the client secret
}

var providerNamePattern = regexp.MustCompile(`^[a-z0-9-]{1,40}$`)

func (s *SignIn) validate() error {
	if strings.ContainsAny(s.Domain, ":/ ") {
		return Invalid("sign_in.domain", "%q is not a domain such as example.com", s.Domain)
	}
	if s.IdleTimeout < time.Minute || s.MaxAge < s.IdleTimeout {
		return Invalid("sign_in.idle_timeout", "%v is out of range: must be between 1m and sign_in.max_age (%v)", s.IdleTimeout, s.MaxAge)
	}
	for _, p := range s.OpenID {
		if !providerNamePattern.MatchString(p.Name) {
			return Invalid("sign_in.openid", "invalid provider name %q: use lowercase letters, digits and hyphens", p.Name)
		}
		if u, err := url.Parse(p.Issuer); err != nil || u.Host == "" || p.ClientID == "" || p.SecretFile == "" {
			return Invalid("sign_in.openid", "%s needs an issuer such as https://accounts.example.com, a client_id and a secret_file", p.Name)
		}
	}
	return nil
}

// OpenIDSecret reads the client secret of a provider from a file.
func OpenIDSecret(provider, file string) (string, error) {
	secret, err := os.ReadFile(file)
	if err != nil {
		return "", Invalid("sign_in.openid", "cannot read the client secret of %s: %v", provider, err)
	}
	return strings.TrimSpace(string(secret)), nil
}
