package server

import (
	"cmp"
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

// Join creates a node in s.Dir using a single-use join token. It tries the masters listed in the token
// in order, trusting only the pinned cluster CA, and writes the identity that it receives. The role
// [auth.RoleNonvoter] creates a non-voting master. If the directory already contains a node, Join fails
// without consuming the token.
func Join(ctx context.Context, s config.Settings, role auth.Role, joinString string, env config.Env) (datadir.Identity, error) {
	env = env.WithDefaults()
	parsed, err := auth.ParseJoinString(joinString)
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
	csr, err := auth.NewCSR(key)
	if err != nil {
		return datadir.Identity{}, err
	}
	req := &syncproto.Join{TokenID: parsed.Token.ID, Secret: parsed.Token.Secret, CSR: csr, Role: string(role), City: s.City,
		HTTP: config.Advertised(s.Advertise.HTTP, s.Listen.HTTP), Protocol: cmp.Or(env.Protocol, syncproto.MaxVersion)}
	if role.AssignedRole() == auth.RoleMaster || s.Relay {
		req.Sync = config.Advertised(s.Advertise.Sync, s.Listen.Sync)
	}
	if role.AssignedRole() == auth.RoleMaster {
		req.Raft = config.Advertised(s.Advertise.Raft, s.Listen.Raft)
	}
	resp, err := joinAnyMaster(ctx, parsed, req, env)
	if err != nil {
		return datadir.Identity{}, err
	}
	nodeCert, err := auth.NewNodeCert(resp.Cert, key)
	if err != nil {
		return datadir.Identity{}, fmt.Errorf("join: invalid certificate from the master: %w", err)
	}
	return writeJoinedNodeFiles(s, role.AssignedRole(), resp, nodeCert, env)
}

// joinAnyMaster tries the token's endpoints until one responds. It stops at the first rejection, because
// every master would reject the request too.
func joinAnyMaster(ctx context.Context, parsed auth.JoinString, req *syncproto.Join, env config.Env) (*syncproto.Joined, error) {
	var unreachable []string
	for _, addr := range parsed.Endpoints {
		resp, err := sendJoin(ctx, addr, auth.PinnedTLS(parsed.CAPin, env.Now, auth.ALPNJoin), req, env)
		if err == nil {
			return resp, nil
		}
		if crmErr := new(crm.Error); errors.As(err, &crmErr) && crmErr.Code != crm.CodeNoLeader && crmErr.Code != crm.CodeUnavailable {
			return nil, err
		}
		unreachable = append(unreachable, addr+": "+strings.TrimPrefix(err.Error(), "join: "))
	}
	return nil, &crm.Error{Code: crm.CodeUnavailable, Op: "join", Message: "no master is available; check the network and that a master is running: " + strings.Join(unreachable, "; ")}
}

// sendJoin sends the request to the master at addr, which cfg authenticates.
func sendJoin(ctx context.Context, addr string, cfg *tls.Config, req *syncproto.Join, env config.Env) (*syncproto.Joined, error) {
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
	if err := conn.Send(req); err != nil {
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
		// Most of the master's messages already name the operation.
		return nil, &crm.Error{Code: crm.Code(f.Code), Op: "join", Message: strings.TrimPrefix(f.Message, "join: ")}
	}
	return nil, fmt.Errorf("unexpected %s frame from the master", f.Kind())
}

func writeJoinedNodeFiles(s config.Settings, role auth.Role, resp *syncproto.Joined, nodeCert *auth.NodeCert, env config.Env) (datadir.Identity, error) {
	dir := s.Dir
	id := datadir.Identity{Cluster: resp.Cluster, Role: role, Site: resp.Site, Node: resp.Node, Masters: resp.Masters, City: s.City, Country: s.Country, Network: datadir.NetworkOf(s)}
	for _, p := range resp.RaftPeers {
		id.RaftPeers = append(id.RaftPeers, p.Address)
	}
	if err := writeCA(dir, resp); err != nil {
		return datadir.Identity{}, fmt.Errorf("join: %w", err)
	}
	if err := auth.WriteNodeCert(dir, nodeCert); err != nil {
		return datadir.Identity{}, fmt.Errorf("join: %w", err)
	}
	if len(resp.GossipKey) > 0 {
		if err := atomicfile.Write(filepath.Join(dir, "gossip.key"), resp.GossipKey, 0o600); err != nil {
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
func writeCA(dir string, resp *syncproto.Joined) error {
	if len(resp.CAKey) > 0 {
		ca, err := auth.RestoreCA(resp.CACert, resp.CAKey)
		if err != nil {
			return err
		}
		return ca.WriteFiles(dir)
	}
	cert, err := x509.ParseCertificate(resp.CACert)
	if err != nil {
		return fmt.Errorf("parse the cluster's CA certificate: %w", err)
	}
	return auth.WriteCACert(dir, cert)
}
