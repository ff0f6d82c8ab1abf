// Package i18n holds the message catalogs that the server shares with the web app, and translates texts with them.
// `npm run extract` in web updates the catalogs.
package i18n

import (
	"embed"
	"encoding/json"
	"strconv"
	"strings"
	"sync"
)

//go:embed app/*.po signin/*.po
var catalogFiles embed.FS

// Languages lists the languages that the app is translated into.
var Languages = []string{"en", "fr", "es", "sk"}

// Texts holds the app's messages in one language, by message ID. The ID is the English text, or a key such
// as "label/Account" for a schema label.
type Texts struct {
	Language string
	texts    map[string]string
}

var appCatalogs, signInCatalogs = lazyCatalogs("app/"), lazyCatalogs("signin/")

// lazyCatalogs returns a function that returns the message catalogs in dir, by language. They are parsed
// on first use.
func lazyCatalogs(dir string) func() map[string]*Texts {
	return sync.OnceValue(func() map[string]*Texts {
		out := map[string]*Texts{}
		for _, language := range Languages {
			b, err := catalogFiles.ReadFile(dir + language + ".po")
			if err != nil {
				panic("i18n: " + err.Error()) // cannot happen: the file is embedded
			}
			out[language] = &Texts{language, parsePO(string(b))}
		}
		return out
	})
}

// AppTexts returns the web app's texts in the first supported language of preferred, or in English if
// there is none. Languages are tags such as "sk" or "fr-CA".
func AppTexts(preferred ...string) *Texts { return firstSupported(appCatalogs(), preferred) }

// SignInTexts is like AppTexts, for the sign-in pages.
func SignInTexts(preferred ...string) *Texts { return firstSupported(signInCatalogs(), preferred) }

func firstSupported(byLanguage map[string]*Texts, preferred []string) *Texts {
	for _, tag := range preferred {
		if base, _, _ := strings.Cut(strings.ToLower(tag), "-"); byLanguage[base] != nil {
			return byLanguage[base]
		}
	}
	return byLanguage["en"]
}

// JSON returns all texts as one JSON object, for use in a script.
func (t *Texts) JSON() (string, error) {
	b, err := json.Marshal(t.texts)
	return string(b), err
}

// Say translates text and fills in its placeholders, such as {time}. The remaining arguments are pairs of
// a placeholder name and its value.
func (t *Texts) Say(text string, placeholders ...string) string {
	translated := text
	if translation := t.texts[text]; translation != "" {
		translated = translation
	}
	for i := 0; i+1 < len(placeholders); i += 2 {
		translated = strings.ReplaceAll(translated, "{"+placeholders[i]+"}", placeholders[i+1])
	}
	return translated
}

// Label translates a built-in schema label. It returns a custom label unchanged.
func (t *Texts) Label(text string) string { return t.translateBuiltIn("label/", text) }

// Choice is like Label, for the label of an option.
func (t *Texts) Choice(text string) string { return t.translateBuiltIn("choice/", text) }

func (t *Texts) translateBuiltIn(kind, text string) string {
	if translation := t.texts[kind+text]; translation != "" {
		return translation
	}
	return text
}

// parsePO parses a gettext PO file into translations by message ID. It does not support contexts or
// plurals, which the app does not use.
func parsePO(text string) map[string]string {
	out := map[string]string{}
	var id string
	var target *string
	translated := ""
	for line := range strings.Lines(text + "\n\n") {
		line = strings.TrimSpace(line)
		switch {
		case strings.HasPrefix(line, "msgid "):
			id, target, line = "", &id, strings.TrimPrefix(line, "msgid ")
		case strings.HasPrefix(line, "msgstr "):
			translated, target, line = "", &translated, strings.TrimPrefix(line, "msgstr ")
		case line == "":
			if id != "" && translated != "" {
				out[id] = translated
			}
			id, translated, target = "", "", nil
		}
		if part, err := strconv.Unquote(line); err == nil && target != nil {
			*target += part
		}
	}
	return out
}
