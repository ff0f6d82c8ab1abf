package mail

import (
	"html/template"
	"strings"
)

var layout = template.Must(template.ParseFS(templateFiles, "templates/layout.html"))

// A page is the content of the HTML layout that the built-in emails share.
type page struct {
	Company, Language string
	Paragraphs        []string
	Link, Button      string // a paragraph that is the link becomes a button with that label
	Body              template.HTML
}

func (p page) render() (string, error) {
	var b strings.Builder
	err := layout.Execute(&b, p)
	return b.String(), err
}

// Layout returns an HTML document with the company's name above body, which must be sanitized.
func Layout(company, language, body string) (string, error) {
	return page{Company: company, Language: language, Body: template.HTML(body)}.render()
}
