package syncproto

import (
	"fmt"
	"log/slog"

	"github.com/tradepost-crm/tradepost/crm"
)

// A Join requests admission with a one-time token. A new node sends it as the only frame on a dedicated
// connection.
type Join struct {
	TokenID string
	Secret  [16]byte
	CSR     []byte // certificate request, DER
	Role    string // must match the token's role
	City    string
	Sync    string // host:port at which other nodes reach this one; "" if unreachable
	URL     string
	Raft    string // masters only

	Protocol uint16 // the newest protocol version that the node supports; 0 if it reports that later
	Check    bool   // a master asks only for a check of its ports; the reply is JoinChecked
}

// Kind returns KindJoin.
func (*Join) Kind() Kind { return KindJoin }

// String keeps the secret out of logs.
func (f *Join) String() string { return "join with token " + f.TokenID }

// LogValue returns the result of String, so that secrets are not logged.
func (f *Join) LogValue() slog.Value { return slog.StringValue(f.String()) }

func (f *Join) fields(c *codec) {
	c.text("token_id", &f.TokenID, maxName)
	c.fixed("secret", f.Secret[:])
	c.bytes("csr", &f.CSR, 1, maxDER)
	c.text("role", &f.Role, maxName)
	c.text("city", &f.City, maxName)
	c.text("sync", &f.Sync, maxAddress)
	c.text("url", &f.URL, maxAddress)
	c.text("raft", &f.Raft, maxAddress)
	number(c, "protocol", &f.Protocol)
	c.flag("check", &f.Check)
}

// JoinChecked says that the sender has reached both ports of a joining master.
type JoinChecked struct {
	Masters []MasterPorts // the sender, then the other masters that it can reach
}

// MasterPorts are the addresses of a master, as host:port.
type MasterPorts struct {
	Node       crm.NodeID
	Sync, Raft string
}

// Kind returns KindChecked.
func (*JoinChecked) Kind() Kind { return KindChecked }

func (f *JoinChecked) fields(c *codec) {
	walkList(c, "masters", &f.Masters, maxAddressCount, 3, func(m *MasterPorts) {
		number(c, "node", &m.Node)
		c.text("sync", &m.Sync, maxAddress)
		c.text("raft", &m.Raft, maxAddress)
	})
}

// Joined is the reply that admits a node.
type Joined struct {
	Cluster   string
	Node      crm.NodeID
	Cert      []byte // the node's certificate, DER
	CACert    []byte // DER
	CAKey     []byte // DER; masters only, else empty
	GossipKey []byte // empty if the node does not gossip
	Masters   []string
	Site      string
	Timeline  uint64
	RaftPeers []RaftPeer // masters only
}

// A RaftPeer is a voter and the address of its Raft port.
type RaftPeer struct {
	Node    crm.NodeID
	Address string // host:port
}

// Kind returns KindJoined.
func (*Joined) Kind() Kind { return KindJoined }

// String keeps the keys out of logs.
func (f *Joined) String() string { return fmt.Sprintf("joined %s as node %d", f.Cluster, f.Node) }

// LogValue returns the result of String, so that secrets are not logged.
func (f *Joined) LogValue() slog.Value { return slog.StringValue(f.String()) }

func (f *Joined) fields(c *codec) {
	c.text("cluster", &f.Cluster, maxName)
	number(c, "node", &f.Node)
	c.bytes("cert", &f.Cert, 1, maxDER)
	c.bytes("ca_cert", &f.CACert, 1, maxDER)
	c.bytes("ca_key", &f.CAKey, 0, maxDER)
	c.bytes("gossip_key", &f.GossipKey, 0, maxSecret)
	c.addresses("masters", &f.Masters)
	c.text("site", &f.Site, maxName)
	number(c, "timeline", &f.Timeline)
	walkList(c, "raft_peers", &f.RaftPeers, maxAddressCount, 2, func(p *RaftPeer) {
		number(c, "node", &p.Node)
		c.text("address", &p.Address, maxAddress)
	})
}
