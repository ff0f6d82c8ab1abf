package crm

// The entities of mailboxes.
const (
	EntityMailbox      EntityID = 87  // shared, so that branches can offer it as a sender
	EntityMailboxState EntityID = 88  // only masters have it
	EntityMailProvider EntityID = 175 // the company's OAuth client at Google or Microsoft; only masters have it
)

// Fields of a mailbox.
const (
	MailboxAddress  FieldID = 16 // in lowercase
	MailboxSettings FieldID = 17 // JSON
	MailboxOwner    FieldID = 18 // ID of the user, for a personal mailbox
	MailboxQueue    FieldID = 19 // ID of the queue for new cases
	MailboxTemplate FieldID = 20 // name of the template that acknowledges a new case

	// Why the mailbox needs its user's attention. Receiving and sending fail and recover separately.
	MailboxReceiveProblem FieldID = 175
	MailboxSendProblem    FieldID = 176
)

// Fields of a mailbox's state.
const (
	MailboxConnection FieldID = 16  // JSON, without secrets
	MailboxSecret     FieldID = 17  // the password, or the OAuth refresh token
	MailboxTokenURL   FieldID = 18  // issued the refresh token, which is sent nowhere else
	MailboxProgress   FieldID = 19  // JSON: the cursor of each folder, and the last error
	MailboxEdits      FieldID = 20  // number of changes by users; each restarts the sync
	MailboxBranch     FieldID = 175 // number of the branch node at which its servers were entered; otherwise empty
)

// Fields of a mail provider.
const (
	MailProviderName     FieldID = 16
	MailProviderSettings FieldID = 17 // JSON; empty after a removal
	MailProviderSecret   FieldID = 18
)

func mailboxEntities() []*Entity {
	mailbox := privateEntity(EntityMailbox, "mailbox", "Mailbox", nil, newField(MailboxAddress, "address", "Address", Text).with(unique),
		newField(MailboxSettings, "settings", "Settings", Text), newField(MailboxOwner, "user", "User", Text), newField(MailboxQueue, "queue", "Queue", Text),
		newField(MailboxTemplate, "template", "Template", Text).with(indexed).with(func(f *Field) { f.Lookup = LookupTemplate }),
		newField(MailboxReceiveProblem, "receive_problem", "Receive problem", Text),
		newField(MailboxSendProblem, "send_problem", "Send problem", Text))
	mailbox.Home, mailbox.Plural = HomeShared, "Mailboxes"
	provider := privateEntity(EntityMailProvider, "mail_provider", "Mail provider", nil,
		newField(MailProviderName, "name", "Name", Text), newField(MailProviderSettings, "settings", "Settings", Text),
		newField(MailProviderSecret, "secret", "Secret", Encrypted).with(maxBytes(4096)))
	return []*Entity{mailbox, provider, privateEntity(EntityMailboxState, "mailbox_state", "Mailbox state", nil,
		newField(MailboxConnection, "connection", "Connection", Text), newField(MailboxSecret, "secret", "Secret", Encrypted).with(maxBytes(4096)),
		newField(MailboxTokenURL, "token_url", "Token URL", Text),
		newField(MailboxProgress, "progress", "Progress", Text),
		newField(MailboxEdits, "edits", "Edits", Integer),
		newField(MailboxBranch, "node", "Node", Integer))}
}
