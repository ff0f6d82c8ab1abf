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

// Languages are those that the app speaks.
var Languages = []string{"en", "fr", "es", "sk"}

// Texts are those of the app in one language, by what they are known as: the English text or, of a label in
// the schema, "label/Account".
type Texts struct {
	Language string
	texts    map[string]string
}

var app, signIn = catalogue("src/locales/"), catalogue("src/signin/locales/")

// catalogue returns how to get the texts in dir by language. They are read when they are first wanted.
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

// In returns the texts in the first of the wanted languages that there is, as "sk" or "fr-CA", else in English.
func In(wanted ...string) *Texts { return first(app(), wanted) }

// SignIn is In for the pages on which people sign in.
func SignIn(wanted ...string) *Texts { return first(signIn(), wanted) }

func first(by map[string]*Texts, wanted []string) *Texts {
	for _, tag := range wanted {
		if base, _, _ := strings.Cut(strings.ToLower(tag), "-"); by[base] != nil {
			return by[base]
		}
	}
	return by["en"]
}

// JSON returns all texts as one object, for a script.
func (t *Texts) JSON() (string, error) {
	b, err := json.Marshal(t.texts)
	return string(b), err
}

// Say returns a text with what its places, as {time}, stand for: pairs of a name and a text.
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

// Label returns a label of the schema, and Choice that of an option: as it is where it is none of the stock.
func (t *Texts) Label(text string) string { return t.stock("label/", text) }

// Choice is Label for an option.
func (t *Texts) Choice(text string) string { return t.stock("choice/", text) }

func (t *Texts) stock(kind, text string) string {
	if known := t.texts[kind+text]; known != "" {
		return known
	}
	return text
}

// parse reads a catalogue of gettext without contexts and plurals, which the app has none of.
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
