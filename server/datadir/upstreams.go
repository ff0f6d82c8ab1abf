package datadir

import (
	"cmp"
	"context"
	"errors"
	"maps"
	"net"
	"slices"

	"github.com/tradepost-crm/tradepost/fleet/nodeurl"
	"github.com/tradepost-crm/tradepost/internal/peer"
	"github.com/tradepost-crm/tradepost/internal/tunnel"
	"github.com/tradepost-crm/tradepost/server/config"
)

// Upstreams returns the addresses of the masters and relays that the node knows without its database, in the order to
// try them. Connect to them with [Identity.Dialer].
func (id Identity) Upstreams(s config.Settings) (addrs []string) {
	for _, addr := range slices.Concat(s.Masters, id.Masters, slices.Sorted(maps.Keys(id.MasterURLs))) {
		if !slices.Contains(addrs, addr) {
			addrs = append(addrs, addr)
		}
	}
	return addrs
}

// Dialer returns a dialer that falls back to id.MasterURLs. It opens its TCP connections with dial, which must not be
// another such dialer.
func (id Identity) Dialer(s config.Settings, dial peer.DialFunc) *tunnel.Dialer {
	dialOthers := func(ctx context.Context, addr string) (net.Conn, error) {
		// A master behind a reverse proxy may have a loopback sync address, at which a relay would reach itself.
		if s.Relay && isOwnPort(addr, s.Listeners().Sync) {
			return nil, errors.New(addr + " is the sync port of this relay")
		}
		return dial(ctx, addr)
	}
	d := tunnel.NewDialer(dialOthers, s.Proxy, id.MasterURLs)
	setting := "`proxy` in " + absolute(cmp.Or(s.ExtraFile, s.Path(config.FileName))) // it overrides HTTPS_PROXY
	if id.Node != 0 {
		d.ProxySetting = setting + ", and then run `systemctl reload tradepost` or send SIGHUP"
	} else if stored, err := config.Load(s.Dir, s.ExtraFile); err == nil && stored.Proxy != "" {
		d.ProxySetting = setting
	}
	return d
}

// isOwnPort reports whether addr is a loopback address of a listener on all interfaces.
func isOwnPort(addr, listen string) bool {
	host, port, _ := net.SplitHostPort(addr)
	return nodeurl.IsLoopbackHost(host) && slices.Contains([]string{":" + port, "0.0.0.0:" + port, "[::]:" + port}, listen)
}

// SaveMasterURLs replaces [Identity.MasterURLs] of the node in dir.
func SaveMasterURLs(dir string, urls map[string]string) error {
	id, err := ReadIdentity(dir)
	if err != nil {
		return err
	}
	id.MasterURLs = urls
	return WriteIdentity(dir, id)
}
