package server

import (
	"context"
	"crypto/tls"
	"crypto/x509"
	"errors"
	"fmt"
	"path/filepath"
	"strings"

	"github.com/tradepost-crm/tradepost/crm"
	"github.com/tradepost-crm/tradepost/internal/atomicfile"
	"github.com/tradepost-crm/tradepost/internal/auth"
	"github.com/tradepost-crm/tradepost/server/config"
	"github.com/tradepost-crm/tradepost/server/datadir"
	"github.com/tradepost-crm/tradepost/syncproto"
)

// Join creates a node in s.Dir using a single-use join string. It tries the masters listed in the string
// in order, trusting only the pinned cluster CA, and writes the identity that it receives. The role
// [auth.RoleRelay] creates a non-voting master. If the directory already contains a node, Join fails
// without consuming the token.
func Join(ctx context.Context, s config.Settings, role auth.Role, joinString string, env config.Env) (datadir.Identity, error) {
	env = env.WithDefaults()
	js, err := auth.ParseJoinString(joinString)
	if err != nil {
		return datadir.Identity{}, fmt.Errorf("join: %w", err)
	}
	if err := datadir.Prepare("join", s.Dir); err != nil {
		return datadir.Identity{}, err
	}
	key, err := auth.NewKey()
	if err != nil {
		return datadir.Identity{}, err
	}
	csr, err := auth.NewRequest(key)
	if err != nil {
		return datadir.Identity{}, err
	}
	ask := &syncproto.Join{TokenID: js.Token.ID, Secret: js.Token.Secret, CSR: csr, Role: string(role), City: s.City,
		HTTP: config.Advertised(s.Advertise.HTTP, s.Listen.HTTP)}
	if role.Joined() == auth.RoleMaster || s.Relay {
		ask.Sync = config.Advertised(s.Advertise.Sync, s.Listen.Sync)
	}
	if role.Joined() == auth.RoleMaster {
		ask.Raft = config.Advertised(s.Advertise.Raft, s.Listen.Raft)
	}
	got, err := askAny(ctx, js, ask, env)
	if err != nil {
		return datadir.Identity{}, err
	}
	n, err := auth.NewNode(got.Cert, key)
	if err != nil {
		return datadir.Identity{}, fmt.Errorf("join: invalid certificate from the master: %w", err)
	}
	return writeJoined(s, role.Joined(), got, n, env)
}

// joinAny tries the endpoints until one responds. It stops at the first rejection, because every master
// would reject the request too.
func askAny(ctx context.Context, js auth.JoinString, ask *syncproto.Join, env config.Env) (*syncproto.Joined, error) {
	var unreachable []string
	for _, addr := range js.Endpoints {
		got, err := askAt(ctx, addr, auth.PinnedTLS(js.CAPin, env.Now, auth.ALPNJoin), ask, env)
		if err == nil {
			return got, nil
		}
		if refused := new(crm.Error); errors.As(err, &refused) && refused.Code != crm.CodeNoLeader && refused.Code != crm.CodeUnavailable {
			return nil, err
		}
		unreachable = append(unreachable, fmt.Sprintf("%s: %v", addr, err))
	}
	return nil, &crm.Error{Code: crm.CodeUnavailable, Op: "join", Message: "no master is available; check the network and that a master is running: " + strings.Join(unreachable, "; ")}
}

// sendJoin sends the request to the master at addr, which cfg authenticates.
func askAt(ctx context.Context, addr string, cfg *tls.Config, ask *syncproto.Join, env config.Env) (*syncproto.Joined, error) {
	raw, err := env.Dial(ctx, addr)
	if err != nil {
		return nil, err
	}
	defer raw.Close()
	stop := context.AfterFunc(ctx, func() { raw.Close() })
	defer stop()
	tc := tls.Client(raw, cfg)
	if err := tc.HandshakeContext(ctx); err != nil {
		return nil, err
	}
	conn := syncproto.NewConn(tc)
	defer conn.Close()
	if err := conn.Send(ask); err != nil {
		return nil, err
	}
	f, err := conn.Receive()
	if err != nil {
		return nil, err
	}
	switch f := f.(type) {
	case *syncproto.Joined:
		return f, nil
	case *syncproto.Refused:
		return nil, &crm.Error{Code: crm.Code(f.Code), Op: "join", Item: ask.TokenID, Message: f.Message}
	}
	return nil, fmt.Errorf("unexpected %s frame from the master", f.Kind())
}

func writeJoined(s config.Settings, role auth.Role, got *syncproto.Joined, n *auth.Node, env config.Env) (datadir.Identity, error) {
	dir := s.Dir
	id := datadir.Identity{Cluster: got.Cluster, Role: role, Site: got.Site, Node: got.Node, Masters: got.Masters, City: s.City, Country: s.Country, Network: datadir.NetworkOf(s)}
	for _, p := range got.RaftPeers {
		id.RaftPeers = append(id.RaftPeers, p.Address)
	}
	if err := writeTrust(dir, got); err != nil {
		return datadir.Identity{}, fmt.Errorf("join: %w", err)
	}
	if err := auth.WriteNode(dir, n); err != nil {
		return datadir.Identity{}, fmt.Errorf("join: %w", err)
	}
	if len(got.GossipKey) > 0 {
		if err := atomicfile.Write(filepath.Join(dir, "gossip.key"), got.GossipKey, 0o600); err != nil {
			return datadir.Identity{}, fmt.Errorf("join: %w", err)
		}
	}
	if _, err := datadir.NewAdminToken(dir, env); err != nil {
		return datadir.Identity{}, fmt.Errorf("join: %w", err)
	}
	return id, datadir.WriteIdentity(dir, id)
}

// writeCA stores the cluster's CA certificate. A master also stores the CA key, so that it can admit other
// nodes.
func writeTrust(dir string, got *syncproto.Joined) error {
	if len(got.CAKey) > 0 {
		ca, err := auth.RestoreCA(got.CACert, got.CAKey)
		if err != nil {
			return err
		}
		return ca.WriteFiles(dir)
	}
	cert, err := x509.ParseCertificate(got.CACert)
	if err != nil {
		return fmt.Errorf("parse the cluster's CA certificate: %w", err)
	}
	return auth.WriteCACert(dir, cert)
}
