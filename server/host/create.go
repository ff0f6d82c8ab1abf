package host

import (
	"cmp"
	"context"
	"crypto/rand"
	"errors"
	"fmt"
	"maps"
	"net/url"
	"os"
	"path/filepath"
	"strings"
	"time"

	"github.com/prometheus/client_golang/prometheus"

	"github.com/tradepost-crm/tradepost/app"
	"github.com/tradepost-crm/tradepost/client/api"
	"github.com/tradepost-crm/tradepost/crm"
	"github.com/tradepost-crm/tradepost/internal/atomicfile"
	"github.com/tradepost-crm/tradepost/internal/auth"
	"github.com/tradepost-crm/tradepost/internal/egress"
	"github.com/tradepost-crm/tradepost/internal/fieldcrypt/keyring"
	"github.com/tradepost-crm/tradepost/server"
	"github.com/tradepost-crm/tradepost/server/config"
	"github.com/tradepost-crm/tradepost/server/datadir"
)

// headOffice is the first site of a new organization.
const headOffice = "hq"

func nameTaken(name string) error {
	return &crm.Error{Code: crm.CodeExists, Item: name, Message: "this name is already in use; choose another"}
}

func defaultRecord(h *Host, name string) record {
	return record{State: api.OrgActive, CreatedAt: h.env.Now().UTC().Truncate(time.Second), Quota: h.settings.Host.Quota}
}

// newRecord validates a request to create an organization.
func newRecord(h *Host, in api.NewOrg) (record, error) {
	if err := api.ValidateOrgName(in.Name); err != nil {
		return record{}, err
	}
	if in.JoinToken != "" && in.Admin != "" {
		return record{}, app.Invalid("admin", "an organization that runs at another host already has an admin")
	}
	if in.JoinToken == "" && (in.Admin == "" || (&crm.Field{Kind: crm.Email}).Check(crm.EmailValue(in.Admin)) != nil) {
		return record{}, app.Invalid("admin", "%.80q is not an email address such as ana@example.com", in.Admin)
	}
	r := defaultRecord(h, in.Name)
	r.Admin = in.Admin
	return r.with(in.OrgChange)
}

// with returns r after a change. The error has code invalid.
func (r record) with(c api.OrgChange) (record, error) {
	setIfGiven(&r.Quota.Users, c.Users)
	setIfGiven(&r.Quota.StorageMB, c.StorageMB)
	setIfGiven(&r.Quota.RequestsPerSecond, c.RequestsPerSecond)
	setIfGiven(&r.Quota.Jobs, c.Jobs)
	if c.MovedSync == nil && c.MovedURL == nil {
		return r, r.Quota.Validate()
	}
	if r.State != api.OrgMoved {
		return r, app.Invalid("move", "only an organization that has moved has a new address")
	}
	setIfGiven(&r.Move.Sync, c.MovedSync)
	setIfGiven(&r.Move.URL, c.MovedURL)
	return r, cmp.Or(r.Quota.Validate(), validateMove(r.Move))
}

func setIfGiven[T any](field, value *T) {
	if value != nil {
		*field = *value
	}
}

// create creates an organization, or adds a master to one at another host.
func create(ctx context.Context, h *Host, in api.NewOrg) (out api.OrgInvitation, err error) {
	r, err := newRecord(h, in)
	if err != nil {
		return out, err
	}
	out.Org, err = install(h, in.Name, r, nil, func(o *org) error {
		s, err := nodeSettings(o)
		if err != nil {
			return err
		}
		if in.JoinToken != "" {
			return join(ctx, o, s, in.JoinToken)
		}
		secret, public, err := keyring.NewRecoveryKey()
		if err != nil {
			return err
		}
		if _, err := server.Init(ctx, server.InitOptions{Settings: s, Site: headOffice, RecoveryKey: public}, nodeEnv(o)); err != nil {
			return err
		}
		return withNode(o, runAll, func(n server.Hosted) error {
			if out, err = invitation(ctx, o, n, in.Admin); err != nil {
				return err
			}
			out.RecoveryKey = secret
			next, err := n.NextWork(ctx)
			o.update(func(s *status) { s.WakeAt = next })
			return err
		})
	})
	return out, err
}

func join(ctx context.Context, o *org, s config.Settings, token string) error {
	parsed, err := auth.ParseJoinString(token)
	if err != nil {
		return app.Invalid("join_token", "%v", err)
	}
	if parsed.Role != auth.RoleMaster {
		return app.Invalid("join_token", "the token is for a %s, and a host runs only masters", parsed.Role)
	}
	serverName := auth.ClusterServerName(parsed.CAPin)
	if other := o.host.routed(serverName); other != nil {
		return alreadyHosted(other)
	}
	env, ports := nodeEnv(o), newPeerPorts(o.host)
	env.Listen = ports.listen(s)
	for _, p := range ports {
		defer p.Close()
	}
	o.host.joining.Store(serverName, ports)
	defer o.host.joining.Delete(serverName)
	id, err := server.Join(ctx, s, token, env)
	if crm.CodeOf(err) == egress.CodeRefused {
		return &crm.Error{
			Code:    egress.CodeRefused,
			Op:      "join",
			Item:    strings.Join(parsed.Endpoints, ", "),
			Message: "not a public address; list all hosts in host.peers at every host",
		}
	}
	o.update(func(s *status) { s.Usage.Masters, s.OtherHosts = len(id.RaftPeers)+1, true })
	return err
}

// invitation returns a setup link, or an invitation for an existing user once the organization has one.
func invitation(ctx context.Context, o *org, n server.Hosted, email string) (api.OrgInvitation, error) {
	s := o.status()
	if needed, err := n.Setup().Needed(ctx, crm.Consistency{Level: crm.Leader}); err != nil {
		return api.OrgInvitation{}, err
	} else if needed {
		path, link := n.Setup().NewLink()
		out := api.OrgInvitation{Org: s.toAPI(), Link: o.url() + path + "&email=" + url.QueryEscape(email), ExpiresAt: link.ExpiresAt}
		return out, o.save(func(r *record) { r.Setup = link }) // the node closes when it is idle
	}
	in, err := n.Invite(ctx, email)
	return api.OrgInvitation{Org: s.toAPI(), Link: in.URL, ExpiresAt: in.ExpiresAt}, err
}

// withNode calls f with o's node. If the node is closed, it runs only for f, and serves no clients.
func withNode(o *org, run func(context.Context, *server.Node) error, f func(server.Hosted) error) (err error) {
	in := o.status().running
	if in == nil {
		if in, err = start(o, run); err != nil {
			return err
		}
		defer func() { err = cmp.Or(err, in.stop()) }()
	}
	defer o.measure(in)
	return f(in.node)
}

// install builds an organization in tmp and renames it into place, so that a crash leaves all of it or nothing.
// replaced is the organization that now has the name, or nil; the caller must hold its transition.
func install(h *Host, name string, r record, replaced *org, build func(*org) error) (api.Org, error) {
	if err := h.reserve(name, replaced); err != nil {
		return api.Org{}, err
	}
	defer h.release(name)
	dir, err := os.MkdirTemp(h.settings.Path("tmp"), "new-")
	if err != nil {
		return api.Org{}, err
	}
	defer os.RemoveAll(dir)
	o := newOrg(h, name, dir)
	o.setRecord(r)
	if err := build(o); err != nil {
		return api.Org{}, err
	}
	if err := o.save(func(*record) {}); err != nil {
		return api.Org{}, err
	}
	if replaced != nil {
		if err := remove(replaced); err != nil {
			return api.Org{}, err
		}
	}
	o.dir = h.settings.Path("orgs", name)
	if err := os.Rename(dir, o.dir); err != nil {
		return api.Org{}, err
	}
	err = errors.Join(atomicfile.SyncDir(filepath.Dir(o.dir)), o.addRoute())
	h.mu.Lock()
	h.orgs[name] = o
	h.mu.Unlock()
	o.log().Info("organization added")
	if err != nil { // without its code, which could be taken to mean that nothing was changed
		err = fmt.Errorf("the organization was added, but: %v", err)
	}
	return o.status().toAPI(), err
}

func (h *Host) reserve(name string, replaced *org) error {
	h.mu.Lock()
	defer h.mu.Unlock()
	if h.reserved[name] {
		return &crm.Error{Code: crm.CodeUnavailable, Item: name, Message: "an organization with this name is being created; try again in a few seconds"}
	}
	if h.orgs[name] != replaced || h.isOwnName(name+"."+h.base.Hostname()) {
		return nameTaken(name)
	}
	h.reserved[name] = true
	return nil
}

func (h *Host) release(name string) {
	h.mu.Lock()
	defer h.mu.Unlock()
	delete(h.reserved, name)
}

// remove deletes a closed organization. It takes effect with one rename.
func remove(o *org) error {
	h := o.host
	trash := h.settings.Path("tmp", "deleted-"+rand.Text())
	if err := os.Rename(o.dir, trash); err != nil && !datadir.Missing(o.dir) {
		return err
	}
	o.update(func(s *status) { s.retired = true })
	o.markRemoved()
	h.mu.Lock()
	delete(h.orgs, o.name)
	maps.DeleteFunc(h.byServerName, func(_ string, routed *org) bool { return routed == o })
	h.mu.Unlock()
	h.metrics.requests.DeletePartialMatch(prometheus.Labels{"org": o.name})
	if err := atomicfile.SyncDir(filepath.Dir(o.dir)); err != nil {
		return err
	}
	return os.RemoveAll(trash)
}
