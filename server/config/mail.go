package config

import (
	"net/url"
	"regexp"
	"strings"
)

// Company is the branding that customers see.
type Company struct {
	Name  string `yaml:"name"`  // name shown until an admin sets one under Settings > Company; on a host, the provider's name
	Color string `yaml:"color"` // portal color, such as #1864ab
}

var colorPattern = regexp.MustCompile(`^(#[0-9a-fA-F]{6})?$`)

func (s *Settings) validateMail() error {
	if !colorPattern.MatchString(s.Company.Color) {
		return Invalid("company.color", "%q is not a hex color such as #1864ab", s.Company.Color)
	}
	u, err := url.Parse(s.WebAddress)
	if s.WebAddress != "" && (err != nil || u.Host == "" || u.Scheme != "https" && u.Scheme != "http" || strings.Trim(u.Path, "/") != "" || u.RawQuery+u.Fragment != "") {
		return Invalid("web_address", "%q is not a base URL such as https://lisbon.example.com", s.WebAddress)
	}
	if err := s.Mail.Validate(); err != nil {
		return Invalid("mail", "%v", err)
	}
	if s.Mail.Server != "" && s.WebAddress == "" {
		return Invalid("web_address", "required for links in emails: set the URL at which users reach this node, such as https://lisbon.example.com")
	}
	return nil
}
