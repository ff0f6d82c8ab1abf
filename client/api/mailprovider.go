package api

// MailProviderSettings describe the OAuth client that the company has registered with a provider.
type MailProviderSettings struct {
	ClientID  string                 `json:"client_id"`
	Tenant    string                 `json:"tenant,omitempty" doc:"Directory ID or domain; required for Microsoft"`
	Endpoints *MailProviderEndpoints `json:"endpoints,omitempty" doc:"For a national cloud. Default: those of the public service."`
}

// MailProviderEndpoints are the addresses of a provider. All need TLS, except on localhost.
type MailProviderEndpoints struct {
	AuthURL  string `json:"auth_url"`
	TokenURL string `json:"token_url"`
	IMAP     string `json:"imap" doc:"host:port"`
	SMTP     string `json:"smtp" doc:"host:port"`
	Scope    string `json:"scope" doc:"OAuth scopes, separated by spaces"`
}

// MailProviderInput registers a provider.
type MailProviderInput struct {
	MailProviderSettings
	ClientSecret string `json:"client_secret" format:"password" doc:"Stored encrypted at the masters, and never returned"`
}

// A MailProvider is a provider with which users can connect mailboxes.
type MailProvider struct {
	Name string `json:"name" enum:"google,microsoft"`
	MailProviderSettings
	RedirectURI string `json:"redirect_uri" doc:"Must be registered with the provider. It serves all nodes."`
}

// MailRedirectPath is the path of the redirect URI.
const MailRedirectPath = "/oauth/mail"

// A MailboxAuthorization starts to connect a mailbox through the provider that its connection names. Without an
// address, the mailbox is that of the account with which the user signs in.
type MailboxAuthorization struct {
	MailboxInput
	Replace bool `json:"replace,omitempty" doc:"Reconnect the existing mailbox, and replace its settings"`
}

// A MailboxRedirect names the provider's page. The browser then returns to this node's Mailboxes page, with a
// MailboxGrant in the URL's fragment.
type MailboxRedirect struct {
	URL string `json:"url"`
}

// A MailboxGrant is a provider's answer. It is valid for 15 minutes, in the session that asked for it.
type MailboxGrant struct {
	State string `json:"state"`
	Code  string `json:"code" format:"password"`
}
