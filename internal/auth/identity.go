package auth

import (
	"crypto/tls"
	"crypto/x509"
	"fmt"
	"net/url"
	"strconv"
	"strings"
)

// A Role is a node's role in its cluster.
type Role string

// The roles.
const (
	RoleMaster  Role = "master"  // Raft voter or non-voting master
	RoleReplica Role = "replica" // branch office node

	// Only join tokens have these roles. See [Role.AssignedRole].
	RoleNonvoter Role = "nonvoter" // a master that joins without a vote
	RoleRelay    Role = "relay"    // a replica that serves other replicas
)

// AssignedRole returns the role in the identity of a node that joins as r.
func (r Role) AssignedRole() Role {
	switch r {
	case RoleNonvoter:
		return RoleMaster
	case RoleRelay:
		return RoleReplica
	}
	return r
}

// An Identity names one node for the lifetime of the cluster. It is certified by the cluster CA and
// contains no address.
type Identity struct {
	Cluster string // see ValidateCluster
	Role    Role
	Site    string // see ValidateSite
	Node    uint32 // starts at 1; 0 is invalid
}

const (
	uriScheme     = "spiffe://"
	maxClusterLen = 46 // with the prefix "tradepost cluster ", fits X.520's 64-character common name
	maxSiteLen    = 63
)

// String returns the URI of id, as it appears in the node's certificate.
func (id Identity) String() string {
	return fmt.Sprintf("%s%s/%s/%s/%d", uriScheme, id.Cluster, id.Role, id.Site, id.Node)
}

// ServerName returns the DNS name in id's certificate. It is never resolved, and exists only for TLS
// clients that require a name.
func (id Identity) ServerName() string {
	return fmt.Sprintf("node-%d.%s.tradepost", id.Node, id.Cluster)
}

// Validate returns an [*Error] if any field of id is invalid.
func (id Identity) Validate() error {
	if err := ValidateCluster(id.Cluster); err != nil {
		return err
	}
	if id.Role != RoleMaster && id.Role != RoleReplica {
		return newError(CodeIdentityInvalid, "role %q is unknown: use %q or %q", id.Role, RoleMaster, RoleReplica)
	}
	if err := ValidateSite(id.Site); err != nil {
		return err
	}
	if id.Node == 0 {
		return newError(CodeIdentityInvalid, "node 0 does not exist: number nodes from 1")
	}
	return nil
}

// ValidateSite returns an [*Error] unless name is 1 to 63 lower-case letters a-z, digits and dashes,
// starting with a letter.
func ValidateSite(name string) error {
	if len(name) < 1 || len(name) > maxSiteLen || !isLower(name[0]) || !hasOnlyLabelChars(name) {
		return newError(CodeIdentityInvalid,
			"site %.70q is not a site name: use 1 to %d lower-case letters, digits and dashes, starting with a letter", name, maxSiteLen)
	}
	return nil
}

// ValidateCluster returns an [*Error] unless id is 1 to 46 lower-case letters a-z, digits and dashes, with
// no dash at either end. A UUID is valid.
func ValidateCluster(id string) error {
	if len(id) < 1 || len(id) > maxClusterLen || id[0] == '-' || id[len(id)-1] == '-' || !hasOnlyLabelChars(id) {
		return newError(CodeIdentityInvalid,
			"cluster %.70q is not a cluster id: use 1 to %d lower-case letters, digits and dashes, with no dash at either end", id, maxClusterLen)
	}
	return nil
}

func isLower(c byte) bool { return 'a' <= c && c <= 'z' }

func hasOnlyLabelChars(s string) bool {
	for i := range len(s) {
		if c := s[i]; !isLower(c) && (c < '0' || c > '9') && c != '-' {
			return false
		}
	}
	return true
}

// ParseIdentity parses the output of [Identity.String]. It accepts only the canonical form: no different
// case, leading zeros, query or trailing text.
func ParseIdentity(uri string) (Identity, error) {
	errInvalid := newError(CodeIdentityInvalid,
		"%.200q is not a node identity: expected spiffe://<cluster>/master/<site>/<node> or spiffe://<cluster>/replica/<site>/<node>", uri)
	rest, ok := strings.CutPrefix(uri, uriScheme)
	parts := strings.SplitN(rest, "/", 5)
	if !ok || len(parts) != 4 {
		return Identity{}, errInvalid
	}
	node, err := strconv.ParseUint(parts[3], 10, 32)
	if err != nil {
		return Identity{}, errInvalid
	}
	id := Identity{Cluster: parts[0], Role: Role(parts[1]), Site: parts[2], Node: uint32(node)}
	if err := id.Validate(); err != nil {
		return Identity{}, err
	}
	if id.String() != uri {
		return Identity{}, errInvalid
	}
	return id, nil
}

// PeerIdentity returns the identity of the peer. The connection must use a TLS configuration from this
// package, or the peer is unverified. It returns an [*Error] with [CodeCertMissing] if the peer presented
// no certificate, as a joining node does.
func PeerIdentity(state tls.ConnectionState) (Identity, error) {
	if len(state.PeerCertificates) == 0 {
		return Identity{}, newError(CodeCertMissing, "the peer presented no certificate: it must join the cluster first")
	}
	return certIdentity(state.PeerCertificates[0])
}

func certIdentity(cert *x509.Certificate) (Identity, error) {
	if len(cert.URIs) != 1 {
		return Identity{}, newError(CodeCertInvalid,
			"certificate %q is not a node certificate (it has %d URI names, want 1): use the certificate the cluster issued", cert.Subject, len(cert.URIs))
	}
	return ParseIdentity(cert.URIs[0].String())
}

func (id Identity) url() *url.URL {
	return &url.URL{Scheme: "spiffe", Host: id.Cluster, Path: fmt.Sprintf("/%s/%s/%d", id.Role, id.Site, id.Node)}
}

// ExpectMaster rejects any identity that is not a master. It can be passed to [ClientTLS].
func ExpectMaster(id Identity) error {
	if id.Role != RoleMaster {
		return newError(CodeWrongRole, "%s is a %s, but a master is required: check the address", id, id.Role)
	}
	return nil
}
