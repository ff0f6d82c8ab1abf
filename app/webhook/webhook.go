// Package webhook sends the events of the event log to URLs, as specified by Standard Webhooks
// (https://www.standardwebhooks.com). Each delivery is a job of package queue. The use cases are for administrators at a
// master.
package webhook

import (
	"cmp"
	"context"
	"encoding/base64"
	"io"
	"net/netip"
	"net/url"
	"regexp"
	"slices"
	"strings"
	"time"

	"github.com/tradepost-crm/tradepost/app"
	"github.com/tradepost-crm/tradepost/app/queue"
	"github.com/tradepost-crm/tradepost/client/api"
	"github.com/tradepost-crm/tradepost/crm"
	"github.com/tradepost-crm/tradepost/internal/egress"
	"github.com/tradepost-crm/tradepost/store"
)

const (
	maxWebhooks = 50
	secretBytes = 32
	// rotationOverlap is how long requests are also signed with the previous secret.
	rotationOverlap = 24 * time.Hour
)

var (
	validName  = regexp.MustCompile(`^[a-z0-9][a-z0-9-]{0,63}$`)
	eventTypes = []string{"created", "updated", "deleted", "restored", "erased", "*"}
)

// ByName is the input of a use case about one webhook.
type ByName struct {
	Name string `path:"name" doc:"Name of the webhook"`
}

// Input is the input of a use case about one webhook that has a body.
type Input[B any] struct {
	ByName
	Body B
}

func (in ByName) find(rd *store.Reader) (*crm.Record, error) {
	e := rd.Schema().EntityByID(crm.EntityWebhook)
	id, ok, err := rd.Lookup(e, e.FieldByID(crm.WebhookName), crm.TextValue(in.Name))
	if !ok {
		const message = "no such webhook; run `tradepost channel webhook list`"
		return nil, cmp.Or(err, error(&crm.Error{Code: crm.CodeNotFound, Item: app.Truncate(in.Name), Message: message}))
	}
	return rd.Record(e.ID, id)
}

func (in ByName) read(ctx context.Context, c *app.Call) (hook *crm.Record, err error) {
	err = queue.Read(ctx, c, func(rd *store.Reader) error {
		hook, err = in.find(rd)
		return err
	})
	return hook, err
}

// update sets the values that change returns, and returns the webhook.
func (in ByName) update(
	ctx context.Context, c *app.Call, intent string, change func(*store.Reader, *crm.Record) (queue.Values, error),
) (out api.Webhook, err error) {
	err = queue.Edit(ctx, c, intent, func(rd *store.Reader, req *crm.Request) error {
		hook, err := in.find(rd)
		if err != nil {
			return err
		}
		v, err := change(rd, hook)
		queue.Update(rd, req, hook, v)
		out = toAPI(hook.WithMutation(&crm.Mutation{Ops: req.Ops}))
		c.EditLabel = auditLabel(out)
		return err
	})
	if err == nil && out.Disabled == "" {
		out.Warning = egressWarning(ctx, c, out.URL)
	}
	return out, err
}

// egressWarning returns a warning if this master may not call the URL. It is not an error, because the setting may be
// about to change.
func egressWarning(ctx context.Context, c *app.Call, address string) string {
	u, err := url.Parse(address)
	if err != nil || egress.CheckHost(ctx, u.Hostname(), c.App.Env().EgressAllow) == nil {
		return ""
	}
	return "deliveries will fail, because " + u.Hostname() + " is not a public address; add its network to egress_allow on every master"
}

// auditLabel tells an auditor where a webhook sends its events. It leaves out the URL's path, which may hold a secret.
func auditLabel(hook api.Webhook) string {
	u, err := url.Parse(hook.URL)
	if err != nil {
		return hook.Name
	}
	return u.Host + " (" + hook.Name + ")"
}

func toAPI(r *crm.Record) api.Webhook {
	settings := api.NewWebhook{
		Name:   r.Value(crm.WebhookName).Str(),
		URL:    r.Value(crm.WebhookURL).Str(),
		Events: append([]string{}, r.Value(crm.WebhookEvents).Set()...),
	}
	return api.Webhook{ID: r.ID.String(), Disabled: r.Value(crm.WebhookDisabled).Str(), NewWebhook: settings}
}

// List returns the webhooks, sorted by name.
func List(ctx context.Context, c *app.Call, _ app.None) (out api.Items[api.Webhook], err error) {
	err = queue.Read(ctx, c, func(rd *store.Reader) error {
		for r, err := range rd.Scan(rd.Schema().EntityByID(crm.EntityWebhook)) {
			if err != nil {
				return err
			}
			out.Items = append(out.Items, toAPI(r))
		}
		return nil
	})
	slices.SortFunc(out.Items, func(a, b api.Webhook) int { return strings.Compare(a.Name, b.Name) })
	return out, err
}

// Create creates a webhook for future events, and returns it with its secret.
func Create(ctx context.Context, c *app.Call, in api.NewWebhook) (out api.Webhook, err error) {
	if !validName.MatchString(in.Name) {
		return out, app.Invalid("name", "use 1 to 64 lowercase letters, digits and hyphens, such as billing-sync")
	}
	id := c.App.NewID()
	out = api.Webhook{ID: id.String(), NewWebhook: in}
	c.EditLabel = auditLabel(out)
	if out.Secret, err = newSecret(c.App.Env().Rand); err != nil {
		return out, err
	}
	err = queue.Edit(ctx, c, "webhook.create", func(rd *store.Reader, req *crm.Request) error {
		if n, err := rd.Count(crm.EntityWebhook); err != nil || n >= maxWebhooks {
			return cmp.Or(err, app.Invalid("webhook", "there are already %d webhooks, which is the limit; remove one first", maxWebhooks))
		}
		end, err := rd.Events().End()
		v := cursorValues(end)
		v[crm.WebhookName], v[crm.WebhookURL] = crm.TextValue(in.Name), crm.TextValue(in.URL)
		v[crm.WebhookEvents], v[crm.WebhookSecret] = crm.ChoicesValue(in.Events...), crm.TextValue(out.Secret)
		req.Ops = append(req.Ops, v.Op(crm.OpCreate, crm.EntityWebhook, id))
		return cmp.Or(err, checkURL(in.URL), checkEvents(rd.Schema(), in.Events), queue.Activate(rd, req))
	})
	if err == nil {
		out.Warning = egressWarning(ctx, c, in.URL)
	}
	return out, err
}

// Update changes a webhook. One that is enabled again continues with the events that it missed, or with the oldest that
// the event log still has.
func Update(ctx context.Context, c *app.Call, in Input[api.WebhookChange]) (api.Webhook, error) {
	return in.update(ctx, c, "webhook.update", func(rd *store.Reader, hook *crm.Record) (v queue.Values, err error) {
		change, v := in.Body, queue.Values{}
		switch {
		case change.Enabled == nil:
		case !*change.Enabled:
			v[crm.WebhookDisabled] = crm.TextValue("an administrator disabled it")
		default:
			var start store.EventPosition
			if start, err = rd.Events().Start(); cursorOf(hook).Before(start) {
				v = cursorValues(start)
			}
			v[crm.WebhookDisabled] = crm.Value{}
		}
		if change.URL != nil {
			v[crm.WebhookURL], err = crm.TextValue(*change.URL), cmp.Or(err, checkURL(*change.URL))
		}
		if change.Events != nil {
			v[crm.WebhookEvents], err = crm.ChoicesValue(change.Events...), cmp.Or(err, checkEvents(rd.Schema(), change.Events))
		}
		if len(v) == 0 {
			err = app.Invalid("body", "nothing to change; give a URL or events, or enable or disable the webhook")
		}
		return v, err
	})
}

// RotateSecret replaces the secret and returns the new one. For 24 hours, requests are signed with both.
func RotateSecret(ctx context.Context, c *app.Call, in ByName) (api.Webhook, error) {
	secret, err := newSecret(c.App.Env().Rand)
	if err != nil {
		return api.Webhook{}, err
	}
	out, err := in.update(ctx, c, "webhook.rotate", func(_ *store.Reader, hook *crm.Record) (queue.Values, error) {
		old, _ := decrypt(c, hook, crm.WebhookSecret) // a secret whose key is lost must still be replaceable
		return queue.Values{crm.WebhookSecret: crm.TextValue(secret), crm.WebhookOldSecret: crm.TextValue(old),
			crm.WebhookOldSecretUntil: crm.InstantValue(c.App.Now().Add(rotationOverlap))}, nil
	})
	out.Secret = secret
	return out, err
}

// Remove deletes a webhook and its deliveries. If it fails partway, the webhook is disabled and can be removed again.
func Remove(ctx context.Context, c *app.Call, in ByName) (none app.None, err error) {
	if _, err := Update(ctx, c, Input[api.WebhookChange]{in, api.WebhookChange{Enabled: new(false)}}); err != nil {
		return none, err
	}
	hook, err := in.read(ctx, c)
	if err != nil {
		return none, err
	}
	if err := queue.DeleteGroup(ctx, c, hook.ID); err != nil {
		return none, err
	}
	return none, queue.Edit(ctx, c, "webhook.delete", func(rd *store.Reader, req *crm.Request) error {
		queue.Delete(rd, req, hook)
		return nil
	})
}

// DeliveriesInput is the input of Deliveries.
type DeliveriesInput struct {
	ByName
	queue.ListInput
}

// Deliveries returns a page of a webhook's deliveries, latest first.
func Deliveries(ctx context.Context, c *app.Call, in DeliveriesInput) (out api.QueuedJobList, err error) {
	err = queue.Read(ctx, c, func(rd *store.Reader) error {
		hook, err := in.find(rd)
		if err == nil {
			out, err = queue.List(rd, queue.Filter{Group: hook.ID}, in.ListInput)
		}
		return err
	})
	return out, err
}

// Replay queues deliveries again, with their original IDs. It includes those whose next retry is more than a minute away.
func Replay(ctx context.Context, c *app.Call, in Input[api.WebhookReplay]) (out api.WebhookReplayResult, err error) {
	hook, err := in.read(ctx, c)
	if err != nil {
		return out, err
	}
	now := c.App.Now()
	filters := []queue.Filter{{State: api.QueuedWaiting, Since: now.Add(time.Minute)}, {State: api.QueuedFailed, Since: in.Body.Since, Until: now}}
	if in.Body.All {
		filters = append(filters, queue.Filter{State: api.QueuedDone, Since: in.Body.Since, Until: now})
	}
	for _, f := range filters {
		f.Group = hook.ID
		n, err := queue.RetryAll(ctx, c, f, now.Add(time.Millisecond))
		if err != nil {
			return out, err
		}
		out.Queued += n
	}
	return out, nil
}

func newSecret(rand io.Reader) (string, error) {
	var b [secretBytes]byte
	_, err := io.ReadFull(rand, b[:])
	return "whsec_" + base64.StdEncoding.EncodeToString(b[:]), err
}

// checkURL requires TLS, except for a private address. The egress guard checks the address on each connection.
func checkURL(text string) error {
	u, err := url.Parse(text)
	if err != nil || u.Hostname() == "" || u.User != nil {
		return app.Invalid("url", "give a URL without a user name or password, such as https://example.com/hooks/tradepost")
	}
	ip, _ := netip.ParseAddr(u.Hostname())
	if u.Scheme != "https" && (u.Scheme != "http" || !ip.IsLoopback() && !ip.IsPrivate() && u.Hostname() != "localhost") {
		return app.Invalid("url", "use https; http is allowed only for localhost and private IP addresses")
	}
	return nil
}

func checkEvents(schema *crm.Schema, patterns []string) error {
	for _, p := range patterns {
		entity, eventType, _ := strings.Cut(p, ".")
		if !slices.Contains(eventTypes, eventType) {
			return app.Invalid("events", "%q is not ENTITY.TYPE, where TYPE is one of: %s", app.Truncate(p), strings.Join(eventTypes, ", "))
		}
		if entity == "*" {
			continue
		}
		if e, err := app.EntityOf(schema.Public(), entity); err != nil || e.System {
			return cmp.Or(err, app.Invalid("events", "%s is a system entity and has no events", entity))
		}
	}
	return nil
}
