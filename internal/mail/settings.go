package mail

import (
	"errors"
	"fmt"
	"net"
	"net/mail"
	"net/netip"
	"net/url"
	"strconv"
	"strings"
)

// Settings configure an SMTP server.
type Settings struct {
	Server       string       `yaml:"server"`        // SMTP server, such as mail.example.com:587; empty disables email
	From         string       `yaml:"from"`          // sender address, such as "Acme <service@example.com>"
	User         string       `yaml:"user"`          // SMTP user name; empty disables authentication
	PasswordFile string       `yaml:"password_file"` // file with the SMTP password; read for each connection
	Plain        bool         `yaml:"plain"`         // disables TLS; allowed only for a server on the same machine
	DKIM         DKIMSettings `yaml:"dkim"`          // signing of email from the domain of the sender address

	// address of a company's email-to-fax gateway, such as {number}@fax.example.com;
	// the number has its country code and no plus sign
	FaxGateway string `yaml:"-"`
}

// DKIMSettings configure signatures by RFC 6376.
type DKIMSettings struct {
	Selector string `yaml:"selector"` // selector of the public key in DNS; empty disables DKIM
	KeyFile  string `yaml:"key_file"` // PEM file with the RSA or Ed25519 private key; read for each connection
}

// Validate checks the settings. An error starts with the name of the invalid key.
func (s *Settings) Validate() error {
	if s.Server == "" {
		return nil
	}
	if err := CheckServer(s.Server, false); err != nil {
		return fmt.Errorf("server: %w", err)
	}
	if err := CheckServer(s.Server, s.Plain); err != nil {
		return fmt.Errorf("plain: %w", err)
	}
	if _, err := mail.ParseAddress(s.From); err != nil {
		return fmt.Errorf("from: %q is not a valid email address", s.From)
	}
	switch {
	case (s.User == "") != (s.PasswordFile == ""):
		return errors.New("user: set both user and password_file, or neither")
	case (s.DKIM.Selector == "") != (s.DKIM.KeyFile == ""):
		return errors.New("dkim: set both selector and key_file, or neither")
	}
	return nil
}

// FaxAddress returns the gateway's address for the digits of a fax number, or "" if there is no gateway.
func (s *Settings) FaxAddress(digits string) string {
	return strings.ReplaceAll(s.FaxGateway, "{number}", digits)
}

// CheckServer returns an error unless server is host:port. If plain is set, the host must be this machine.
func CheckServer(server string, plain bool) error {
	host, port, err := net.SplitHostPort(server)
	if n, perr := strconv.Atoi(port); err != nil || perr != nil || n < 1 || n > 65535 || host == "" {
		return fmt.Errorf("%q is not host:port, such as mail.example.com:587", server)
	}
	if plain && !IsLoopback(host) {
		return fmt.Errorf("%s is a remote host, so others could read passwords and email: remove plain to use TLS", host)
	}
	return nil
}

// IsTokenURL reports whether a URL may receive secrets: it uses TLS or is on this machine.
func IsTokenURL(text string) bool {
	u, err := url.Parse(text)
	return err == nil && u.Host != "" && (u.Scheme == "https" || u.Scheme == "http" && IsLoopback(u.Hostname()))
}

// IsLoopback reports whether a host name or IP address means this machine.
func IsLoopback(host string) bool {
	ip, _ := netip.ParseAddr(host)
	return host == "localhost" || ip.IsLoopback()
}
