package crm

// The entities of the company's SMTP server. Each has at most one record.
const (
	EntityMailServer  EntityID = 93 // shared; it has a copy of the secrets only if branches may use the server
	EntityMailSecrets EntityID = 94 // only masters have it
)

// Fields of the mail server. Both entities have the secrets.
const (
	MailServerSettings FieldID = 16 // JSON; empty after a removal
	MailSecretsServer  FieldID = 16 // the title of the secrets
	MailServerPassword FieldID = 18
	MailServerDKIMKey  FieldID = 20
)

func mailServerEntities() []*Entity {
	fields := func(more ...*Field) []*Field {
		return append(more,
			newField(MailServerPassword, "password", "Password", Encrypted).with(maxBytes(4096)),
			newField(MailServerDKIMKey, "dkim_key", "DKIM key", Encrypted).with(maxBytes(4096)))
	}
	settings := newField(MailServerSettings, "settings", "Settings", Text)
	server := privateEntity(EntityMailServer, "mail_server", "Mail server", nil, fields(settings)...)
	server.Home = HomeShared
	secrets := fields(newField(MailSecretsServer, "server", "Server", Text))
	return []*Entity{server, privateEntity(EntityMailSecrets, "mail_secret", "Mail secret", nil, secrets...)}
}
