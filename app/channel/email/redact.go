package email

import (
	"path"
	"regexp"
	"slices"
	"strings"
	"unicode"

	"github.com/tradepost-crm/tradepost/app"
	"github.com/tradepost-crm/tradepost/app/outgoing"
	"github.com/tradepost-crm/tradepost/internal/mail"
	"github.com/tradepost-crm/tradepost/internal/mail/mailparse"
)

const noteTokens = "Long codes were removed, because they may be part of a sign-in link. The original is on the mail server."

// redact removes secret links. No pattern knows every encoding, so a message that has such a link or cites a notice also
// loses its long tokens, except those that a person wrote above the quote.
func (m *incoming) redact(env app.Env) {
	m.citesLink = m.rewrite(outgoing.RedactLinks) || outgoing.CitesNotice(env, m.raw) || outgoing.CitesNotice(env, []byte(m.Text))
	if !m.citesLink {
		return
	}
	written := map[string]bool{}
	if own, quote := mailparse.SplitQuote(m.Text); quote != "" && !m.AutoReply && m.Bounce == nil {
		for _, word := range longWord.FindAllString(own, -1) {
			written[word] = true
		}
	}
	m.HTML = wordBreak.ReplaceAllString(m.HTML, "")
	m.lostTokens = m.rewrite(func(text string) string { return redactTokens(text, written) })
}

// rewrite applies f to each text of the message.
func (m *incoming) rewrite(f func(string) string) (changed bool) {
	texts := []*string{&m.Subject, &m.Text, &m.HTML}
	if m.Bounce != nil {
		for i := range m.Bounce.Recipients {
			texts = append(texts, &m.Bounce.Recipients[i].Diagnostic)
		}
	}
	for _, text := range texts {
		if after := f(*text); after != *text {
			*text, changed = after, true
		}
	}
	return changed
}

var (
	// longWord includes the scheme of an inline image and the @ of an address, which tell them from tokens.
	longWord  = regexp.MustCompile(`(?:data:image/|cid:)[^"'\s>)]*|[\w%+-]{16,}@?`)
	wordBreak = regexp.MustCompile(`(?i)<wbr ?/?>`)
	base32Run = regexp.MustCompile(`[A-Z2-7]{20}`)
)

// redactTokens removes the words that look random. An IBAN, a UUID or a tracking number has one case and under 40 bytes.
func redactTokens(text string, keep map[string]bool) string {
	return longWord.ReplaceAllStringFunc(text, func(word string) string {
		has := func(class func(rune) bool) bool { return strings.ContainsFunc(word, class) }
		isRandom := has(unicode.IsDigit) && (len(word) >= 40 || has(unicode.IsUpper) && has(unicode.IsLower))
		if keep[word] || strings.ContainsAny(word, ":@") || !isRandom && !base32Run.MatchString(word) {
			return word
		}
		return "redacted"
	})
}

// mayBeCopy reports whether a file has a format in which mail programs attach an email.
func mayBeCopy(f mail.Attachment) bool {
	return strings.HasPrefix(f.Type, "message/") || f.Type == "text/html" ||
		slices.Contains([]string{".eml", ".msg", ".mht", ".htm", ".html"}, strings.ToLower(path.Ext(f.Name)))
}
