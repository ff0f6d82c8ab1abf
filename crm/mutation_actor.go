package crm

// The prefixes of the actors that act for people outside the company.
const (
	CustomerPrefix   = "customer:" // followed by the ID of a contact
	PhoneActorPrefix = "phone:"    // followed by the name of a phone line
	FormActorPrefix  = "form:"     // followed by the name of a web form
)
