package mail

import (
	"embed"
	"fmt"
	"strings"
	"text/template"

	"golang.org/x/text/language"
)

// A Kind is what a letter is for.
type Kind string

// The kinds of letters.
const (
	Invitation Kind = "invitation" // a user gets an account
	Welcome    Kind = "welcome"    // a customer may use the portal
	SignIn     Kind = "sign-in"    // a customer has asked for a link
	Report     Kind = "report"     // a report goes with the letter
)

// Words are what differs from letter to letter.
type Words struct {
	Company string // who writes
	Name    string // who is written to; of a report: who has it sent
	Link    string // an address for the browser
	Report  string // its name
}

// languages are those of the letters; the first is for everybody else.
var languages = []language.Tag{language.English, language.French, language.Spanish, language.Slovak}

var nearest = language.NewMatcher(languages)

// letterFiles has a file for each kind and language: the subject, an empty line, and the text.
//
//go:embed letters
var letterFiles embed.FS

var letters = template.Must(template.New("").Option("missingkey=error").ParseFS(letterFiles, "letters/*.txt"))

// Write returns a letter in the first of the wanted languages that there is, as "sk" or "fr-CA"; one that
// says nothing is passed over.
func Write(kind Kind, to string, w Words, wanted ...string) (Letter, error) {
	_, i := language.MatchStrings(nearest, wanted...)
	base, _ := languages[i].Base()
	var b strings.Builder
	if err := letters.ExecuteTemplate(&b, fmt.Sprintf("%s.%s.txt", kind, base), w); err != nil {
		return Letter{}, fmt.Errorf("write the letter %s: %w", kind, err)
	}
	subject, text, _ := strings.Cut(b.String(), "\n\n")
	return Letter{To: to, Subject: subject, Text: text}, nil
}
