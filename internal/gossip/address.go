package gossip

import (
	"crypto/sha256"
	"net"
	"net/netip"
	"strconv"
)

const (
	syntheticPrefix = 0xfd // fd00::/8, unique local addresses
	fallbackPort    = 7946 // for an address that has no port number
	maxAddresses    = 4096 // maximum entries in an addressBook
)

// syntheticAddr returns the IP and port that memberlist uses for addr. An IP:port is returned as is. Any
// other address maps to an IP in fd00::/8 derived from its SHA-256, and keeps its port. The port is never
// 0, which memberlist would replace.
func syntheticAddr(addr string) (net.IP, uint16) {
	if ap, err := netip.ParseAddrPort(addr); err == nil && ap.Addr().Zone() == "" && ap.Port() != 0 {
		return ap.Addr().Unmap().AsSlice(), ap.Port()
	}
	sum := sha256.Sum256([]byte(addr))
	ip := net.IP(append([]byte{syntheticPrefix}, sum[:net.IPv6len-1]...))
	return ip, portOf(addr)
}

func portOf(addr string) uint16 {
	_, text, err := net.SplitHostPort(addr)
	if err != nil {
		return fallbackPort
	}
	port, err := strconv.ParseUint(text, 10, 16)
	if err != nil || port == 0 {
		return fallbackPort
	}
	return uint16(port)
}

// An addressBook maps a synthetic host:port back to the real address. It holds at most maxAddresses
// entries and evicts an arbitrary one when full. Addresses come only from seeds and from announcements
// encrypted with the cluster key, and the next announcement restores an evicted one.
type addressBook map[string]string

// add records addr and returns its synthetic host:port.
func (b addressBook) add(addr string) string {
	ip, port := syntheticAddr(addr)
	hostPort := net.JoinHostPort(ip.String(), strconv.Itoa(int(port)))
	if hostPort == addr {
		return hostPort
	}
	if _, ok := b[hostPort]; !ok && len(b) >= maxAddresses {
		for evicted := range b {
			delete(b, evicted)
			break
		}
	}
	b[hostPort] = addr
	return hostPort
}

// realAddr returns the real address for hostPort, or hostPort itself if there is no entry.
func (b addressBook) realAddr(hostPort string) string {
	if addr, ok := b[hostPort]; ok {
		return addr
	}
	return hostPort
}

// opaqueAddr is the net.Addr of a network that is not UDP.
type opaqueAddr string

func (opaqueAddr) Network() string  { return "gossip" }
func (a opaqueAddr) String() string { return string(a) }
