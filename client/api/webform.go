package api

import "github.com/tradepost-crm/tradepost/crm"

// CodeSpam means that a form submission filled in the honeypot field.
const CodeSpam crm.Code = "spam"

// A FormEmbed has the ways to put a web form on a website. They refer to the node that returned them.
type FormEmbed struct {
	URL    string `json:"url"`
	IFrame string `json:"iframe"`
	HTML   string `json:"html"` // an unstyled form element
}

// A FormField is a field that a web form may ask for.
type FormField struct {
	Entity string `json:"entity"`
	Name   string `json:"name"`
}
