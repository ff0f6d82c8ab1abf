package datadir

import (
	"encoding/json"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"

	"github.com/tradepost-crm/tradepost/crm"
	"github.com/tradepost-crm/tradepost/internal/atomicfile"
	"github.com/tradepost-crm/tradepost/internal/auth"
	"github.com/tradepost-crm/tradepost/internal/fscrypt"
	"github.com/tradepost-crm/tradepost/server/config"
)

// IdentityFiles are the files that, together with node.json, a restored master needs so that the branches
// accept it as the same node.
var IdentityFiles = []string{"ca.crt", "ca.key", "node.crt", "node.key", "gossip.key", "tokens.json", "admin.token", ErasedFile}

// CopyIdentity copies node.json and IdentityFiles between data directories. It does not overwrite an
// existing ErasedFile, which is newer than the saved one.
func CopyIdentity(from, to string) error {
	id, err := ReadIdentity(from)
	if err != nil {
		return err
	}
	for _, name := range IdentityFiles {
		b, err := os.ReadFile(filepath.Join(from, name))
		if errors.Is(err, fs.ErrNotExist) || name == ErasedFile && PathExists(filepath.Join(to, name)) {
			continue
		}
		if err == nil {
			err = atomicfile.Write(filepath.Join(to, name), b, 0o600)
		}
		if err != nil {
			return err
		}
	}
	id.Bootstrap = false // otherwise the copy would bootstrap an empty cluster
	return WriteIdentity(to, id)
}

// Files of a directory that is moving to or from a host, or has moved to one.
const (
	MoveFile             = "move.json"          // identifies the move
	DisabledIdentityFile = "node.disabled.json" // node.json, renamed so that the node cannot start
)

// checkNotMoved returns an error if dir, which has no node.json, belongs to a move.
func checkNotMoved(op, dir string) error {
	if !PathExists(filepath.Join(dir, MoveFile)) {
		return nil
	}
	return Errorf(op, dir, "this node has moved to a host, or its move is unfinished; to finish it, repeat `tradepost org move`")
}

// directoryFormat is the version of the data directory as a whole. It is stored in node.json, which every command reads
// before it changes anything.
const directoryFormat = 2

// An Identity is the content of node.json.
type Identity struct {
	Format    int        `json:"format"`
	Cluster   string     `json:"cluster"`
	Role      auth.Role  `json:"role"`
	Site      string     `json:"site"`
	Node      crm.NodeID `json:"node"`
	Masters   []string   `json:"masters"`              // sync addresses known at join time
	RaftPeers []string   `json:"raft_peers,omitempty"` // masters only: the other masters' Raft addresses at join time
	Bootstrap bool       `json:"bootstrap,omitempty"`  // set on the first master until it has bootstrapped the cluster
	City      string     `json:"city,omitempty"`       // from init or join; used if the settings have no city
	Country   string     `json:"country,omitempty"`    // country of City

	// MasterURLs has the masters' HTTPS URLs by sync address. Only a replica has them, and it keeps them up to date.
	MasterURLs map[string]string `json:"master_urls,omitempty"`

	JoinTokenID string `json:"join_token_id,omitempty"` // lets a repeated join recognize its node
	RecoveryKey string `json:"recovery_key,omitempty"`  // the public key from init, for the first keyring
	RaftAddress string `json:"raft_address,omitempty"`  // masters only: the address that it joined with
}

// Errorf returns an error with code invalid about the file or directory named item.
func Errorf(op, item, format string, args ...any) error {
	return &crm.Error{Code: crm.CodeInvalid, Op: op, Item: item, Message: fmt.Sprintf(format, args...)}
}

// HasNode reports whether dir contains a node. It also returns true if dir cannot be read.
func HasNode(dir string) bool { return !Missing(filepath.Join(dir, "node.json")) }

// Prepare creates the data directory. It fails if the directory already contains a node.
func Prepare(op, dir string) error {
	if err := checkPlatform(op); err != nil {
		return err
	}
	if _, err := os.Stat(filepath.Join(dir, "node.json")); err == nil {
		return Errorf(op, dir, "the directory already contains a node; start it with `tradepost serve --dir %s`, or choose another directory", dir)
	}
	if err := checkNotMoved(op, dir); err != nil {
		return err
	}
	if err := MakeDir(dir); err != nil {
		return Errorf(op, dir, "cannot create the directory: %v", err)
	}
	return nil
}

// MakeDir creates dir and any missing parents, and fsyncs the new directory entries.
func MakeDir(dir string) error {
	var parents []string
	for d := filepath.Clean(dir); ; d = filepath.Dir(d) {
		if _, err := os.Stat(d); !errors.Is(err, fs.ErrNotExist) {
			break
		}
		parents = append(parents, filepath.Dir(d))
	}
	if err := os.MkdirAll(dir, 0o700); err != nil {
		return err
	}
	for _, d := range parents {
		if err := atomicfile.SyncDir(d); err != nil {
			return err
		}
	}
	return nil
}

// WriteIdentity writes node.json durably. Call it last: the file's presence marks the directory as
// complete.
func WriteIdentity(dir string, id Identity) error {
	id.Format = directoryFormat
	b, err := json.MarshalIndent(id, "", "  ")
	if err != nil {
		return err
	}
	return atomicfile.Write(filepath.Join(dir, "node.json"), append(b, '\n'), 0o600)
}

const olderFormat = "the data directory has format %d, but this build reads only format %d; nothing was changed: " +
	"export the data with the build that wrote it, and import it into a new cluster"

// ReadIdentity reads a directory's node.json. The error has code format if the directory is in an older or newer format.
func ReadIdentity(dir string) (Identity, error) {
	const op = "open node"
	if err := checkPlatform(op); err != nil {
		return Identity{}, err
	}
	path := filepath.Join(dir, "node.json")
	b, err := os.ReadFile(path)
	if errors.Is(err, fs.ErrNotExist) {
		if err := checkNotMoved(op, dir); err != nil {
			return Identity{}, err
		}
		return Identity{}, Errorf(op, dir, "no node in this directory; "+
			"create one with `tradepost init` (first master) or `tradepost join`; "+
			"to recover a lost node, restore its identity files first (docs/operations/backup.md)")
	}
	if err != nil {
		return Identity{}, Errorf(op, path, "%v", err)
	}
	var id Identity
	err = json.Unmarshal(b, &id)
	switch {
	case err == nil && id.Format > directoryFormat:
		message := fmt.Sprintf("format %d was written by a newer version of tradepost; upgrade this binary", id.Format)
		return Identity{}, &crm.Error{Code: crm.CodeFormat, Op: op, Item: path, Message: message}
	case err == nil && id.Format > 0 && id.Format < directoryFormat:
		return Identity{}, &crm.Error{Code: crm.CodeFormat, Op: op, Item: dir, Message: fmt.Sprintf(olderFormat, id.Format, directoryFormat)}
	case err == nil:
		err = id.validate()
	}
	if err != nil {
		message := fmt.Sprintf("the file is corrupt (%v); restore it from your saved copy; otherwise %s", err, crm.ReplaceNodeAdvice)
		return Identity{}, &crm.Error{Code: crm.CodeCorrupt, Op: op, Item: path, Message: message}
	}
	return id, nil
}

func (id Identity) validate() error {
	switch {
	case id.Format != directoryFormat:
		return fmt.Errorf("format %d does not exist", id.Format)
	case id.Role != auth.RoleMaster && id.Role != auth.RoleReplica:
		return fmt.Errorf("role %q is neither master nor replica", id.Role)
	case id.Cluster == "" || id.Site == "" || id.Node == 0:
		return errors.New("cluster, site or node is missing")
	}
	return nil
}

// CheckCertificate returns an error unless the certificate belongs to this node.
func (id Identity) CheckCertificate(cert auth.Identity) error {
	want := auth.Identity{Cluster: id.Cluster, Role: id.Role, Site: id.Site, Node: uint32(id.Node)}
	if cert == want {
		return nil
	}
	message := fmt.Sprintf("the certificate is for %s, but node.json is for %s: "+
		"the directory mixes files of two nodes; restore the saved identity files of one node",
		cert, want)
	return &crm.Error{Code: crm.CodeInvalid, Op: "open node", Item: "node.crt", Message: message}
}

// NewAdminToken creates or replaces the operator's bearer token, and writes it to admin.token for the local CLI.
func NewAdminToken(dir string, env config.Env) (string, error) {
	token, err := auth.NewBearer(env.Rand)
	if err != nil {
		return "", err
	}
	tokens, err := auth.LoadTokens(fscrypt.DataPath(dir))
	if err != nil {
		return "", err
	}
	if err := tokens.Remove("admin"); err != nil && auth.CodeOf(err) != auth.CodeTokenInvalid {
		return "", err
	}
	if err := tokens.Add("admin", "admin", token, env.Now()); err != nil {
		return "", err
	}
	return token, atomicfile.Write(filepath.Join(dir, "admin.token"), []byte(token+"\n"), 0o600)
}

// LoadCredentials returns the CA and the certificate of the master in s.Dir. If the certificate is not
// valid now, as in an old backup, it is renewed in memory.
func LoadCredentials(s config.Settings, id Identity, env config.Env) (*auth.CA, *auth.NodeCert, error) {
	ca, err := auth.LoadCA(s.Dir)
	if err != nil {
		return nil, nil, err
	}
	cert, err := auth.LoadNodeCert(s.Dir, ca.Cert)
	if err != nil {
		return nil, nil, err
	}
	if now := env.Now(); !cert.ValidAt(now) {
		der, err := ca.Reissue(cert.Cert, now, now)
		if err == nil {
			err = cert.Renew(der, ca.Cert, now)
		}
		if err != nil {
			return nil, nil, err
		}
	}
	return ca, cert, id.CheckCertificate(cert.Identity)
}
