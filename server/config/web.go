package config

import (
	"regexp"

	"github.com/tradepost-crm/tradepost/internal/mail"
)

// Company is the branding that customers see.
type Company struct {
	Color string `yaml:"color"` // portal color, such as #1864ab
}

var colorPattern = regexp.MustCompile(`^(#[0-9a-fA-F]{6})?$`)

func (s *Settings) validateAppearance() error {
	if !colorPattern.MatchString(s.Company.Color) {
		return Invalid("company.color", "%q is not a hex color such as #1864ab", s.Company.Color)
	}
	if s.URL != "" && !mail.IsBaseURL(s.URL) {
		return Invalid("url", "%q is not a base URL such as https://lisbon.example.com", s.URL)
	}
	return nil
}
