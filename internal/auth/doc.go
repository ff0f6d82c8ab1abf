// Package auth authenticates callers: the node at the other end of a connection, and the owner of the
// bearer token in an HTTP request. Authorization happens elsewhere.
//
// Each cluster has its own certificate authority ([CA]). It signs one certificate per node, which carries
// the node's [Identity] as a URI:
//
//	spiffe://<cluster>/master/<site>/<node>
//	spiffe://<cluster>/replica/<site>/<node>
//
// Nodes use mutual TLS 1.3, and both sides check the chain, validity period, cluster and protocol
// ([ServerTLS], [ClientTLS]). A node is identified by its certificate, never by its address.
//
// A new node obtains its certificate with a [JoinString], which an operator copies from a master to the
// new machine. It contains the masters' endpoints, the SHA-256 of the cluster's CA key, with which the
// node authenticates the cluster ([PinnedTLS]), and a single-use secret, with which the cluster
// authenticates the node ([JoinToken]):
//
//	js, err := auth.ParseJoinString(pasted)
//	conn, err := tls.Dial("tcp", js.Endpoints[0], auth.PinnedTLS(js.CAPin, time.Now, auth.ALPNJoin))
//	ca, err := auth.PinnedCA(conn.ConnectionState(), js.CAPin)
//	key, err := auth.NewKey()
//	request, err := auth.NewCSR(key) // sent with the token; the master returns ca.Sign's result
//	node, err := auth.NewNodeCert(certDER, key)
//	err = errors.Join(auth.WriteCACert(dir, ca), auth.WriteNodeCert(dir, node))
//
// Files in a node's directory:
//
//	ca.crt         0644  the cluster CA's certificate, on every node
//	ca.key         0600  its private key, on masters only
//	node.crt       0644  this node's certificate
//	node.key       0600  its private key
//	tokens.json    0600  hashed bearer tokens for the HTTP API
//	sessions.json  0600  user sessions on this node, with hashed secrets
//	uses.json      0644  when each service account was last used
//
// Users authenticate with a password ([Passwords]), a code from an authenticator app ([TOTP]) or a method
// from package identity. A [Throttle] limits the rate of attempts.
//
// On Unix, a secret file that other users can read is rejected.
//
// The package starts no goroutines. [Tokens], [UsageLog], [NodeCert], [Sessions], [Passwords] and [Throttle] are
// safe for concurrent use. The other types are immutable, except for [LeaseTimer], which its owner
// modifies. Every actionable error is an [*Error] with a stable code and a remedy. No error contains a
// secret.
package auth
