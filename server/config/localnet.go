package config

import (
	"errors"
	"net"
	"os"
	"slices"
	"strings"
)

// lookupHostsFile does not use the resolver, whose DNS queries could take long on a broken link.
func lookupHostsFile(name string) net.IP {
	text, _ := os.ReadFile("/etc/hosts") // not every system has one
	return findHost(string(text), name)
}

// findHost returns the first address that the text of a hosts file has for name, or nil.
func findHost(text, name string) net.IP {
	isName := func(field string) bool { return strings.EqualFold(field, name) }
	for line := range strings.Lines(text) {
		line, _, _ = strings.Cut(line, "#")
		if fields := strings.Fields(line); len(fields) > 1 && slices.ContainsFunc(fields[1:], isName) {
			return net.ParseIP(fields[0])
		}
	}
	return nil
}

// bridgePrefixes begin the names of interfaces that lead to this machine's containers and virtual machines.
var bridgePrefixes = []string{"docker", "br-", "virbr", "lxcbr", "lxdbr", "podman", "cni", "vEthernet"}

// lanAddress prefers the interface of the default route. It skips point-to-point interfaces, such as a VPN's.
func lanAddress() (net.IP, error) {
	interfaces, err := net.Interfaces()
	if err != nil {
		return nil, err
	}
	var candidates []net.IP
	for _, i := range interfaces {
		isBridge := slices.ContainsFunc(bridgePrefixes, func(prefix string) bool { return strings.HasPrefix(i.Name, prefix) })
		if isBridge || i.Flags&(net.FlagUp|net.FlagPointToPoint) != net.FlagUp {
			continue
		}
		addrs, err := i.Addrs()
		if err != nil {
			return nil, err
		}
		for _, a := range addrs {
			if n, ok := a.(*net.IPNet); ok && n.IP.To4().IsPrivate() {
				candidates = append(candidates, n.IP)
			}
		}
	}
	if len(candidates) == 0 {
		return nil, errors.New("this machine has no private IPv4 address")
	}
	return candidates[max(0, slices.IndexFunc(candidates, defaultRouteSource().Equal))], nil
}

// defaultRouteSource returns nil if there is no default route. Connecting a UDP socket sends nothing.
func defaultRouteSource() net.IP {
	conn, err := net.Dial("udp4", "192.0.2.1:9")
	if err != nil {
		return nil
	}
	defer conn.Close()
	host, _, _ := net.SplitHostPort(conn.LocalAddr().String())
	return net.ParseIP(host)
}
