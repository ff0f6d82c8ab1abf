package email

import (
	"cmp"
	"context"
	"slices"
	"strings"
	"time"
	"unicode"

	"github.com/tradepost-crm/tradepost/app"
	"github.com/tradepost-crm/tradepost/app/channel"
	"github.com/tradepost-crm/tradepost/app/mailboxes"
	"github.com/tradepost-crm/tradepost/app/queue"
	"github.com/tradepost-crm/tradepost/client/api"
	"github.com/tradepost-crm/tradepost/crm"
	"github.com/tradepost-crm/tradepost/crm/catalog"
	"github.com/tradepost-crm/tradepost/crm/field"
	"github.com/tradepost-crm/tradepost/internal/mail"
	"github.com/tradepost-crm/tradepost/store"
)

// CodeConnection means that the servers of a mailbox could not be used with the given settings.
const CodeConnection crm.Code = "mailbox_connection_failed"

const (
	maxFolders  = 10
	testTimeout = 20 * time.Second
)

// ByAddress is the input of a use case about one mailbox.
type ByAddress struct {
	Address string `path:"address" doc:"Address of the mailbox"`
}

// UpdateInput is the input of UpdateMailbox.
type UpdateInput struct {
	ByAddress
	Body api.MailboxInput
}

// ListMailboxes returns the mailboxes that the caller can send from or manage, sorted by address. An administrator
// at a master manages all mailboxes, and other users their own.
func ListMailboxes(ctx context.Context, c *app.Call, _ app.None) (out api.Items[api.Mailbox], err error) {
	restricted, err := managesOnlyOwn(ctx, c)
	if err != nil {
		return out, err
	}
	err = queue.Read(ctx, c, func(rd *store.Reader) error {
		user, err := channel.FindByEmail(rd, catalog.User, c.Actor)
		if err != nil {
			return err
		}
		for r, err := range rd.Scan(rd.Schema().EntityByID(crm.EntityMailbox)) {
			if err != nil {
				return err
			}
			box, err := loadMailbox(rd, r)
			if err != nil {
				return err
			}
			item := api.Mailbox{
				MailboxSettings: box.MailboxSettings,
				CanSend:         box.AllowsSender(c.Actor, rd.Row(user).Value(field.Roles).Set()),
				CanManage:       !restricted || box.IsOwner(c.Actor),
			}
			item.Problem, _ = box.Problem()
			if item.CanManage && box.State != nil {
				item.Connection, item.Status = new(box.Connection()), box.status()
				if item.Status.ToReview, err = countWaiting(rd, box.Address); err != nil {
					return err
				}
				if box.CheckBranch(rd) != nil { // its owner must not send their password to a thief's servers
					item.Connection.IMAP, item.Connection.SMTP = "", ""
				}
			}
			if item.CanSend || item.CanManage {
				out.Items = append(out.Items, item)
			}
		}
		return nil
	})
	slices.SortFunc(out.Items, func(a, b api.Mailbox) int { return strings.Compare(a.Address, b.Address) })
	return out, err
}

// get returns the mailbox if the caller manages it.
func (in ByAddress) get(ctx context.Context, c *app.Call) (api.Mailbox, error) {
	list, err := ListMailboxes(ctx, c, app.None{})
	i := slices.IndexFunc(list.Items, func(m api.Mailbox) bool { return m.CanManage && strings.EqualFold(m.Address, in.Address) })
	if i < 0 || err != nil {
		return api.Mailbox{}, cmp.Or(err, in.notFound())
	}
	return list.Items[i], nil
}

func (in ByAddress) notFound() error {
	return &crm.Error{
		Code:    crm.CodeNotFound,
		Item:    app.Truncate(in.Address),
		Message: "you manage no mailbox with this address; run `tradepost channel mailbox list`",
	}
}

// edit commits the ops, if any, that build adds for a mailbox that the caller manages.
func (in ByAddress) edit(ctx context.Context, c *app.Call, intent string, build func(*store.Reader, *crm.Request, *mailbox) error) error {
	if _, err := in.get(ctx, c); err != nil {
		return err
	}
	return queue.EditCurrent(ctx, onBehalfOf(c, in.Address), intent, func(rd *store.Reader, req *crm.Request) error {
		box, err := findMailbox(rd, in.Address)
		if box == nil || err != nil {
			return cmp.Or(err, in.notFound())
		}
		return build(rd, req, box)
	})
}

// onBehalfOf returns a call that may change the secret records of a mailbox, and that names the user in the audit log.
func onBehalfOf(c *app.Call, address string) *app.Call {
	system := mailboxes.SystemCall(c.App)
	system.EditLabel = address + " by " + c.Actor
	return system
}

// restart adds a change of the state to req that also makes the sync load the mailbox again.
func (box *mailbox) restart(rd *store.Reader, req *crm.Request, v queue.Values) {
	v[crm.MailboxEdits] = crm.IntegerValue(box.State.Value(crm.MailboxEdits).Int() + 1)
	queue.Update(rd, req, box.State, v)
}

// ResyncMailbox makes the sync read a mailbox again from its start.
func ResyncMailbox(ctx context.Context, c *app.Call, in ByAddress) (api.Mailbox, error) {
	err := in.edit(ctx, c, "mailbox.update", func(rd *store.Reader, req *crm.Request, box *mailbox) error {
		if box.Kind == api.MailboxPersonal && !box.IsOwner(c.Actor) { // it can share earlier email
			return &crm.Error{Code: crm.CodeForbidden, Item: "address", Message: "only its owner can sync a personal mailbox again"}
		}
		box.restart(rd, req, queue.Values{crm.MailboxProgress: box.rewound()})
		req.Guards = nil // a running sync changes the progress all the time
		return nil
	})
	if err != nil {
		return api.Mailbox{}, err
	}
	return in.get(ctx, c)
}

func removeMailbox(ctx context.Context, c *app.Call, in ByAddress) (app.None, error) {
	if err := checkNotCompanyServer(ctx, c, in.Address); err != nil {
		return app.None{}, err
	}
	return app.None{}, in.edit(ctx, c, "mailbox.delete", func(rd *store.Reader, req *crm.Request, box *mailbox) error {
		box.restart(rd, req, queue.Values{crm.MailboxSecret: {}}) // a tombstone keeps its values
		queue.Delete(rd, req, box.State)
		queue.Delete(rd, req, box.Record)
		return nil
	})
}

// checkInput fills in the defaults, validates the input, and returns the values of the mailbox's shared record. A caller
// who is not an administrator may use only ownAddress, because the company's server sends under a mailbox's address.
func checkInput(ctx context.Context, c *app.Call, in *api.MailboxInput, ownAddress string) (v queue.Values, err error) {
	in.Address, in.Kind = strings.ToLower(in.Address), cmp.Or(in.Kind, api.MailboxPersonal)
	if in.Connection.User = cmp.Or(in.Connection.User, in.Address); in.Kind == api.MailboxPersonal {
		in.Owner, in.Visibility = cmp.Or(in.Owner, c.Actor), cmp.Or(in.Visibility, api.VisibilityPrivate)
	} else {
		in.Owner, in.Visibility = "", cmp.Or(in.Visibility, api.VisibilityFull)
	}
	if restricted, err := managesOnlyOwn(ctx, c); err != nil {
		return nil, err
	} else if restricted && !(strings.EqualFold(in.Owner, c.Actor) && strings.EqualFold(in.Address, ownAddress)) {
		return nil, &crm.Error{
			Code:    crm.CodeForbidden,
			Item:    "address",
			Message: "you can connect only a personal mailbox with your own address; ask an administrator to connect another",
		}
	}
	if err := cmp.Or(checkSettings(in.MailboxSettings), checkConnection(in.Connection)); err != nil {
		return nil, err
	}
	stored := in.MailboxSettings
	stored.Owner, stored.Queue, stored.Acknowledge = "", "", "" // these have their own fields, because names can change
	v = queue.Values{crm.MailboxSettings: jsonValue(stored), crm.MailboxOwner: {}, crm.MailboxQueue: {}, crm.MailboxTemplate: {}}
	return v, queue.Read(ctx, c, func(rd *store.Reader) error {
		if in.Owner == "" {
			return resolveReferences(rd, in.MailboxSettings, v)
		}
		user, err := channel.FindByEmail(rd, catalog.User, in.Owner)
		if user == nil {
			return cmp.Or(err, app.Invalid("owner",
				"%q is not a user; give the email address of the mailbox's owner, or choose the kind shared or support",
				app.Truncate(in.Owner)))
		}
		v[crm.MailboxOwner] = crm.TextValue(user.ID.String())
		return nil
	})
}

func checkSettings(s api.MailboxSettings) error {
	switch {
	case channel.EmailValue(s.Address).IsNull() || mail.Domain(s.Address) == "":
		return app.Invalid("address", "%q is not an email address", app.Truncate(s.Address))
	case len(s.Name) > 120 || strings.ContainsFunc(s.Name, unicode.IsControl):
		return app.Invalid("name", "use one line of at most 120 bytes")
	case !slices.Contains([]string{api.MailboxPersonal, api.MailboxShared, api.MailboxSupport}, s.Kind):
		return app.Invalid("kind", "use personal, shared or support")
	case !slices.Contains([]string{api.VisibilityPrivate, api.VisibilityFull, api.VisibilitySubject, api.VisibilityParticipants}, s.Visibility):
		return app.Invalid("visibility", "use private, full, subject or participants")
	case s.Kind != api.MailboxPersonal && s.Visibility == api.VisibilityPrivate:
		return app.Invalid("visibility", "only a personal mailbox can be private; use full, subject or participants")
	case s.Kind == api.MailboxSupport && s.Visibility != api.VisibilityFull:
		return app.Invalid("visibility", "a case needs the content of its email; use full")
	case s.Kind != api.MailboxSupport && s.Queue+s.Acknowledge != "":
		return app.Invalid("kind", "only a support mailbox has a queue and an acknowledgment; remove them or change the kind")
	case s.Kind == api.MailboxPersonal && (s.Account != "" || len(s.Roles) > 0):
		return app.Invalid("kind", "a personal mailbox has no roles and no account; remove them or change the kind")
	}
	return nil
}

// resolveReferences adds the queue and the template to v. It fails if the settings name something that does not exist.
func resolveReferences(rd *store.Reader, s api.MailboxSettings, v queue.Values) (err error) {
	for _, role := range s.Roles {
		if !slices.ContainsFunc(rd.Schema().Permissions, func(p *crm.Record) bool { return p.Value(crm.PermissionRole).Str() == role }) {
			return app.Invalid("roles", "there is no role %q; run `tradepost role list`", app.Truncate(role))
		}
	}
	queues := rd.Schema().EntityByID(catalog.Queue)
	if id, ok, err := rd.Lookup(queues, queues.Field(field.Name), crm.TextValue(s.Queue)); ok {
		v[crm.MailboxQueue] = crm.TextValue(id.String())
	} else if s.Queue != "" {
		return cmp.Or(err, app.Invalid("queue", "there is no queue %q; create it first", app.Truncate(s.Queue)))
	}
	if link, err := accountLink(rd, s); s.Account != "" && link.IsNull() {
		return cmp.Or(err, app.Invalid("account", "%q is not the ID of an account", app.Truncate(s.Account)))
	}
	template := rd.Schema().EntityByID(crm.EntityMailbox).FieldByID(crm.MailboxTemplate)
	v[crm.MailboxTemplate], err = app.ResolveLookup(rd, template, crm.TextValue(s.Acknowledge))
	return err
}

// accountLink is like queueLink, for the account of unknown senders.
func accountLink(rd *store.Reader, s api.MailboxSettings) (crm.Value, error) {
	id, err := crm.ParseRecordID(s.Account)
	if err != nil {
		return crm.Value{}, nil
	}
	account, err := app.Survivor(rd, rd.Schema().EntityByID(catalog.Account), id)
	if account == nil || account.Deleted {
		return crm.Value{}, err
	}
	return crm.LinkValue(account.ID), err
}

func checkConnection(c api.MailConnection) error {
	if err := mail.CheckServer(c.IMAP, c.Plain); err != nil {
		return app.Invalid("imap", "%s", strings.Replace(err.Error(), "mail.example.com:587", "imap.example.com:993", 1))
	}
	if err := mail.CheckServer(c.SMTP, c.Plain); c.SMTP != "" && err != nil {
		return app.Invalid("smtp", "%v", err)
	}
	switch _, err := time.Parse(time.DateOnly, c.Since); {
	case c.Since != "" && err != nil:
		return app.Invalid("since", "give a date as YYYY-MM-DD")
	case len(c.Folders) > maxFolders || len(strings.Join(c.Folders, "")) > 1000:
		return app.Invalid("folders", "give at most %d folders, with 1,000 bytes in all", maxFolders)
	case c.Provider != "" && c.Password != "":
		return app.Invalid("password", "give either a provider or a password")
	}
	return nil
}
