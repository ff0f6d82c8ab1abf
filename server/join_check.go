package server

import (
	"context"
	"crypto/ecdsa"
	"errors"
	"fmt"
	"io/fs"
	"net"
	"slices"
	"sync"

	"golang.org/x/sync/errgroup"

	"github.com/tradepost-crm/tradepost/crm"
	"github.com/tradepost-crm/tradepost/fleet/nodeurl"
	"github.com/tradepost-crm/tradepost/internal/auth"
	"github.com/tradepost-crm/tradepost/internal/reach"
	"github.com/tradepost-crm/tradepost/server/config"
	"github.com/tradepost-crm/tradepost/syncproto"
)

// A peerPort is a port at which a node serves other nodes.
type peerPort struct{ name, listen, advertised string }

func peerPorts(s config.Settings, role auth.Role) (ports []peerPort) {
	if role != auth.RoleReplica {
		ports = append(ports, peerPort{reach.Sync, s.Listeners().Sync, s.Advertised().Sync})
	}
	if role.AssignedRole() == auth.RoleMaster {
		ports = append(ports, peerPort{reach.Raft, s.Listeners().Raft, s.Advertised().Raft})
	}
	return ports
}

// checkAddresses refuses addresses that look usable by other machines but are not. It warns of those that work only
// if the network is set up for them.
func (p peerPort) checkAddresses(env config.Env) error {
	host, _, _ := net.SplitHostPort(p.advertised)
	listenHost, port, _ := net.SplitHostPort(p.listen)
	if host == "" || net.ParseIP(host).IsUnspecified() {
		return config.Invalid("advertise."+p.name, "other nodes cannot connect to %s; "+
			"pass --url https://NAME, or --advertise-%s with this machine's name or IP address", p.advertised, p.name)
	}
	if ip := loopbackAlias(listenHost, env); ip != nil {
		return config.Invalid("listen."+p.name, "%s resolves to the loopback address %s, which other machines cannot reach; "+
			"correct /etc/hosts, or listen on all interfaces with --%s :%s --advertise-%[3]s %[5]s", p.listen, ip, p.name, port, p.advertised)
	}
	if nodeurl.IsLoopbackHost(listenHost) && !nodeurl.IsLoopbackHost(host) {
		env.Logger.Warn(fmt.Sprintf("%s is advertised, but the node listens only on the loopback address %s; "+
			"unless that port is forwarded, pass --%s :%s", p.advertised, p.listen, p.name, port))
	} else if ip := loopbackAlias(host, env); ip != nil && p.name == reach.Sync { // one warning is enough
		env.Logger.Warn(fmt.Sprintf("%s resolves to the loopback address %s here; "+
			"other machines must resolve it to this machine's network address", host, ip))
	}
	return nil
}

// loopbackAlias returns the loopback address that the hosts file has for an ordinary name, or nil.
func loopbackAlias(host string, env config.Env) net.IP {
	if host == "" || net.ParseIP(host) != nil || nodeurl.IsLoopbackHost(host) {
		return nil
	}
	if ip := env.LookupHostsFile(host); ip.IsLoopback() {
		return ip
	}
	return nil
}

func isLoopbackAddress(addr string) bool {
	host, _, _ := net.SplitHostPort(addr)
	return nodeurl.IsLoopbackHost(host)
}

// bindError explains why the port of a flag cannot be opened.
func bindError(flag, addr string, err error) error {
	fix := "check that the address is this machine's and that no other program uses the port"
	if errors.Is(err, fs.ErrPermission) {
		fix = "run the command with sudo"
	}
	other := "pass another address with --" + flag
	if flag == "http" {
		other = "use a URL with another port, or pass --behind-proxy if a reverse proxy has the port"
	}
	message := fmt.Sprintf("cannot listen on %s (%v); %s, or %s; the token was not used", addr, err, fix, other)
	return &crm.Error{Code: crm.CodeInvalid, Op: "join", Item: "listen." + flag, Message: message}
}

// A joinCheck finds what would keep a node from working, before its token is used.
type joinCheck struct {
	token   auth.JoinString
	key     *ecdsa.PrivateKey
	request syncproto.Join
	env     config.Env
}

// run opens the node's ports and, for a master, checks them with the other masters. It closes them again.
func (c joinCheck) run(ctx context.Context, s config.Settings) error {
	if !c.env.NoHTTP && !c.env.Hosted {
		l, err := c.env.ListenHTTP(s.Listeners().HTTP)
		if err != nil {
			return bindError("http", s.Listeners().HTTP, err)
		}
		defer l.Close()
	}
	var wg sync.WaitGroup
	defer wg.Wait()
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	for _, p := range peerPorts(s, c.token.Role) {
		config, err := auth.JoinerServerTLS(c.key, p.name)
		if err != nil {
			return err
		}
		l, err := c.listen(p)
		if err != nil {
			return err
		}
		wg.Go(func() { reach.Answer(ctx, l, config) })
	}
	if c.token.Role.AssignedRole() != auth.RoleMaster {
		return nil
	}
	return c.checkMasters(ctx)
}

func (c joinCheck) listen(p peerPort) (net.Listener, error) {
	if err := p.checkAddresses(c.env); err != nil {
		return nil, err
	}
	if isLoopbackAddress(p.advertised) && !slices.ContainsFunc(c.token.Endpoints, isLoopbackAddress) {
		return nil, config.Invalid("advertise."+p.name, "%s is a loopback address, which the other nodes cannot reach; "+
			"pass --url https://NAME, or --%s with this machine's IP address", p.advertised, p.name)
	}
	l, err := c.env.Listen(p.listen)
	if err != nil {
		return nil, bindError(p.name, p.listen, err)
	}
	return l, nil
}

// checkMasters checks both ports in both directions, with every master that runs.
func (c joinCheck) checkMasters(ctx context.Context) error {
	first, err := c.askToConnect(ctx, c.token.Endpoints...)
	if err != nil {
		return err
	}
	g, ctx := errgroup.WithContext(ctx)
	for i, m := range first.Masters {
		connect := func(port, addr, alpn string) error {
			path := reach.Path{From: reach.Joiner, To: fmt.Sprintf("master %d", m.Node), Port: port, Addr: addr}
			return path.Check(ctx, c.env.Dial, auth.MasterPortTLS(c.token.CAPin, c.env.Now, uint32(m.Node), alpn))
		}
		g.Go(func() error {
			if err := connect(reach.Raft, m.Raft, auth.ALPNRaft); err != nil || i == 0 {
				return err
			}
			if err := connect(reach.Sync, m.Sync, auth.ALPNJoin); err != nil {
				return err
			}
			// A master that has only just joined itself cannot verify the token yet, so other errors do not count.
			if _, err := c.askToConnect(ctx, m.Sync); crm.CodeOf(err) == reach.CodeUnreachable {
				return err
			}
			return nil
		})
	}
	return g.Wait()
}

// askToConnect makes the first available master at addrs connect to this node.
func (c joinCheck) askToConnect(ctx context.Context, addrs ...string) (*syncproto.JoinChecked, error) {
	c.request.Check, c.token.Endpoints = true, addrs
	return joinAnyMaster[*syncproto.JoinChecked](ctx, c.token, &c.request, c.env)
}
