package server

import (
	"cmp"
	"context"
	"crypto/tls"
	"crypto/x509"
	"errors"
	"fmt"
	"io"
	"net"
	"path/filepath"
	"slices"
	"strings"
	"syscall"
	"time"

	"github.com/tradepost-crm/tradepost/crm"
	"github.com/tradepost-crm/tradepost/internal/atomicfile"
	"github.com/tradepost-crm/tradepost/internal/auth"
	"github.com/tradepost-crm/tradepost/internal/flow"
	"github.com/tradepost-crm/tradepost/internal/peer"
	"github.com/tradepost-crm/tradepost/internal/reach"
	"github.com/tradepost-crm/tradepost/internal/tunnel"
	"github.com/tradepost-crm/tradepost/server/config"
	"github.com/tradepost-crm/tradepost/server/datadir"
	"github.com/tradepost-crm/tradepost/syncproto"
)

// Join creates a node in s.Dir using a single-use join token. It tries the masters listed in the token
// in order, trusting only the pinned cluster CA, and writes the identity that it receives. The token sets
// the role; see also [JoinSettings]. It is used only after the node's ports have been checked.
//
// Join retries if a connection breaks. It can be repeated with the same directory and token, after a failure or after
// success, when it only saves the settings. It fails if the directory contains any other node.
func Join(ctx context.Context, s config.Settings, joinString string, env config.Env) (datadir.Identity, error) {
	env = env.WithDefaults()
	parsed, err := auth.ParseJoinString(joinString)
	if err != nil {
		return datadir.Identity{}, fmt.Errorf("join: %w", err)
	}
	if s, err = JoinSettings(s, joinString, env); err != nil {
		return datadir.Identity{}, err
	}
	id, err := datadir.ReadIdentity(s.Dir)
	if err == nil && id.JoinTokenID == parsed.Token.ID {
		err = errors.Join(datadir.SaveSettings(s), auth.RemoveJoinKeys(s.Dir)) // they may correct why it did not start
	} else if err == nil {
		err = datadir.Errorf("join", s.Dir, "the directory already contains a node (%s %d at %s), and this token is for a new one; "+
			"if that node was removed, stop it, rename the directory and repeat this command, or else pass another --dir; "+
			"do not delete the directory, which may have the only copy of unsent edits", id.Role, id.Node, id.Site)
	} else {
		id, err = joinNewNode(ctx, s, parsed, env)
	}
	if err == nil {
		urlAddress{&s, &env}.check() // the machine may be shipped to its branch before it first starts
		fetchWebCert(ctx, s, env)
	}
	return id, err
}

func joinNewNode(ctx context.Context, s config.Settings, token auth.JoinString, env config.Env) (id datadir.Identity, _ error) {
	if err := datadir.Prepare("join", s.Dir); err != nil {
		return id, err
	}
	key, err := auth.JoinKey(s.Dir, token.Token)
	if err != nil {
		return id, err
	}
	csr, err := auth.NewCSR(key)
	if err != nil {
		return id, err
	}
	req := &syncproto.Join{TokenID: token.Token.ID, Secret: token.Token.Secret, CSR: csr, Role: string(token.Role), City: s.City,
		URL: s.NodeURL(), Protocol: cmp.Or(env.Protocol, syncproto.MaxVersion)}
	if token.Role.AssignedRole() == auth.RoleMaster || s.Relay {
		req.Sync = s.Advertised().Sync
	}
	if token.Role.AssignedRole() == auth.RoleMaster {
		req.Raft = s.Advertised().Raft
	}
	env.Dial = datadir.Identity{MasterURLs: token.MasterURLs}.Dialer(s, env.Dial).Dial
	if err := (joinCheck{token, key, *req, env}).run(ctx, s); err != nil {
		return id, err
	}
	resp, err := joinAnyMaster[*syncproto.Joined](ctx, token, req, env)
	if err != nil {
		return id, err
	}
	nodeCert, err := auth.NewNodeCert(resp.Cert, key)
	if err != nil {
		return id, fmt.Errorf("join: invalid certificate from the master: %w", err)
	}
	return writeJoinedNodeFiles(s, token, resp, nodeCert, env)
}

const (
	// joinAttempts limits how often each master is tried after an interrupted request.
	joinAttempts   = 10
	joinRetryDelay = time.Second
)

// joinAnyMaster tries the token's masters until one responds. It stops at the first rejection, because every
// master would reject the request too. It tries again only after an interruption, so a wrong address fails at once.
func joinAnyMaster[Reply syncproto.Frame](ctx context.Context, j auth.JoinString, req *syncproto.Join, env config.Env) (none Reply, _ error) {
	cfg := auth.PinnedTLS(j.CAPin, env.Now, auth.ALPNJoin)
	for attempt, interrupted := 1, false; ; attempt++ {
		var proxyFailures, failures []string
		for _, addr := range j.Endpoints {
			resp, err := sendJoin(ctx, addr, cfg, req, env)
			if reply, ok := resp.(Reply); ok {
				return reply, nil
			} else if err == nil {
				err = fmt.Errorf("unexpected %s frame from the master", resp.Kind())
			}
			if isInterruption(err) {
				interrupted = true
			} else if e, ok := errors.AsType[*crm.Error](err); ok && e.Code != crm.CodeNoLeader && e.Code != crm.CodeUnavailable {
				return none, err
			}
			if e, ok := errors.AsType[tunnel.ProxyError](err); ok { // behind a proxy, the sync port is expected to fail
				proxyFailures = append(proxyFailures, e.Error())
				continue
			}
			if e, ok := errors.AsType[*net.OpError](err); ok && e.Op == "dial" && req.Check {
				err = reach.Path{From: reach.Joiner, To: "the master", Port: reach.Sync, Addr: addr}.DialError(err)
			}
			failures = append(failures, addr+": "+strings.TrimPrefix(err.Error(), "join: "))
		}
		if interrupted && attempt < joinAttempts {
			select {
			case <-time.After(joinRetryDelay):
				continue
			case <-ctx.Done():
			}
		}
		const advice = "no master is available; check the network and that a master is running, then try again: "
		message := strings.Join(append(slices.Compact(proxyFailures), failures...), "; ")
		if len(proxyFailures) == 0 {
			message = advice + message
		}
		return none, &crm.Error{Code: crm.CodeUnavailable, Op: "join", Message: message}
	}
}

// isInterruption reports whether err means that a master was reached, but its decision did not arrive.
func isInterruption(err error) bool {
	if e, ok := errors.AsType[*net.OpError](err); ok {
		return e.Op == "read" || e.Op == "write" || errors.Is(err, syscall.ECONNRESET)
	}
	ended := errors.Is(err, io.EOF) || errors.Is(err, io.ErrUnexpectedEOF)
	return ended || errors.Is(err, flow.ErrStalled) || crm.CodeOf(err) == crm.CodeTimeout
}

// sendJoin sends the request to the master at addr, which cfg authenticates.
func sendJoin(ctx context.Context, addr string, cfg *tls.Config, req *syncproto.Join, env config.Env) (syncproto.Frame, error) {
	tc, err := peer.Dial(ctx, env.Dial, addr, cfg)
	if err != nil {
		return nil, err
	}
	defer context.AfterFunc(ctx, func() { tc.NetConn().Close() })()
	conn := syncproto.NewConn(tc)
	defer conn.Close()
	if err := conn.Send(req); err != nil {
		return nil, err
	}
	f, err := conn.Receive()
	if err != nil {
		return nil, err
	}
	if f, ok := f.(*syncproto.Refused); ok {
		// Most of the master's messages already name the operation.
		return nil, &crm.Error{Code: crm.Code(f.Code), Op: "join", Message: strings.TrimPrefix(f.Message, "join: ")}
	}
	return f, nil
}

func writeJoinedNodeFiles(s config.Settings, j auth.JoinString, resp *syncproto.Joined, nodeCert *auth.NodeCert, env config.Env) (datadir.Identity, error) {
	dir := s.Dir
	id := datadir.Identity{
		Cluster:     resp.Cluster,
		Role:        j.Role.AssignedRole(),
		Site:        resp.Site,
		Node:        resp.Node,
		Masters:     resp.Masters,
		MasterURLs:  j.MasterURLs,
		JoinTokenID: j.Token.ID,
		City:        s.City,
	}
	if id.Role == auth.RoleMaster {
		id.RaftAddress = s.Advertised().Raft
	}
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
	if err := datadir.Complete(s, id, env); err != nil {
		return datadir.Identity{}, err
	}
	return id, auth.RemoveJoinKeys(dir)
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
