package web

import (
	"embed"
	"encoding/json"
	"strconv"
	"strings"
	"sync"
)

//go:embed src/locales/*.po src/signin/locales/*.po
var catalogues embed.FS

// Languages lists the languages that the app is translated into.
var Languages = []string{"en", "fr", "es", "sk"}

// Texts holds the app's messages in one language, by message ID. The ID is the English text, or a key such
// as "label/Account" for a schema label.
type Texts struct {
	Language string
	texts    map[string]string
}

var app, signIn = catalogue("src/locales/"), catalogue("src/signin/locales/")

// loadCatalogs returns a function that returns the message catalogs in dir, by language. They are parsed
// on first use.
func catalogue(dir string) func() map[string]*Texts {
	return sync.OnceValue(func() map[string]*Texts {
		out := map[string]*Texts{}
		for _, language := range Languages {
			b, err := catalogues.ReadFile(dir + language + ".po")
			if err != nil {
				panic("web: " + err.Error()) // the file is embedded
			}
			out[language] = &Texts{language, parse(string(b))}
		}
		return out
	})
}

// In returns the texts in the first supported language of wanted, or in English if there is none.
// Languages are tags such as "sk" or "fr-CA".
func In(wanted ...string) *Texts { return first(app(), wanted) }

// SignIn is like In, for the sign-in pages.
func SignIn(wanted ...string) *Texts { return first(signIn(), wanted) }

func first(by map[string]*Texts, wanted []string) *Texts {
	for _, tag := range wanted {
		if base, _, _ := strings.Cut(strings.ToLower(tag), "-"); by[base] != nil {
			return by[base]
		}
	}
	return by["en"]
}

// JSON returns all texts as one JSON object, for use in a script.
func (t *Texts) JSON() (string, error) {
	b, err := json.Marshal(t.texts)
	return string(b), err
}

// Say translates text and fills in its placeholders, such as {time}. The remaining arguments are pairs of
// a placeholder name and its value.
func (t *Texts) Say(text string, places ...string) string {
	said := text
	if known := t.texts[text]; known != "" {
		said = known
	}
	for i := 0; i+1 < len(places); i += 2 {
		said = strings.ReplaceAll(said, "{"+places[i]+"}", places[i+1])
	}
	return said
}

// Label translates a built-in schema label. It returns a custom label unchanged.
func (t *Texts) Label(text string) string { return t.stock("label/", text) }

// Choice is like Label, for the label of an option.
func (t *Texts) Choice(text string) string { return t.stock("choice/", text) }

func (t *Texts) stock(kind, text string) string {
	if known := t.texts[kind+text]; known != "" {
		return known
	}
	return text
}

// parse parses a gettext PO file. It does not support contexts or plurals, which the app does not use.
func parse(text string) map[string]string {
	out := map[string]string{}
	var id string
	var into *string
	said := ""
	for line := range strings.Lines(text + "\n\n") {
		line = strings.TrimSpace(line)
		switch {
		case strings.HasPrefix(line, "msgid "):
			id, into, line = "", &id, strings.TrimPrefix(line, "msgid ")
		case strings.HasPrefix(line, "msgstr "):
			said, into, line = "", &said, strings.TrimPrefix(line, "msgstr ")
		case line == "":
			if id != "" && said != "" {
				out[id] = said
			}
			id, said, into = "", "", nil
		}
		if part, err := strconv.Unquote(line); err == nil && into != nil {
			*into += part
		}
	}
	return out
}
