package mailparse

import (
	"cmp"
	"regexp"
	"slices"
	"strings"

	"github.com/emersion/go-msgauth/authres"
)

// commentOrQuote matches the parts of a header in which a server may repeat text that the sender chose.
var commentOrQuote = regexp.MustCompile(`"(\\.|[^"\\])*"|\((\\.|[^()\\]|\([^()]*\))*\)`)

// failsAuthentication reports whether the Authentication-Results headers (RFC 8601) dispute the From address: DMARC
// failed, or SPF or DKIM failed and nothing passed for its domain.
//
// A sender can add such headers, but only below those of the receiving server. A pass therefore never cancels a failure
// in a header above it, and no list of trusted servers is needed.
func failsAuthentication(headers []string, from string) bool {
	passed := false
	for _, header := range headers {
		checks := parseChecks(commentOrQuote.ReplaceAllString(header, " "))
		passed = passed || slices.ContainsFunc(checks, func(c check) bool { return c.confirms(from) })
		for _, c := range append(checks, parseChecks(header)...) { // an unbalanced quote must not hide a failure
			if c.failed() && (c.decisive || !passed) {
				return true
			}
		}
	}
	return false
}

// A check is the result of one authentication method.
type check struct {
	result   authres.ResultValue
	identity string // the address or domain that was checked
	decisive bool   // the method checks the From header itself
}

func (c check) failed() bool {
	return c.result == authres.ResultFail || c.result == authres.ResultHardFail || c.result == authres.ResultSoftFail
}

// confirms reports whether the check passed for the domain of the address, or for a domain above or below it.
func (c check) confirms(address string) bool {
	domain := func(s string) string { return "." + strings.ToLower(s[strings.LastIndex(s, "@")+1:]) }
	checked, claimed := domain(c.identity), domain(address)
	if c.identity == "" {
		return c.result == authres.ResultPass && c.decisive
	}
	return c.result == authres.ResultPass && (strings.HasSuffix(checked, claimed) || strings.HasSuffix(claimed, checked))
}

// parseChecks parses each result separately, because the library stops at the first malformed one, and because
// Microsoft 365 leaves out the name of the server.
func parseChecks(header string) (checks []check) {
	for part := range strings.SplitSeq(header, ";") {
		_, results, _ := authres.Parse("server;" + part) // fails for the name of the server
		switch r := first(results).(type) {
		case *authres.DMARCResult:
			checks = append(checks, check{r.Value, r.From, true})
		case *authres.DKIMResult:
			checks = append(checks, check{r.Value, cmp.Or(r.Domain, r.Identifier), false})
		case *authres.SPFResult:
			checks = append(checks, check{r.Value, r.From, false})
		case *authres.GenericResult:
			if r.Method == "compauth" { // Microsoft 365's verdict, also for a domain without DMARC
				checks = append(checks, check{r.Value, "", true})
			}
		}
	}
	return checks
}
