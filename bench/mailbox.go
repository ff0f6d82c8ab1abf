package main

import (
	"cmp"
	"context"
	"crypto/rand"
	"errors"
	"fmt"
	"strings"
	"time"

	"github.com/tradepost-crm/tradepost/client"
	"github.com/tradepost-crm/tradepost/client/api"
	"github.com/tradepost-crm/tradepost/internal/mail"
	"github.com/tradepost-crm/tradepost/internal/mail/mailhtml"
	"github.com/tradepost-crm/tradepost/server/demo/mailserver"
)

const opMailboxSync = "first sync of a mailbox from a local IMAP server at a single master: text and HTML, half are replies, one in ten has a 50 KB file"

var mailboxSync = section{name: "mailbox", title: "Receiving email", operations: []string{opMailboxSync}, measure: (*bench).measureMailboxSync}

const (
	mailboxAddress = "sales@tradepost.example"
	mailboxSenders = 50
)

func (b *bench) measureMailboxSync(ctx context.Context) (err error) {
	server, err := mailserver.Start()
	if err != nil {
		return err
	}
	defer server.Close()
	c := &cluster{dir: b.dir, serveHTTP: true}
	defer func() { err = errors.Join(err, c.close()) }()
	if err := c.startLoadedMaster(ctx, nil, smallData()); err != nil {
		return err
	}
	cl, err := c.members[0].client()
	if err != nil {
		return err
	}
	count := min(b.backlog/5, 5000)
	if err := fillMailbox(ctx, cl, server, count); err != nil {
		return err
	}
	took, err := timeMailboxSync(ctx, cl, server)
	if err != nil {
		return err
	}
	stored := 0
	for _, err := range cl.Records().List(ctx, "activity", client.Query{Filter: "mailbox != null && contact != null", Limit: 1000}) {
		if stored++; err != nil {
			return err
		}
	}
	if stored != count {
		return fmt.Errorf("%d of %d messages are on a contact's timeline", stored, count)
	}
	rate := float64(count) / took.Seconds()
	ours := fmt.Sprintf("%s messages in %s: %s/s", formatThousands(float64(count)), formatDuration(took), formatThousands(rate))
	b.add(atLeast(row{operation: opMailboxSync, ours: ours}, rate, 200, 400, inUnit("messages/s")))
	return nil
}

// fillMailbox creates contacts, and delivers count messages from them in turn.
func fillMailbox(ctx context.Context, cl *client.Client, server *mailserver.Server, count int) error {
	var latestID [mailboxSenders]string
	for i := range count {
		sender, round := i%mailboxSenders, i/mailboxSenders
		var text strings.Builder
		for line := range 25 {
			fmt.Fprintf(&text, "Please confirm the price and the delivery date for %d units of article %d.\n", line+1, i*line)
		}
		d := mailserver.Draft{From: fmt.Sprintf("buyer%d@example.com", sender), To: mailboxAddress, Subject: fmt.Sprint("Order ", i),
			Text: text.String(), HTML: mailhtml.FromText(text.String())}
		if round == 0 {
			if _, err := cl.Records().Create(ctx, "contact", api.Fields{"last_name": fmt.Sprint("Buyer ", sender), "email": d.From}, 0); err != nil {
				return err
			}
		} else if round%2 == 1 {
			d.References = []string{latestID[sender]}
		}
		if i%10 == 0 {
			d.Attachments = []mail.Attachment{{Name: "order.pdf", Type: "application/pdf", Data: make([]byte, 50_000)}}
			rand.Read(d.Attachments[0].Data)
		}
		m, err := server.Send(d)
		if err != nil {
			return err
		}
		latestID[sender] = m.Parse().ID
	}
	return nil
}

// timeMailboxSync connects the mailbox, and returns the time until it is synced.
func timeMailboxSync(ctx context.Context, cl *client.Client, server *mailserver.Server) (time.Duration, error) {
	var start time.Time
	in := api.MailboxInput{MailboxSettings: api.MailboxSettings{Address: mailboxAddress, Kind: api.MailboxShared}, Connection: server.Connection()}
	err := poll(ctx, func() error { // a new cluster has no key for the password yet
		start = time.Now()
		_, err := cl.Mailboxes().Create(ctx, in)
		return err
	})
	if err != nil {
		return 0, err
	}
	err = poll(ctx, func() error {
		time.Sleep(20 * time.Millisecond) // so that polling does not compete with the sync
		boxes, err := cl.Mailboxes().List(ctx)
		if err == nil && boxes[0].Status.State != "synced" {
			return errors.New(cmp.Or(boxes[0].Status.Error, "the mailbox is still syncing"))
		}
		return err
	})
	return time.Since(start), err
}
