package config

import "regexp"

// Company is the branding that customers see.
type Company struct {
	Color string `yaml:"color"` // portal color, such as #1864ab
}

var colorPattern = regexp.MustCompile(`^(#[0-9a-fA-F]{6})?$`)

func (s *Settings) validateAppearance() error {
	if !colorPattern.MatchString(s.Company.Color) {
		return Invalid("company.color", "%q is not a hex color such as #1864ab", s.Company.Color)
	}
	return nil
}
