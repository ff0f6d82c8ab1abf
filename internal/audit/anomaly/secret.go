package anomaly

import (
	"regexp"
	"strings"
)

// A secretDetector recognizes one kind of secret. For speed, the regular expression runs only on text that
// contains one of the markers or, if the detector has no markers, at least 15 digits.
type secretDetector struct {
	name     string
	markers  []string
	pattern  *regexp.Regexp
	validate func(string) bool // optional extra check of a match
}

var secretDetectors = []secretDetector{
	{name: "a private key", markers: []string{"PRIVATE KEY-----"}, pattern: regexp.MustCompile(`-----BEGIN (?:[A-Z0-9]+ )*PRIVATE KEY-----`)},
	{name: "an AWS access key", markers: []string{"AKIA", "ASIA"}, pattern: regexp.MustCompile(`\b(?:AKIA|ASIA)[0-9A-Z]{16}\b`)},
	{
		name:    "a GitHub token",
		markers: []string{"ghp_", "gho_", "ghu_", "ghs_", "ghr_", "github_pat_"},
		pattern: regexp.MustCompile(`\b(?:gh[pousr]_[0-9A-Za-z]{36}|github_pat_[0-9A-Za-z_]{40})`),
	},
	{name: "a GitLab token", markers: []string{"glpat-"}, pattern: regexp.MustCompile(`\bglpat-[0-9A-Za-z_-]{20}`)},
	{name: "a Slack token", markers: []string{"xox"}, pattern: regexp.MustCompile(`\bxox[abeoprs]-[0-9A-Za-z-]{20}`)},
	{name: "a Google API key", markers: []string{"AIza"}, pattern: regexp.MustCompile(`\bAIza[0-9A-Za-z_-]{35}`)},
	{name: "a Stripe key", markers: []string{"k_live_"}, pattern: regexp.MustCompile(`\b[rs]k_live_[0-9A-Za-z]{20}`)},
	{name: "a Tradepost token", markers: []string{"tp_"}, pattern: regexp.MustCompile(`\btp_[0-9A-Za-z_-]{43}`)},
	{name: "a signed token (JWT)", markers: []string{"eyJ"}, pattern: regexp.MustCompile(`\beyJ[0-9A-Za-z_-]{10,}\.eyJ[0-9A-Za-z_-]{10,}\.[0-9A-Za-z_-]{20}`)},
	{
		name:     "a password",
		markers:  []string{":", "="},
		pattern:  regexp.MustCompile(`(?i)\b(?:password|passwort|passwd|pwd|senha|contraseña|mot de passe)\s?[:=]\s?(\S{6,})`),
		validate: hasLettersAndDigits,
	},
	{name: "a card number", pattern: regexp.MustCompile(`\b[3-6]\d{3}(?:[ -]?\d{4}[ -]?\d{4}[ -]?\d{4}|[ -]?\d{6}[ -]?\d{5})\b`), validate: isCardNumber},
}

// FindSecretKinds returns the kinds of secrets found in text: keys, tokens, passwords and card numbers,
// none of which belong in a record. It never returns the secrets themselves.
func FindSecretKinds(text string) (found []string) {
	if len(text) < 10 {
		return nil
	}
	for _, s := range secretDetectors {
		if s.hasMarker(text) && s.matches(text) {
			found = append(found, s.name)
		}
	}
	return found
}

func (s *secretDetector) hasMarker(text string) bool {
	for _, marker := range s.markers {
		if strings.Contains(text, marker) {
			return true
		}
	}
	return len(s.markers) == 0 && countDigits(text) >= 15
}

func (s *secretDetector) matches(text string) bool {
	if s.validate == nil {
		return s.pattern.MatchString(text)
	}
	for _, m := range s.pattern.FindAllStringSubmatch(text, 20) {
		if s.validate(m[len(m)-1]) {
			return true
		}
	}
	return false
}

func countDigits(text string) (n int) {
	for i := range len(text) {
		if text[i]-'0' < 10 {
			n++
		}
	}
	return n
}

// hasLettersAndDigits reports whether word mixes letters and digits, which is rare in ordinary prose.
func hasLettersAndDigits(word string) bool {
	n := countDigits(word)
	return n > 0 && n < len(word) && strings.ContainsFunc(word, func(r rune) bool { return r|0x20 >= 'a' && r|0x20 <= 'z' }) && !strings.Contains(word, "//")
}

// isCardNumber reports whether text is a payment card number: its length matches the issuer and its
// ISO/IEC 7812 check digit is valid.
func isCardNumber(text string) bool {
	var d []int
	for _, r := range text {
		if r >= '0' && r <= '9' {
			d = append(d, int(r-'0'))
		}
	}
	issuerPrefix := d[0]*1000 + d[1]*100 + d[2]*10 + d[3]
	switch {
	case len(d) == 15 && (issuerPrefix/100 == 34 || issuerPrefix/100 == 37): // American Express
	case len(d) == 16 && d[0] == 4: // Visa
	case len(d) == 16 && issuerPrefix >= 5100 && issuerPrefix < 5600: // Mastercard
	case len(d) == 16 && (issuerPrefix == 6011 || issuerPrefix/100 == 65): // Discover
	default:
		return false
	}
	sum := 0
	for i := range d {
		n := d[len(d)-1-i]
		if i%2 == 1 {
			n = n*2/10 + n*2%10
		}
		sum += n
	}
	return sum%10 == 0
}
