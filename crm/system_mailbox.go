package crm

// The entities of mailboxes.
const (
	EntityMailbox      EntityID = 87 // shared, so that branches can offer it as a sender
	EntityMailboxState EntityID = 88 // only masters have it
)

// Fields of a mailbox.
const (
	MailboxAddress  FieldID = 16 // in lowercase
	MailboxSettings FieldID = 17 // JSON
	MailboxOwner    FieldID = 18 // ID of the user, for a personal mailbox
	MailboxQueue    FieldID = 19 // ID of the queue for new cases
	MailboxTemplate FieldID = 20 // name of the template that acknowledges a new case
)

// Fields of a mailbox's state.
const (
	MailboxConnection   FieldID = 16 // JSON, without secrets
	MailboxSecret       FieldID = 17 // the password or the OAuth client secret
	MailboxRefreshToken FieldID = 18
	MailboxProgress     FieldID = 19 // JSON: the cursor of each folder, and the last error
	MailboxEdits        FieldID = 20 // number of changes by users; each restarts the sync
)

func mailboxEntities() []*Entity {
	mailbox := privateEntity(EntityMailbox, "mailbox", "Mailbox", nil, newField(MailboxAddress, "address", "Address", Text).with(unique),
		newField(MailboxSettings, "settings", "Settings", Text), newField(MailboxOwner, "user", "User", Text), newField(MailboxQueue, "queue", "Queue", Text),
		newField(MailboxTemplate, "template", "Template", Text).with(indexed).with(func(f *Field) { f.Lookup = LookupTemplate }))
	mailbox.Home, mailbox.Plural = HomeShared, "Mailboxes"
	return []*Entity{mailbox, privateEntity(EntityMailboxState, "mailbox_state", "Mailbox state", nil,
		newField(MailboxConnection, "connection", "Connection", Text), newField(MailboxSecret, "secret", "Secret", Encrypted).with(maxBytes(4096)),
		newField(MailboxRefreshToken, "refresh_token", "Refresh token", Encrypted).with(maxBytes(4096)),
		newField(MailboxProgress, "progress", "Progress", Text),
		newField(MailboxEdits, "edits", "Edits", Integer))}
}
