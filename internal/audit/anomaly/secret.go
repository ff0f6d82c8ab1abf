package anomaly

import (
	"regexp"
	"strings"
)

// A kind of secret is told by a mark that hardly any text has, and then by its whole form.
type secret struct {
	name  string
	marks []string
	form  *regexp.Regexp
	holds func(string) bool // nil: the form is enough
}

var secrets = []secret{
	{name: "a private key", marks: []string{"PRIVATE KEY-----"}, form: regexp.MustCompile(`-----BEGIN (?:[A-Z0-9]+ )*PRIVATE KEY-----`)},
	{name: "an AWS access key", marks: []string{"AKIA", "ASIA"}, form: regexp.MustCompile(`\b(?:AKIA|ASIA)[0-9A-Z]{16}\b`)},
	{name: "a GitHub token", marks: []string{"ghp_", "gho_", "ghu_", "ghs_", "ghr_", "github_pat_"}, form: regexp.MustCompile(`\b(?:gh[pousr]_[0-9A-Za-z]{36}|github_pat_[0-9A-Za-z_]{40})`)},
	{name: "a GitLab token", marks: []string{"glpat-"}, form: regexp.MustCompile(`\bglpat-[0-9A-Za-z_-]{20}`)},
	{name: "a Slack token", marks: []string{"xox"}, form: regexp.MustCompile(`\bxox[abeoprs]-[0-9A-Za-z-]{20}`)},
	{name: "a Google API key", marks: []string{"AIza"}, form: regexp.MustCompile(`\bAIza[0-9A-Za-z_-]{35}`)},
	{name: "a Stripe key", marks: []string{"k_live_"}, form: regexp.MustCompile(`\b[rs]k_live_[0-9A-Za-z]{20}`)},
	{name: "a token of this CRM", marks: []string{"tp_"}, form: regexp.MustCompile(`\btp_[0-9A-Za-z_-]{43}`)},
	{name: "a signed token (JWT)", marks: []string{"eyJ"}, form: regexp.MustCompile(`\beyJ[0-9A-Za-z_-]{10,}\.eyJ[0-9A-Za-z_-]{10,}\.[0-9A-Za-z_-]{20}`)},
	{name: "a password", marks: []string{":", "="}, form: regexp.MustCompile(`(?i)\b(?:password|passwort|passwd|pwd|senha|contraseña|mot de passe)\s?[:=]\s?(\S{6,})`), holds: mixed},
	{name: "a card number", form: regexp.MustCompile(`\b[3-6]\d{3}(?:[ -]?\d{4}[ -]?\d{4}[ -]?\d{4}|[ -]?\d{6}[ -]?\d{5})\b`), holds: isCard},
}

// Secrets names what a text holds that should be in no record: keys, tokens, passwords and card
// numbers. It never returns any of it.
func Secrets(text string) (found []string) {
	if len(text) < 10 {
		return nil
	}
	for _, s := range secrets {
		if s.marked(text) && s.in(text) {
			found = append(found, s.name)
		}
	}
	return found
}

func (s *secret) marked(text string) bool {
	for _, mark := range s.marks {
		if strings.Contains(text, mark) {
			return true
		}
	}
	return len(s.marks) == 0 && digits(text) >= 15
}

func (s *secret) in(text string) bool {
	if s.holds == nil {
		return s.form.MatchString(text)
	}
	for _, m := range s.form.FindAllStringSubmatch(text, 20) {
		if s.holds(m[len(m)-1]) {
			return true
		}
	}
	return false
}

func digits(text string) (n int) {
	for i := range len(text) {
		if text[i]-'0' < 10 {
			n++
		}
	}
	return n
}

// mixed reports whether a word has letters and digits, as words that people write hardly do.
func mixed(word string) bool {
	n := digits(word)
	return n > 0 && n < len(word) && strings.ContainsFunc(word, func(r rune) bool { return r|0x20 >= 'a' && r|0x20 <= 'z' }) && !strings.Contains(word, "//")
}

// isCard reports whether digits are those of a payment card: of a length that its issuer has, and with
// the check digit of ISO/IEC 7812.
func isCard(text string) bool {
	var d []int
	for _, r := range text {
		if r >= '0' && r <= '9' {
			d = append(d, int(r-'0'))
		}
	}
	first := d[0]*1000 + d[1]*100 + d[2]*10 + d[3]
	switch {
	case len(d) == 15 && (first/100 == 34 || first/100 == 37): // American Express
	case len(d) == 16 && (d[0] == 4 || first >= 5100 && first < 5600 || first == 6011 || first/100 == 65): // Visa, Mastercard, Discover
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
