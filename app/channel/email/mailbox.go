package email

import (
	"cmp"
	"context"
	"encoding/json"
	"slices"
	"strings"
	"unicode"

	"github.com/tradepost-crm/tradepost/app"
	"github.com/tradepost-crm/tradepost/app/channel"
	"github.com/tradepost-crm/tradepost/app/company"
	"github.com/tradepost-crm/tradepost/app/queue"
	"github.com/tradepost-crm/tradepost/client/api"
	"github.com/tradepost-crm/tradepost/crm"
	"github.com/tradepost-crm/tradepost/crm/access"
	"github.com/tradepost-crm/tradepost/crm/catalog"
	"github.com/tradepost-crm/tradepost/crm/field"
	"github.com/tradepost-crm/tradepost/internal/mail"
	"github.com/tradepost-crm/tradepost/store"
)

const actor = access.MailActor

// systemCall returns a call that needs no permissions.
func systemCall(a *app.App) *app.Call {
	return &app.Call{App: a, Caller: app.Caller{Actor: actor, Channel: app.Mailbox}, Consistency: app.Local}
}

// A mailbox is a connected email account. Its records are secret, so it is loaded with [queue.Read].
type mailbox struct {
	api.MailboxSettings
	record *crm.Record
	user   *crm.Record // the owner of a personal mailbox; otherwise nil
	state  *crm.Record // nil at a branch
}

func stateID(mailbox crm.RecordID) crm.RecordID { return mailbox.Derive("state") }

func loadMailbox(rd *store.Reader, r *crm.Record) (box *mailbox, err error) {
	box = &mailbox{record: r}
	if err := json.Unmarshal([]byte(r.Value(crm.MailboxSettings).Str()), &box.MailboxSettings); err != nil {
		return nil, err
	}
	if id, parseErr := crm.ParseRecordID(r.Value(crm.MailboxOwner).Str()); parseErr == nil {
		if box.user, err = rd.Record(catalog.User, id); err != nil {
			return nil, err
		}
		if box.user != nil && !box.user.Deleted {
			box.Owner = rd.Row(box.user).Text(field.Email)
		}
	}
	q, err := box.caseQueue(rd)
	if err != nil {
		return nil, err
	}
	box.Queue, box.Acknowledge = rd.Row(q).Text(field.Name), r.Value(crm.MailboxTemplate).Str()
	box.state, err = rd.Record(crm.EntityMailboxState, stateID(r.ID))
	return box, err
}

// caseQueue returns the queue for new cases, or nil if the mailbox has none or it was deleted.
func (box *mailbox) caseQueue(rd *store.Reader) (*crm.Record, error) {
	id, parseErr := crm.ParseRecordID(box.record.Value(crm.MailboxQueue).Str())
	if parseErr != nil {
		return nil, nil
	}
	q, err := rd.Record(catalog.Queue, id)
	if q != nil && q.Merged() {
		q, err = crm.Survivor(rd.Record, catalog.Queue, id)
	}
	if q == nil || q.Deleted {
		return nil, err
	}
	return q, err
}

// findMailbox returns nil if no mailbox has the address.
func findMailbox(rd *store.Reader, address string) (*mailbox, error) {
	e := rd.Schema().EntityByID(crm.EntityMailbox)
	for r, err := range rd.Having(e, e.FieldByID(crm.MailboxAddress), crm.TextValue(strings.ToLower(address))) {
		if err != nil {
			return nil, err
		}
		return loadMailbox(rd, r)
	}
	return nil, nil
}

// senderMailbox returns the mailbox with an address, or an error if the actor may not send from it.
func senderMailbox(rd *store.Reader, address, actor string) (*mailbox, error) {
	user, err := channel.FindByEmail(rd, catalog.User, actor)
	if err != nil {
		return nil, err
	}
	box, err := findMailbox(rd, address)
	if err == nil && (box == nil || !box.allowsSender(actor, rd.Row(user).Value(field.Roles).Set())) {
		err = &crm.Error{
			Code: crm.CodeForbidden,
			Item: "from",
			Message: app.Truncate(address) + " is not a mailbox that you can send from; " +
				"choose another sender, or connect the mailbox",
		}
	}
	return box, err
}

// senderAddress returns the address of the mailbox that a message is sent from, or "" for none. If roles restrict the
// mailbox with the company's address, they also apply to a message that names no sender.
func senderAddress(rd *store.Reader, settings company.Mail, from string) (string, error) {
	if from != "" || settings.From().Address == "" {
		return from, nil
	}
	box, err := findMailbox(rd, settings.From().Address)
	if box == nil || len(box.Roles) == 0 {
		return "", err
	}
	return box.Address, err
}

func (box *mailbox) isOwner(actor string) bool {
	return actor != "" && strings.EqualFold(box.Owner, actor)
}

// allowsSender makes no exception for administrators, who may manage a personal mailbox but not write as its owner.
func (box *mailbox) allowsSender(actor string, roles []string) bool {
	if box.Kind == api.MailboxPersonal {
		return box.isOwner(actor)
	}
	return len(box.Roles) == 0 || !access.NeedsAuthorization(actor) || slices.ContainsFunc(roles, func(r string) bool { return slices.Contains(box.Roles, r) })
}

// connection returns the connection without its secrets.
func (box *mailbox) connection() (conn api.MailConnection) {
	_ = json.Unmarshal([]byte(box.state.Value(crm.MailboxConnection).Str()), &conn) // connectionValues encoded it
	return conn
}

func (box *mailbox) connectionWithSecrets(env app.Env) (conn api.MailConnection, err error) {
	conn = box.connection()
	for f, secret := range secretsOf(&conn) {
		if v := box.state.Value(f); !v.IsNull() {
			if *secret, err = env.Keys.Ring().Decrypt(box.state.Entity, f, v); err != nil {
				return conn, err
			}
		}
	}
	return conn, nil
}

// secretsOf returns the secrets of a connection by the field that stores each.
func secretsOf(conn *api.MailConnection) map[crm.FieldID]*string {
	if conn.OAuth == nil {
		return map[crm.FieldID]*string{crm.MailboxSecret: &conn.Password}
	}
	return map[crm.FieldID]*string{crm.MailboxSecret: &conn.OAuth.ClientSecret, crm.MailboxRefreshToken: &conn.OAuth.RefreshToken}
}

func connectionValues(conn api.MailConnection) queue.Values {
	v := queue.Values{crm.MailboxRefreshToken: {}}
	for f, secret := range secretsOf(&conn) {
		v[f] = crm.TextValue(*secret)
	}
	if conn.Password = ""; conn.OAuth != nil {
		conn.OAuth = &api.MailOAuth{TokenURL: conn.OAuth.TokenURL, ClientID: conn.OAuth.ClientID, Scopes: conn.OAuth.Scopes}
	}
	v[crm.MailboxConnection] = jsonValue(conn)
	return v
}

func jsonValue(v any) crm.Value { return crm.TextValue(string(queue.JSON(v))) }

// authorize returns the login for a connection. It updates the refresh token if the provider issues a new one.
func authorize(ctx context.Context, env app.Env, conn *api.MailConnection) (login mail.Login, rotated bool, err error) {
	if conn.OAuth == nil {
		return mail.Login{User: conn.User, Password: conn.Password}, false, nil
	}
	token, err := mail.Grant(*conn.OAuth).Token(ctx, env.EgressAllow)
	if err != nil {
		return login, false, &crm.Error{Code: mail.CodeUnavailable, Item: "oauth", Message: "cannot get an access token: " + describe(err)}
	}
	if rotated = token.RefreshToken != "" && token.RefreshToken != conn.OAuth.RefreshToken; rotated {
		conn.OAuth.RefreshToken = token.RefreshToken
	}
	return mail.Login{User: conn.User, AccessToken: token.AccessToken}, rotated, nil
}

// login returns a fresh login for the mailbox's servers.
func (box *mailbox) login(ctx context.Context, a *app.App) (mail.Login, error) {
	conn, err := box.connectionWithSecrets(a.Env())
	if err != nil {
		return mail.Login{}, err
	}
	login, rotated, err := authorize(ctx, a.Env(), &conn)
	if !rotated {
		return login, err
	}
	err = queue.Edit(ctx, systemCall(a), "mailbox.update", func(rd *store.Reader, req *crm.Request) error {
		box.update(rd, req, queue.Values{crm.MailboxRefreshToken: crm.TextValue(conn.OAuth.RefreshToken)})
		return nil
	})
	if crm.CodeOf(err) == crm.CodeGuard { // a user has changed the mailbox, and their token counts
		err = nil
	}
	return login, err
}

// update adds a change of the state to req. It fails with crm.CodeGuard if a user has changed the mailbox since it was
// loaded.
func (box *mailbox) update(rd *store.Reader, req *crm.Request, v queue.Values) {
	queue.Update(rd, req, box.state, v)
	if current, _ := rd.Record(box.state.Entity, box.state.ID); current != nil { // the guards detect conflicts
		req.Ops[len(req.Ops)-1].BaseVersion = rd.Version(current)
	}
	req.Guards = append(req.Guards, unchanged(box.state, crm.MailboxEdits))
}

func unchanged(r *crm.Record, f crm.FieldID) crm.Guard {
	return crm.Guard{Kind: crm.GuardEquals, Entity: r.Entity, Record: r.ID, Field: f, Value: r.Value(f)}
}

// smtpSender returns a Sender for a mailbox's own SMTP server. That server signs the email, because the company's DKIM
// key must not sign for a server that a user chose.
func smtpSender(env app.Env, conn api.MailConnection, login mail.Login) *mail.Sender {
	return &mail.Sender{Settings: mail.Settings{Server: conn.SMTP, Plain: conn.Plain}, Login: login, AllowedNetworks: env.EgressAllow}
}

// describe returns the text of an error, which may come from another server, in a form that a field can hold.
func describe(err error) string {
	return channel.Clip(strings.Join(strings.FieldsFunc(cmp.Or(app.ErrorOf(err).Message, err.Error()), unicode.IsControl), " "), 500)
}

// progress is how far a mailbox has been read.
type progress struct {
	Folders   map[string]cursor `json:"folders"`
	Remaining int               `json:"remaining"`
	Synced    bool              `json:"synced"`
	Error     string            `json:"error"`
}

// A cursor is the last message of a folder that is completely stored.
type cursor struct {
	UIDValidity uint32 `json:"validity"`
	UID         uint32 `json:"uid"`
	Stored      int    `json:"stored"`
	Skipped     int    `json:"skipped"`
	Refused     int    `json:"refused"`
}

func (box *mailbox) progress() progress {
	p := progress{Folders: map[string]cursor{}}
	_ = json.Unmarshal([]byte(box.state.Value(crm.MailboxProgress).Str()), &p) // empty before the first sync
	return p
}

func (box *mailbox) status() *api.MailboxStatus {
	p := box.progress()
	s := &api.MailboxStatus{State: "syncing", Remaining: p.Remaining, ChangedAt: box.state.Stamp.HLC.Time().UTC()}
	for _, c := range p.Folders {
		s.Stored, s.Skipped, s.Refused = s.Stored+c.Stored, s.Skipped+c.Skipped, s.Refused+c.Refused
	}
	switch {
	case box.Paused:
		s.State = "paused"
	case p.Error != "":
		s.State, s.Error = "failed", p.Error
	case p.Synced && p.Remaining == 0:
		s.State = "synced"
	}
	return s
}
