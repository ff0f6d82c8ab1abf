package mail

import (
	"embed"
	"fmt"
	"strings"
	"text/template"

	"golang.org/x/text/language"
)

// A Kind identifies an email template.
type Kind string

// Email kinds.
const (
	Invitation    Kind = "invitation"     // a user is invited to set up an account
	PasswordReset Kind = "password-reset" // a user has forgotten their password
	Welcome       Kind = "welcome"        // a customer is given portal access
	SignIn        Kind = "sign-in"        // a customer requested a sign-in link
	Consent       Kind = "consent"        // a visitor checked the consent box of a web form
	Report        Kind = "report"         // a scheduled report is attached
	Test          Kind = "test"           // an admin checks the mail server
)

// TemplateData holds the values that are substituted into a template.
type TemplateData struct {
	Company string // the sending company
	Name    string // the recipient or, for a report, the user who scheduled it
	Link    string // URL to open in a browser
	Report  string // report name

	TrustLink string // URL of the page on how to trust the web CA, if Link may need it
}

// languages lists the supported languages. The first is the fallback.
var languages = []language.Tag{language.English, language.French, language.Spanish, language.Slovak}

var languageMatcher = language.NewMatcher(languages)

// templateFiles has one file per kind and language: the subject, an empty line, and the body.
//
//go:embed templates
var templateFiles embed.FS

var templates = template.Must(template.New("").Option("missingkey=error").ParseFS(templateFiles, "templates/*.txt"))

// Compose renders an email in the first supported language in preferred, such as "sk" or "fr-CA". Empty
// entries are ignored.
func Compose(kind Kind, to string, data TemplateData, preferred ...string) (Message, error) {
	_, i := language.MatchStrings(languageMatcher, preferred...)
	base, _ := languages[i].Base()
	var b strings.Builder
	if err := templates.ExecuteTemplate(&b, fmt.Sprintf("%s.%s.txt", kind, base), data); err != nil {
		return Message{}, fmt.Errorf("render %s email: %w", kind, err)
	}
	subject, text, _ := strings.Cut(b.String(), "\n\n")
	p := page{Company: data.Company, Language: base.String(), Link: data.Link, Button: subject}
	p.Paragraphs = strings.Split(strings.TrimSpace(text), "\n\n")
	html, err := p.render()
	return Message{To: []string{to}, Subject: subject, Text: text, HTML: html}, err
}
