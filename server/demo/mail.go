package demo

import (
	"context"
	"errors"
	"fmt"

	"github.com/tradepost-crm/tradepost/client"
	"github.com/tradepost-crm/tradepost/client/api"
	"github.com/tradepost-crm/tradepost/crm"
	"github.com/tradepost-crm/tradepost/internal/fieldcrypt"
	"github.com/tradepost-crm/tradepost/server/demo/sample"
)

// The addresses of the sample company's mailboxes.
const (
	salesAddress   = "sales@tradepost.example"
	supportAddress = "support@tradepost.example"
)

// setMailServer sends from the sales mailbox, so that replies and bounces return to a timeline.
func (c *Cluster) setMailServer(ctx context.Context, cl *client.Client) error {
	server := api.MailServer{Server: c.mail.SMTPAddr, From: salesAddress, FaxGateway: "{number}@fax.example", Branches: true}
	_, err := cl.Company().SetMailServer(ctx, api.MailServerInput{MailServer: server})
	return err
}

// withMailboxes calls fn with a client of the leader, if the cluster is to have the sample mailboxes.
func (c *Cluster) withMailboxes(ctx context.Context, fn func(context.Context, *client.Client) error) error {
	if c.mail == nil || c.opts.Accounts == 0 {
		return nil
	}
	return c.withLeaderClient(ctx, fn)
}

func (c *Cluster) withLeaderClient(ctx context.Context, fn func(context.Context, *client.Client) error) error {
	leader, err := c.Leader(ctx)
	if err != nil {
		return err
	}
	w := c.NewWorkstation(leader)
	defer w.Close()
	cl, err := w.Client(leader)
	if err != nil {
		return err
	}
	return fn(ctx, cl)
}

// connectMailboxes fills the sample mailboxes and connects them. They sync while the branches start.
func (c *Cluster) connectMailboxes(ctx context.Context, cl *client.Client) error {
	if err := c.writeConversations(ctx, cl); err != nil {
		return err
	}
	sales := api.MailboxInput{Connection: c.mail.Connection(), MailboxSettings: api.MailboxSettings{Address: salesAddress, Kind: api.MailboxShared}}
	sales.Connection.Folders = []string{"INBOX"} // its sent email is already on the timelines
	// A new cluster needs a moment to create the keys that encrypt the password.
	var salesErr error
	keysErr := c.await(ctx, "the encryption keys", func() error {
		if _, salesErr = cl.Mailboxes().Create(ctx, sales); crm.CodeOf(salesErr) == fieldcrypt.CodeNoKeys {
			return salesErr
		}
		return nil
	})
	_, err := cl.Mailboxes().Create(ctx, api.MailboxInput{Connection: c.mail.Connection(),
		MailboxSettings: api.MailboxSettings{Address: supportAddress, Name: supportName, Kind: api.MailboxSupport, Queue: sample.ServiceQueue}})
	return errors.Join(keysErr, salesErr, err)
}

func (c *Cluster) awaitMailboxes(ctx context.Context, cl *client.Client) error {
	return c.await(ctx, "the mailboxes to sync", func() error {
		boxes, err := cl.Mailboxes().List(ctx)
		for _, box := range boxes {
			if box.Status.State != "synced" {
				return fmt.Errorf("%s: %s %s", box.Address, box.Status.State, box.Status.Error)
			}
		}
		return err
	})
}
