package config

import (
	"net/url"
	"os"
	"regexp"
	"strings"
	"time"
)

// SignIn says how people sign in at the node.
type SignIn struct {
	Domain string        `yaml:"domain"` // parent domain of all nodes' names, as example.com; empty: passkeys are each for one node
	Idle   time.Duration `yaml:"idle"`   // a session ends when nothing happened for so long; default 30m
	Most   time.Duration `yaml:"most"`   // and so long after it began; default 12h
	OpenID []OpenID      `yaml:"openid"` // providers that vouch for people
}

// OpenID is a provider. Its callback address is https://NODE/signin/openid/NAME/callback.
type OpenID struct {
	Name       string `yaml:"name"`        // in addresses: letters, digits and hyphens
	Label      string `yaml:"label"`       // on the button; default: the name
	Issuer     string `yaml:"issuer"`      // address by which the provider is known
	ClientID   string `yaml:"client_id"`   // that it has given to this cluster
	SecretFile string `yaml:"secret_file"` // file with the client secret
}

var providerName = regexp.MustCompile(`^[a-z0-9-]{1,40}$`)

func (s *SignIn) validate() error {
	if strings.ContainsAny(s.Domain, ":/ ") {
		return Invalid("sign_in.domain", "%q is not a domain such as example.com", s.Domain)
	}
	if s.Idle < time.Minute || s.Most < s.Idle {
		return Invalid("sign_in.idle", "%v is not from 1m to sign_in.most, which is %v", s.Idle, s.Most)
	}
	for _, p := range s.OpenID {
		if !providerName.MatchString(p.Name) {
			return Invalid("sign_in.openid", "%q cannot name a provider: use small letters, digits and hyphens", p.Name)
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
		return "", Invalid("sign_in.openid", "the secret of %s cannot be read: %v", provider, err)
	}
	return strings.TrimSpace(string(secret)), nil
}
