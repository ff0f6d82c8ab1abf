package email

import (
	"cmp"
	"context"
	"regexp"
	"slices"
	"strings"
	"time"

	"github.com/tradepost-crm/tradepost/app/channel"
	"github.com/tradepost-crm/tradepost/app/company"
	"github.com/tradepost-crm/tradepost/app/mailboxes"
	"github.com/tradepost-crm/tradepost/app/outgoing"
	"github.com/tradepost-crm/tradepost/app/queue"
	"github.com/tradepost-crm/tradepost/crm"
	"github.com/tradepost-crm/tradepost/internal/mail/mailfetch"
	"github.com/tradepost-crm/tradepost/internal/mail/mailparse"
	"github.com/tradepost-crm/tradepost/store"
)

const (
	purgeAge       = 7 * 24 * time.Hour // longer than any sign-in link is valid
	maxPurgedBytes = 128 << 10          // far more than an email with such a link
)

// A purger deletes the copies of emails with sign-in links that a provider files in the company's sending account. It has
// cursors of its own, because the sync may leave out the folder of sent email.
type purger struct {
	*syncer
	server *mailfetch.Session
}

// A purgeCursor is the last message of a folder that a purger has checked.
type purgeCursor struct {
	UIDValidity uint32 `json:"validity"`
	UID         uint32 `json:"uid"`
}

// run raises an alert instead of failing, so that the mailbox still receives email. The next run tries again.
func (p purger) run(ctx context.Context) {
	err := p.purge(ctx)
	if err != nil && p.purgeFailed && ctx.Err() == nil { // a single failure may be a closed connection
		reason := "emails with sign-in links may remain in the Sent folder: " + channel.Describe(err)
		channel.Refuse(p.call, "email", p.box.Address, &crm.Error{Code: CodeConnection, Message: reason})
	}
	p.purgeFailed = err != nil
}

func (p purger) purge(ctx context.Context) error {
	settings, err := company.ReadMail(ctx, p.call.App)
	_, user := settings.Account()
	isNamed := settings.Mailbox() != nil && settings.Mailbox().Address == p.box.Address
	if err != nil || !isNamed && !p.isAccount(user) && !p.isAccount(settings.From().Address) {
		return err
	}
	folders, err := p.server.RemovalFolders()
	for ; len(folders) > 0 && err == nil; folders = folders[1:] {
		err = p.purgeFirst(ctx, folders)
	}
	return err
}

var addressTag = regexp.MustCompile(`\+[^@]*`)

// isAccount reports whether an address or a user name is that of the mailbox.
func (p purger) isAccount(name string) bool {
	matches := func(own string) bool {
		return strings.EqualFold(addressTag.ReplaceAllString(name, ""), addressTag.ReplaceAllString(own, ""))
	}
	return name != "" && (matches(p.box.Address) || matches(mailboxes.IMAPUser(p.box.Address, p.box.Connection())))
}

// purgeFirst checks the new messages of the first folder. See [mailfetch.Session.Remove] for the others.
func (p purger) purgeFirst(ctx context.Context, folders []mailfetch.Folder) error {
	status, err := p.server.Open(folders[0])
	if err != nil || status.Messages == 0 {
		return err
	}
	state := p.box.progress()
	at := &state.PurgedTrash
	if folders[0].Sent {
		at = &state.PurgedSent
	}
	if at.UIDValidity != status.UIDValidity || status.UIDNext != 0 && status.UIDNext <= at.UID {
		*at = purgeCursor{UIDValidity: status.UIDValidity}
	}
	list, err := p.server.List(at.UID, p.call.App.Now().Add(-purgeAge))
	entries := slices.DeleteFunc(list.Entries, func(e mailfetch.Entry) bool { return e.Size > maxPurgedBytes })
	for len(entries) > 0 && err == nil {
		n := fetchLength(entries)
		err = p.purgeEntries(ctx, folders, at.UIDValidity, entries[:n])
		entries = entries[n:]
	}
	if err != nil {
		return err
	}
	at.UID = list.Last
	return p.save(ctx, state, crm.Request{})
}

func (p purger) purgeEntries(ctx context.Context, folders []mailfetch.Folder, validity uint32, entries []mailfetch.Entry) error {
	contents, err := p.server.Fetch(entries, 2*fetchBytes)
	for i, content := range contents {
		found, err := p.isLinkEmail(ctx, mailparse.Parse(content.Raw))
		if found && err == nil {
			err = p.server.Remove(folders, validity, entries[i].UID)
		}
		if err != nil {
			return err
		}
	}
	return err
}

// isLinkEmail reports whether m has a secret link, and its ID proves that it is our notice to its recipient. An email to
// the mailbox itself does not count, because Gmail's copy in Sent is then also the one in the inbox.
func (p purger) isLinkEmail(ctx context.Context, m *mailparse.Message) (found bool, err error) {
	if len(m.To) != 1 || p.isAccount(m.To[0].Address) || outgoing.RedactLinks(m.Text) == m.Text {
		return false, nil
	}
	err = queue.Read(ctx, p.call, func(rd *store.Reader) error {
		sent, err := outgoing.Recognize(rd, p.call.App.Env(), cmp.Or(m.TradepostID, m.ID))
		found = sent.Notice && sent.WentTo(m.To[0].Address)
		return err
	})
	return found, err
}
