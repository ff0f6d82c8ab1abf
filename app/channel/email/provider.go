package email

import (
	"cmp"
	"context"
	"regexp"
	"slices"

	"github.com/tradepost-crm/tradepost/app"
	"github.com/tradepost-crm/tradepost/app/mailboxes"
	"github.com/tradepost-crm/tradepost/app/queue"
	"github.com/tradepost-crm/tradepost/client/api"
	"github.com/tradepost-crm/tradepost/crm"
	"github.com/tradepost-crm/tradepost/fleet/discovery"
	"github.com/tradepost-crm/tradepost/internal/mail"
	"github.com/tradepost-crm/tradepost/store"
)

var providerNames = []string{mailboxes.Google, mailboxes.Microsoft}

// ByProvider is the input of a use case about one provider.
type ByProvider struct {
	Name string `path:"name" doc:"google or microsoft"`
}

// ProviderInput is the input of SetProvider.
type ProviderInput struct {
	ByProvider
	Body api.MailProviderInput
}

// listProviders reveals only what each user's browser sends to the providers.
func listProviders(ctx context.Context, c *app.Call, _ app.None) (out api.Items[api.MailProvider], err error) {
	err = queue.Read(ctx, c, func(rd *store.Reader) error {
		for _, name := range providerNames {
			if p, err := findProvider(rd, name); err != nil {
				return err
			} else if p != nil {
				out.Items = append(out.Items, p.MailProvider)
			}
		}
		return nil
	})
	return out, err
}

// findProvider returns a registration, or nil. Its redirect URI must match the provider's copy, so it changes only
// when no master has that URL any longer, as after a restore or a move.
func findProvider(rd *store.Reader, name string) (*mailboxes.Provider, error) {
	p, err := mailboxes.FindProvider(rd, name)
	if p == nil || err != nil {
		return nil, err
	}
	fleet, err := discovery.Read(rd)
	hasURI := func(n discovery.Node) bool { return n.Master && n.URL+api.MailRedirectPath == p.RedirectURI }
	if url := fleet.HeadOfficeURL(""); url != "" && !slices.ContainsFunc(fleet.Nodes, hasURI) {
		p.RedirectURI = url + api.MailRedirectPath
	}
	return p, err
}

// redirectURI returns that of the existing registration, or else one at head office.
func (in ByProvider) redirectURI(ctx context.Context, c *app.Call) (string, error) {
	if p, err := readProvider(ctx, c, in.Name); err == nil {
		return p.RedirectURI, nil
	} else if crm.CodeOf(err) != crm.CodeInvalid {
		return "", err
	}
	urls, err := app.ReadURLs(ctx, c.App)
	if err == nil && urls.HeadOffice() == "" {
		err = app.Invalid("url", "this node does not know its address for links; start it with --url")
	}
	return urls.HeadOffice() + api.MailRedirectPath, err
}

func readProvider(ctx context.Context, c *app.Call, name string) (p *mailboxes.Provider, err error) {
	err = queue.Read(ctx, c, func(rd *store.Reader) error {
		p, err = findProvider(rd, name)
		return err
	})
	if p == nil && err == nil {
		err = app.Invalid("provider", "this provider is not registered; an administrator can set it up on the Mailboxes page")
	}
	return p, err
}

// SetProvider saves the company's OAuth client. The mailboxes that were waiting for it try again at once.
func SetProvider(ctx context.Context, c *app.Call, in ProviderInput) (out api.MailProvider, err error) {
	if err := checkProvider(in.Name, in.Body); err != nil {
		return out, err
	}
	out = api.MailProvider{Name: in.Name, MailProviderSettings: in.Body.MailProviderSettings}
	if out.RedirectURI, err = in.redirectURI(ctx, c); err != nil {
		return out, err
	}
	v := queue.Values{crm.MailProviderSettings: jsonValue(out), crm.MailProviderSecret: crm.TextValue(in.Body.ClientSecret)}
	if err := in.save(ctx, c, v); err != nil {
		return out, err
	}
	boxes, err := in.connected(ctx, c)
	for _, box := range boxes {
		if box.Problem == api.MailboxRegistration {
			err = cmp.Or(err, ByAddress{box.Address}.edit(ctx, c, "mailbox.update", retryConnection))
		}
	}
	return out, err
}

func retryConnection(rd *store.Reader, req *crm.Request, box *mailbox) error {
	queue.Update(rd, req, box.Record, queue.Values{crm.MailboxReceiveProblem: {}, crm.MailboxSendProblem: {}})
	box.restart(rd, req, queue.Values{})
	return nil
}

// RemoveProvider removes a registration and its secret. The error has crm.CodeInvalid while a mailbox uses it.
func RemoveProvider(ctx context.Context, c *app.Call, in ByProvider) (out app.None, err error) {
	if _, err := readProvider(ctx, c, in.Name); err != nil {
		return out, err
	}
	if boxes, err := in.connected(ctx, c); err != nil {
		return out, err
	} else if len(boxes) > 0 {
		return out, app.Invalid("provider", "%s signs in with this provider; remove its mailboxes first", boxes[0].Address)
	}
	return out, in.save(ctx, c, queue.Values{crm.MailProviderSettings: {}, crm.MailProviderSecret: {}})
}

func (in ByProvider) connected(ctx context.Context, c *app.Call) ([]api.Mailbox, error) {
	list, err := ListMailboxes(ctx, c, app.None{})
	return slices.DeleteFunc(list.Items, func(m api.Mailbox) bool { return m.Connection == nil || m.Connection.Provider != in.Name }), err
}

func (in ByProvider) save(ctx context.Context, c *app.Call, v queue.Values) error {
	id := mailboxes.ProviderID(in.Name)
	v[crm.MailProviderName] = crm.TextValue(in.Name)
	return queue.EditCurrent(ctx, c, "mail_provider.update", func(rd *store.Reader, req *crm.Request) error {
		r, err := rd.Record(crm.EntityMailProvider, id)
		if r == nil {
			req.Ops = append(req.Ops, v.Op(crm.OpCreate, crm.EntityMailProvider, id))
		} else {
			queue.Update(rd, req, r, v)
		}
		return err
	})
}

var tenantPattern = regexp.MustCompile(`^\w[\w.-]{0,252}$`)

func checkProvider(name string, in api.MailProviderInput) error {
	switch e := in.Endpoints; {
	case !slices.Contains(providerNames, name):
		return app.Invalid("name", "use google or microsoft")
	case in.ClientID == "" || in.ClientSecret == "" || !mail.IsToken(in.ClientID):
		return app.Invalid("client_id", "enter the client ID and the client secret")
	case name == mailboxes.Microsoft && !tenantPattern.MatchString(in.Tenant):
		return app.Invalid("tenant", "enter the directory (tenant) ID of the registration")
	case e == nil:
	case !mail.IsTokenURL(e.AuthURL) || !mail.IsTokenURL(e.TokenURL) || cmp.Or(mail.CheckServer(e.IMAP, false), mail.CheckServer(e.SMTP, false)) != nil:
		return app.Invalid("endpoints", "give two https URLs, and two servers as host:port")
	}
	return nil
}
