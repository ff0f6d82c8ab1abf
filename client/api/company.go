package api

// A CompanyChange changes the company's settings in one edit. An omitted setting keeps its value.
type CompanyChange struct {
	Letterhead Fields `json:"letterhead,omitempty" doc:"Fields of the default letterhead, such as name and logo"`
	Currency   string `json:"currency,omitempty" doc:"ISO 4217 code"`
	Country    string `json:"country,omitempty" doc:"ISO 3166 code, for this master's site"`
	TimeZone   string `json:"time_zone,omitempty" doc:"IANA name, for this master's site"`
	Language   string `json:"language,omitempty" doc:"BCP 47 tag, for this master's site"`

	ConfirmCurrency bool `json:"confirm_currency,omitempty" doc:"Change the currency although invoices or saved thresholds depend on it"`
}

// A MailServer is the company's SMTP server, without its secrets.
type MailServer struct {
	Server       string `json:"server" doc:"host:port; the default port is 587. TLS is required, except on localhost."`
	From         string `json:"from" doc:"Sender address. Its display name defaults to the company's name."`
	User         string `json:"user,omitempty" doc:"Omit it if the server needs no authentication"`
	Branches     bool   `json:"branches,omitempty" doc:"Give branches the secrets, so that they can send sign-in links and scheduled reports"`
	FaxGateway   string `json:"fax_gateway,omitempty" doc:"Address of an email-to-fax gateway, such as {number}@fax.example.com"`
	DKIMSelector string `json:"dkim_selector,omitempty" doc:"Selector of the public key in DNS; enables DKIM"`
	Mailbox      string `json:"mailbox,omitempty" doc:"Address of a shared or support mailbox whose SMTP server and sign-in replace server, user and password"`
}

// MailSecrets are stored encrypted and never returned. An update keeps those that it omits, except that a change of
// the server or the user needs the password again.
type MailSecrets struct {
	Password string `json:"password,omitempty" format:"password" doc:"Omit it to keep it for the same server and user."`
	DKIMKey  string `json:"dkim_key,omitempty" format:"password" doc:"RSA or Ed25519 private key in PEM format"`
}

// MailServerInput replaces the company's SMTP server.
type MailServerInput struct {
	MailServer
	MailSecrets
	TestTo string `json:"test_to,omitempty" doc:"Send a test email to this address first, and save nothing if that fails"`
}

// MailServerStatus describes how the company sends email. Server is empty if it has no server of its own.
type MailServerStatus struct {
	MailServer
	URL      string `json:"url,omitempty" doc:"The URL of head office in links, from the url setting of the masters"`
	Provider bool   `json:"provider,omitempty" doc:"The hosting provider's server sends the email"`
}
