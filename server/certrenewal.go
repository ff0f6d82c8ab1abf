package server

import (
	"cmp"
	"context"
	"time"

	appfleet "github.com/tradepost-crm/tradepost/app/fleet"
	"github.com/tradepost-crm/tradepost/crm"
	"github.com/tradepost-crm/tradepost/internal/auth"
	"github.com/tradepost-crm/tradepost/server/config"
	"github.com/tradepost-crm/tradepost/server/datadir"
	"github.com/tradepost-crm/tradepost/server/nodecert"
)

// openCertRenewal creates the node's renewer. A master renews here, before Raft uses its certificate.
func openCertRenewal(n *Node) {
	latest := func() time.Time {
		if n.upstreamAddr() != "" { // the upstream has accepted the certificate, and tells the time
			return n.env.Now()
		}
		return n.clock.Latest()
	}
	n.renewer = &nodecert.Renewer{Cert: n.cert, CA: n.ca, Dir: n.settings.Dir, Env: n.env, Latest: latest,
		OnRemoved: func() error { return n.replica.MarkRemoved() },
		Upstreams: func() (string, []string) { return n.upstreamAddr(), n.replica.Upstreams() }}
	n.problems.add(n.renewer.Problem)
	if n.id.Role == auth.RoleMaster && n.cert.RenewalDue(latest()) {
		_ = n.renewer.Renew(context.Background()) // Run tries again, and logs the error
	}
}

func newCertIssuer(n *Node, ca *auth.CA) *nodecert.Server {
	authorize := func(ctx context.Context, r appfleet.Renewal) (time.Time, string, error) {
		if now := n.clock.State(); now.Estimated() && now.Latest().After(r.ExpiresAt) { // it may need an approval
			const message = "the master is not sure of the date; correct its clock, or confirm it in the web app"
			return time.Time{}, "", &crm.Error{Code: crm.CodeUnavailable, Message: message}
		}
		return appfleet.AuthorizeRenewal(ctx, n.app, r)
	}
	return nodecert.Issuer{Cert: n.cert, CA: ca, Env: n.env, Clock: n.clock, Authorize: authorize,
		DiskKeys: n.keySync.diskKeysOf, WebCerts: webCerts{n}.issue}.NewServer()
}

// newLockedRenewer returns the renewer of a replica whose data is locked. The masters send the disk key only to a node
// with a valid certificate.
func newLockedRenewer(s config.Settings, env config.Env) (*nodecert.Renewer, error) {
	id, idErr := datadir.ReadIdentity(s.Dir)
	ca, err := auth.LoadCACert(s.Dir)
	if err := cmp.Or(idErr, err); err != nil {
		return nil, err
	}
	cert, err := auth.LoadNodeCert(s.Dir, ca)
	upstreams := func() (string, []string) { return "", id.Upstreams(s) }
	env.Dial = id.Dialer(s, env.Dial).Dial
	return &nodecert.Renewer{Cert: cert, CA: ca, Dir: s.Dir, Env: env, Latest: env.Now, Upstreams: upstreams}, err
}
