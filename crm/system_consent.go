package crm

// EntityConsentRequest asks the masters to email a confirmation link to a visitor who checked the consent box of a web
// form. It holds no personal data. See docs/internals/design/0046-phone-and-web-forms.md.
const EntityConsentRequest EntityID = 90

// ConsentRequestTerms is the only field of a consent request. It is JSON: the submission's ID and what the form asked.
const ConsentRequestTerms FieldID = 16

func consentRequestEntity() *Entity {
	terms := newField(ConsentRequestTerms, "terms", "Terms", Text).with(maxBytes(16 << 10))
	e := privateEntity(EntityConsentRequest, "consent_request", "Consent request", nil, terms)
	e.Home, e.Scope = HomeRoot, ScopeTerritory
	e.properties.CreatableAtBranch = true
	return e
}
