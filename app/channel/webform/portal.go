package webform

import (
	"context"

	"github.com/tradepost-crm/tradepost/app"
	"github.com/tradepost-crm/tradepost/app/mailboxes"
	"github.com/tradepost-crm/tradepost/app/queue"
	"github.com/tradepost-crm/tradepost/client/api"
	"github.com/tradepost-crm/tradepost/crm"
	"github.com/tradepost-crm/tradepost/crm/catalog"
	"github.com/tradepost-crm/tradepost/crm/field"
	"github.com/tradepost-crm/tradepost/store"
)

// HelpLinks returns what the portal offers to visitors who cannot sign in: the active case forms that are meant for
// it, or else the support mailboxes.
func HelpLinks(ctx context.Context, a *app.App) (links []api.HelpLink, err error) {
	err = queue.Read(ctx, formCall(a, ""), func(rd *store.Reader) error {
		if links, err = formLinks(rd); links == nil && err == nil {
			links, err = mailboxLinks(rd)
		}
		return err
	})
	return links, err
}

func mailboxLinks(rd *store.Reader) (links []api.HelpLink, _ error) {
	for r, err := range rd.Scan(rd.Schema().EntityByID(crm.EntityMailbox)) {
		if err != nil {
			return nil, err
		}
		box, err := mailboxes.Load(rd, r)
		if err != nil {
			return nil, err
		}
		if box.Kind == api.MailboxSupport && !box.Paused {
			links = append(links, api.HelpLink{Title: box.Address, URL: "mailto:" + box.Address})
		}
	}
	return links, nil
}

func formLinks(rd *store.Reader) (links []api.HelpLink, _ error) {
	e := rd.Schema().EntityByID(catalog.WebForm)
	if e == nil {
		return nil, nil
	}
	for r, err := range rd.Scan(e) {
		if err != nil {
			return nil, err
		}
		if f := e.Row(r); f.Text(field.Creates) == "case" && f.Value(field.Active).Bool() && f.Value(field.Portal).Bool() {
			links = append(links, api.HelpLink{Title: f.Text(field.Title), URL: "/forms/" + f.Text(field.Name)})
		}
	}
	return links, nil
}
