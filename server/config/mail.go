package config

import (
	"net/url"
	"regexp"
	"strings"
)

// Company is what customers see of whom the cluster belongs to.
type Company struct {
	Name   string `yaml:"name"`   // in letters, and above the portal; default Tradepost
	Colour string `yaml:"colour"` // of the portal, as #1864ab
}

var colour = regexp.MustCompile(`^(#[0-9a-fA-F]{6})?$`)

func (s *Settings) validateMail() error {
	if !colour.MatchString(s.Company.Colour) {
		return Invalid("company.colour", "%q is no colour such as #1864ab", s.Company.Colour)
	}
	u, err := url.Parse(s.WebAddress)
	if s.WebAddress != "" && (err != nil || u.Host == "" || u.Scheme != "https" && u.Scheme != "http" || strings.Trim(u.Path, "/") != "" || u.RawQuery+u.Fragment != "") {
		return Invalid("web_address", "%q is no address such as https://lisbon.example.com", s.WebAddress)
	}
	if err := s.Mail.Validate(); err != nil {
		return Invalid("mail", "%v", err)
	}
	if s.Mail.Server != "" && s.WebAddress == "" {
		return Invalid("web_address", "letters hold links to this node: say how people reach it, as https://lisbon.example.com")
	}
	return nil
}
