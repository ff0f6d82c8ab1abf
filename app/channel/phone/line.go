// Package phone logs the calls that a provider reports, tells agents who is calling, and starts calls. The state of a
// call is its activity, so nothing is lost in a restart. See docs/internals/design/0046-phone-and-web-forms.md.
package phone

import (
	"cmp"
	"context"
	"crypto/sha256"
	"encoding/base64"
	"encoding/json"
	"fmt"
	"io"
	"net/netip"
	"net/url"
	"slices"
	"strings"

	"github.com/tradepost-crm/tradepost/app"
	"github.com/tradepost-crm/tradepost/app/channel"
	"github.com/tradepost-crm/tradepost/app/queue"
	"github.com/tradepost-crm/tradepost/client/api"
	"github.com/tradepost-crm/tradepost/crm"
	"github.com/tradepost-crm/tradepost/crm/catalog"
	"github.com/tradepost-crm/tradepost/crm/field"
	"github.com/tradepost-crm/tradepost/crm/work"
	"github.com/tradepost-crm/tradepost/internal/fieldcrypt"
	"github.com/tradepost-crm/tradepost/store"
)

const (
	maxAgents = 50
)

// A line is a phone line with its active agents, and the successors of the others.
type line struct {
	api.PhoneSettings
	name, site string
	agents     []agent
	record     *crm.Record
}

type agent struct {
	id            crm.RecordID
	email, number string
}

func agentOf(rd *store.Reader, user *crm.Record) agent {
	return agent{user.ID, rd.Row(user).Text(field.Email), rd.Row(user).Value(field.Phone).E164()}
}

func lineOf(rd *store.Reader, r *crm.Record) (*line, error) {
	l := &line{name: r.Value(crm.PhoneLineName).Str(), site: r.Value(crm.PhoneLineSite).Str(), record: r}
	for _, text := range r.Value(crm.PhoneLineAgents).Set() {
		id, _ := crm.ParseRecordID(text) // SaveLine formatted it
		user, err := app.Survivor(rd, rd.Schema().EntityByID(catalog.User), id)
		if user != nil && err == nil {
			user, err = work.Recipient(rd, user.ID)
		}
		if err != nil {
			return nil, err
		}
		if user != nil && !slices.Contains(l.agents, agentOf(rd, user)) {
			l.agents = append(l.agents, agentOf(rd, user))
		}
	}
	return l, json.Unmarshal([]byte(r.Value(crm.PhoneLineSettings).Str()), &l.PhoneSettings)
}

// findLine needs an unscoped Reader. The error has crm.CodeNotFound if the node has no such line.
func findLine(rd *store.Reader, name string) (*line, error) {
	e := rd.Schema().EntityByID(crm.EntityPhoneLine)
	for r, err := range rd.Having(e, e.FieldByID(crm.PhoneLineName), crm.TextValue(name)) {
		if err != nil {
			return nil, err
		}
		return lineOf(rd, r)
	}
	return nil, &crm.Error{Code: crm.CodeNotFound, Item: "line", Message: "this node has no such phone line; run `tradepost channel phone list`"}
}

// readLines returns the node's lines, sorted by name.
func readLines(ctx context.Context, c *app.Call) (out []*line, err error) {
	err = queue.Read(ctx, c, func(rd *store.Reader) error {
		for r, err := range rd.Scan(rd.Schema().EntityByID(crm.EntityPhoneLine)) {
			if err != nil {
				return err
			}
			l, err := lineOf(rd, r)
			if err != nil {
				return err
			}
			out = append(out, l)
		}
		return nil
	})
	slices.SortFunc(out, func(a, b *line) int { return strings.Compare(a.name, b.name) })
	return out, err
}

func (l *line) secret(a *app.App) (string, error) {
	secret, err := a.Env().Keys.Ring().Decrypt(crm.EntityPhoneLine, crm.PhoneLineSecret, l.record.Value(crm.PhoneLineSecret))
	if crm.CodeOf(err) == fieldcrypt.CodeNoKeys {
		err = &crm.Error{
			Code: fieldcrypt.CodeNoKeys,
			Item: "line",
			Message: "this node has no encryption keys until it connects to a master, " +
				"so it cannot check signatures or start calls; " +
				"retry then, or send a generic line's events with its secret as a bearer token",
		}
	}
	return secret, err
}

func setSecret(v queue.Values, provider, secret string) {
	if v[crm.PhoneLineSecret] = crm.TextValue(secret); provider == "generic" {
		v[crm.PhoneLineSecretHash] = hashOf(secret)
	}
}

func hashOf(secret string) crm.Value {
	return crm.TextValue(fmt.Sprintf("%x", sha256.Sum256([]byte(secret))))
}

// agentsNamed returns the agents with an email address or phone number, or all of them for "".
func (l *line) agentsNamed(name string) []agent {
	return slices.DeleteFunc(slices.Clone(l.agents), func(a agent) bool {
		if name == "" || strings.EqualFold(a.email, name) {
			return false
		}
		return a.number == "" || strings.Contains(name, "@") || !crm.SplitPhone(a.number).SameNumber(crm.SplitPhone(name))
	})
}

// Lines returns the lines that this node holds, without their secrets.
func Lines(ctx context.Context, c *app.Call, _ app.None) (out api.Items[api.PhoneLine], err error) {
	lines, err := readLines(ctx, c)
	for _, l := range lines {
		item := api.PhoneLine{Name: l.name, Site: l.site, PhoneSettings: l.PhoneSettings, Agents: []string{}}
		for _, a := range l.agents {
			item.Agents = append(item.Agents, a.email)
		}
		out.Items = append(out.Items, item)
	}
	return out, err
}

// SaveLine creates a line or replaces its settings. The result has a secret only if SaveLine generated it.
func SaveLine(ctx context.Context, c *app.Call, in api.PhoneLine) (api.PhoneLine, error) {
	in.PublicURL, c.EditLabel = strings.TrimRight(in.PublicURL, "/"), in.Name
	out := in
	out.Secret = ""
	err := queue.Edit(ctx, c, "phone_line.save", func(rd *store.Reader, req *crm.Request) error {
		v, err := lineValues(rd, in)
		if err != nil {
			return err
		}
		switch old, err := findLine(rd, in.Name); {
		case crm.CodeOf(err) == crm.CodeNotFound:
		case err != nil:
			return err
		case old.site != in.Site || old.Provider != in.Provider:
			return app.Invalid("site", "the site and the provider of a line cannot be changed; remove the line and add it again")
		case in.Provider == "twilio" && old.DialURL != in.DialURL && in.Secret == "":
			return app.Invalid("secret", "the auth token is sent to the dial URL, so enter it again to change that URL")
		default:
			queue.Update(rd, req, old.record, v)
			return nil
		}
		if in.Secret == "" {
			if in.Provider == "twilio" {
				return app.Invalid("secret", "give the auth token of the Twilio account")
			}
			var key [32]byte
			_, err = io.ReadFull(c.App.Env().Rand, key[:])
			out.Secret = "whsec_" + base64.StdEncoding.EncodeToString(key[:])
			setSecret(v, in.Provider, out.Secret)
		}
		v[crm.PhoneLineName], v[crm.PhoneLineSite] = crm.TextValue(in.Name), crm.TextValue(in.Site)
		req.Ops = append(req.Ops, v.Op(crm.OpCreate, crm.EntityPhoneLine, c.App.NewID()))
		return err
	})
	return out, err
}

// lineValues validates a line and returns the values that can change.
func lineValues(rd *store.Reader, in api.PhoneLine) (queue.Values, error) {
	p := providers[in.Provider]
	if p == nil {
		return nil, app.Invalid("provider", "use generic or twilio")
	}
	if len(in.Agents) == 0 || len(in.Agents) > maxAgents {
		return nil, app.Invalid("agents", "give the email addresses of 1 to %d users", maxAgents)
	}
	if site, err := crm.SiteByName(rd, in.Site); in.Site != "" && site == nil {
		return nil, cmp.Or(err, app.Invalid("site", "no site is named %q; run `tradepost site list`", app.Truncate(in.Site)))
	}
	if q, err := findQueue(rd, in.Queue); in.Queue != "" && q.IsNull() {
		return nil, cmp.Or(err, app.Invalid("queue", "no queue has this ID; run `tradepost record list queue`"))
	}
	var ids []string
	var agents []agent
	for _, address := range in.Agents {
		user, err := channel.FindByEmail(rd, catalog.User, address)
		if user == nil {
			return nil, cmp.Or(err, app.Invalid("agents", "no user has the email address %q", app.Truncate(address)))
		}
		ids, agents = append(ids, user.ID.String()), append(agents, agentOf(rd, user))
	}
	settings, err := json.Marshal(in.PhoneSettings)
	v := queue.Values{crm.PhoneLineSettings: crm.TextValue(string(settings)), crm.PhoneLineAgents: crm.ChoicesValue(ids...)}
	if in.Secret != "" {
		setSecret(v, in.Provider, in.Secret)
	}
	return v, cmp.Or(err, channel.CheckURLName(in.Name), checkURL("public_url", in.PublicURL), checkURL("dial_url", in.DialURL), p.check(in, agents))
}

// findQueue returns a link to the queue with that ID, or an empty value if there is none.
func findQueue(rd *store.Reader, text string) (crm.Value, error) {
	id, _ := crm.ParseRecordID(text) // no record has the zero ID
	q, err := rd.Record(catalog.Queue, id)
	if q == nil || q.Deleted {
		return crm.Value{}, err
	}
	return crm.LinkValue(id), nil
}

func checkURL(item, text string) error {
	if text == "" {
		return nil
	}
	if u, err := url.Parse(text); err == nil && u.Hostname() != "" && u.User == nil {
		ip, _ := netip.ParseAddr(u.Hostname())
		if u.Scheme == "https" || u.Scheme == "http" && (ip.IsLoopback() || ip.IsPrivate()) {
			return nil
		}
	}
	return app.Invalid(item, "give an https URL without a password; http is allowed only for private IP addresses")
}

// ByName is the input of a use case about one line.
type ByName struct {
	Name string `path:"name" doc:"Name of the line"`
}

// RemoveLine deletes a line and its secret. Its calls stay on the timeline.
func RemoveLine(ctx context.Context, c *app.Call, in ByName) (app.None, error) {
	c.EditLabel = in.Name
	return app.None{}, queue.Edit(ctx, c, "phone_line.delete", func(rd *store.Reader, req *crm.Request) error {
		l, err := findLine(rd, in.Name)
		if err == nil {
			queue.Update(rd, req, l.record, queue.Values{crm.PhoneLineSecret: {}})
			queue.Delete(rd, req, l.record)
		}
		return err
	})
}
