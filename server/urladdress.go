package server

import (
	"net"
	"os"
	"slices"

	"github.com/tradepost-crm/tradepost/app/fleet/health"
	"github.com/tradepost-crm/tradepost/client/api"
	"github.com/tradepost-crm/tradepost/fleet/nodeurl"
	"github.com/tradepost-crm/tradepost/internal/atomicfile"
	"github.com/tradepost-crm/tradepost/server/config"
	"github.com/tradepost-crm/tradepost/server/datadir"
)

// A urlAddress compares the IP address in a node's URL with those of its machine.
type urlAddress struct {
	settings *config.Settings
	env      *config.Env
}

// isLocal reports whether the host of url is an address of this machine.
func (a urlAddress) isLocal(url string) (bool, error) {
	ip := net.ParseIP(nodeurl.Host(url))
	addrs, err := a.env.InterfaceAddrs()
	return slices.ContainsFunc(addrs, func(addr net.Addr) bool {
		network, ok := addr.(*net.IPNet)
		return ok && network.IP.Equal(ip)
	}), err
}

// check reports whether the machine has lost the address. It saves the address while the machine has it, because one
// that the machine never had belongs to a router or to the host of a container.
func (a urlAddress) check() (lost bool) {
	s := a.settings
	host, path := nodeurl.Host(s.NodeURL()), s.Path(datadir.AddressFile)
	raftHost, _, _ := net.SplitHostPort(s.Advertised().Raft) // differs if masters share a floating address
	if ip := net.ParseIP(host); ip == nil || ip.IsLoopback() || raftHost != host && !nodeurl.IsLoopbackHost(raftHost) {
		return false
	}
	saved, _ := os.ReadFile(path) // a missing or damaged file is written again
	local, err := a.isLocal(s.NodeURL())
	if local && string(saved) != host {
		err = atomicfile.Write(path, []byte(host), 0o644)
	}
	if err != nil {
		a.env.Logger.Debug("failed to check the address of the node's URL", "error", err)
	}
	return err == nil && !local && string(saved) == host
}

// replacement returns the URL with the machine's present private address. It returns "" if there is none, or if
// other settings would have to change too.
func (a urlAddress) replacement() string {
	s := a.settings
	host, _, _ := net.SplitHostPort(s.Listeners().HTTP)
	ip, err := a.env.LANAddress()
	if err != nil || s.TLSSource() != config.TLSClusterCA || host != "" && !net.ParseIP(host).IsUnspecified() {
		return ""
	}
	url, _ := nodeurl.Parse("https://" + net.JoinHostPort(ip.String(), nodeurl.Port(s.NodeURL()))) // both parts are valid
	return url
}

// adopt saves url in the configuration file, and reloads the node.
func (a urlAddress) adopt(url string) error {
	stored, err := config.Load(a.settings.Dir, "")
	if err != nil {
		return err
	}
	stored.URL = url
	if err = datadir.SaveSettings(stored); err == nil && a.env.Reload != nil {
		a.env.Reload()
	}
	return err
}

// lostProblem advises a fix at the machine.
func (a urlAddress) lostProblem() *api.NodeProblem {
	return &api.NodeProblem{Code: health.CodeAddressLost, Blocking: true,
		Message: "users cannot reach " + a.settings.NodeURL() + ", because the machine no longer has that IP address",
		Remedy: "Check its network cable, and give it that address again, for example with a DHCP reservation. " +
			"Or change its setting `url`; see docs/operations/urls.md."}
}
