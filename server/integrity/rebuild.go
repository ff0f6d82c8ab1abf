package integrity

import (
	"crypto/rand"
	"crypto/x509"
	"encoding/pem"
	"errors"
	"io/fs"
	"log/slog"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"syscall"

	"github.com/tradepost-crm/tradepost/app/plugin"
	"github.com/tradepost-crm/tradepost/crm"
	"github.com/tradepost-crm/tradepost/internal/atomicfile"
	"github.com/tradepost-crm/tradepost/internal/auth"
	"github.com/tradepost-crm/tradepost/server/config"
	"github.com/tradepost-crm/tradepost/server/datadir"
)

// CodeFileRebuilt is the code of the alert about a file that [Rebuild] replaced.
const CodeFileRebuilt crm.Code = "file_rebuilt"

// DamagedSuffix is added to the name of a damaged file that is set aside.
const DamagedSuffix = ".damaged"

// pendingSuffix takes the place of DamagedSuffix until the replacement is complete.
const pendingSuffix = DamagedSuffix + "-pending"

// A rebuildable is a file without which a node is safe to run.
type rebuildable struct {
	path    string
	check   func(content []byte) error
	effect  string       // of its loss, and what to do
	replace func() error // nil if the node creates the file when it needs it
}

// Rebuild sets aside the damaged files that a node can do without, before the node opens them. It logs and returns a
// message for each. No replacement grants access that the original did not. Files that are only caches, and the
// databases and audit logs, are handled where they are opened.
func Rebuild(s config.Settings, id datadir.Identity, env config.Env) []string {
	checkSessions := func(dir string) func([]byte) error {
		return func([]byte) error { return errorOf(auth.LoadSessions(dir, 0, 0)) }
	}
	portal, plugins := s.DataPath(datadir.PortalDir), s.DataPath("plugins.json")
	files := append(tokenFiles(s, env), []rebuildable{
		{path: s.DataPath("sessions.json"), check: checkSessions(s.DataPath()), effect: "users must sign in again"},
		{path: filepath.Join(portal, "sessions.json"), check: checkSessions(portal), effect: "portal customers must sign in again"},
		{path: s.DataPath("uses.json"), check: func([]byte) error { return errorOf(auth.LoadUsageLog(s.DataPath())) },
			effect: "reactivate any service account that this node now refuses as idle"},
		{path: plugins, check: func([]byte) error { return errorOf(plugin.OpenVersions(plugins)) },
			effect: "a plug-in whose update is still downloading does not run until it arrives"},
		{path: s.Path(datadir.ErasedFile), check: checkErased, replace: func() error { return salvageErased(s) },
			effect: "the node lists the erased persons again from its database"},
		{path: s.Path("gossip.key"), check: checkGossipKey, replace: func() error { return replaceGossipKey(s) },
			effect: "the node gossips with the current keys from the masters"},
	}...)
	if id.Role == auth.RoleMaster {
		files = append(files,
			rebuildable{path: s.Path("gossip.ring"), check: func([]byte) error { return checkGossipRing(s, env) },
				effect: "the master fetches or creates new gossip keys"},
			rebuildable{path: s.Path("node.crt"), check: checkCertificate, replace: func() error { return reissue(s, id, env) },
				effect: "the master issued itself a new certificate"})
	}
	return rebuild(files, env.Logger)
}

// RebuildHost is [Rebuild] for the files of a host itself.
func RebuildHost(s config.Settings, env config.Env) { rebuild(tokenFiles(s, env), env.Logger) }

func rebuild(files []rebuildable, log *slog.Logger) (messages []string) {
	for _, f := range files {
		aside := f.path + DamagedSuffix
		content, err := os.ReadFile(f.path)
		switch {
		case errors.Is(err, fs.ErrNotExist) && f.replace != nil && datadir.PathExists(f.path+pendingSuffix):
			err = nil // a crash or a full disk interrupted the last attempt
		case errors.Is(err, syscall.EIO), err == nil && isDamage(f.check(content)):
			err = os.Rename(f.path, f.path+pendingSuffix)
		default: // wrong permissions are no damage; opening the file reports them
			continue
		}
		if err == nil && f.replace != nil {
			err = f.replace()
		}
		if err == nil {
			err = os.Rename(f.path+pendingSuffix, aside)
		}
		if err != nil {
			log.Error("failed to rebuild a damaged file; check the disk, and restart", "file", f.path, "error", err)
			continue
		}
		log.Warn("set aside a damaged file; "+f.effect, "file", aside)
		messages = append(messages, "the file "+filepath.Base(f.path)+" was damaged and has been set aside; "+f.effect)
	}
	return messages
}

func isDamage(err error) bool { return err != nil && auth.CodeOf(err) != auth.CodeFileExposed }

func errorOf[T any](_ T, err error) error { return err }

var errMalformed = errors.New("malformed")

// tokenFiles rebuilds each of the two files from the other, so that the operator of the machine keeps access.
func tokenFiles(s config.Settings, env config.Env) []rebuildable {
	register := func() error {
		content, _ := os.ReadFile(s.Path("admin.token"))
		token, err := adminToken(content)
		if err != nil {
			return nil // it was deleted on purpose, or is rebuilt next
		}
		tokens, err := auth.LoadTokens(s.DataPath())
		if err != nil {
			return err
		}
		return tokens.Add("admin", "admin", token, env.Now())
	}
	return []rebuildable{
		{path: s.DataPath("tokens.json"), check: func([]byte) error { return errorOf(auth.LoadTokens(s.DataPath())) },
			replace: register, effect: "only admin.token still works, so issue the other API tokens of this node again"},
		{path: s.Path("admin.token"), check: func(content []byte) error { return errorOf(adminToken(content)) },
			replace: func() error { return errorOf(datadir.NewAdminToken(s.Dir, env)) },
			effect:  "it has a new token, and copies of the old one no longer work"},
	}
}

func adminToken(content []byte) (string, error) {
	for line := range strings.Lines(string(content)) { // other lines may have the tokens of other nodes
		if token := strings.TrimSpace(line); errorOf(auth.HashAuthorization("Bearer "+token)) == nil {
			return token, nil
		}
	}
	return "", errMalformed
}

func isMalformedErasure(line string) bool {
	return slices.ContainsFunc(strings.Split(line, ","), func(subject string) bool {
		_, id, _ := strings.Cut(subject, ":")
		return subject != "" && errorOf(crm.ParseRecordID(id)) != nil
	})
}

func checkErased(content []byte) error {
	if slices.ContainsFunc(strings.Fields(string(content)), isMalformedErasure) {
		return errMalformed
	}
	return nil
}

// salvageErased keeps the intact lines, which a restored database may lack.
func salvageErased(s config.Settings) error {
	content, _ := os.ReadFile(s.Path(datadir.ErasedFile + pendingSuffix))
	return datadir.AddErased(s, slices.DeleteFunc(strings.Fields(string(content)), isMalformedErasure))
}

const gossipKeyBytes = 32

// replaceGossipKey writes a key that no other node has. A node uses it only until it has the rotated keys.
func replaceGossipKey(s config.Settings) error {
	key := make([]byte, gossipKeyBytes)
	rand.Read(key)
	return atomicfile.Write(s.Path("gossip.key"), key, 0o600)
}

func checkGossipKey(key []byte) error {
	if len(key) != gossipKeyBytes {
		return errMalformed
	}
	return nil
}

// checkGossipRing does not blame the file for a wrong seal.key, which makes the other keyring unreadable too.
func checkGossipRing(s config.Settings, env config.Env) error {
	if errorOf(datadir.ReadKeyring(s.Dir)) != nil {
		return nil
	}
	return errorOf(datadir.OpenKeyring(s.Dir, "gossip.ring", env.Now))
}

func checkCertificate(content []byte) error {
	block, _ := pem.Decode(content)
	if block == nil {
		return errMalformed
	}
	return errorOf(x509.ParseCertificate(block.Bytes))
}

func reissue(s config.Settings, id datadir.Identity, env config.Env) error {
	ca, err := auth.LoadCA(s.Dir)
	if err != nil {
		return err
	}
	return ca.RecreateNodeCert(s.Dir, auth.Identity{Cluster: id.Cluster, Role: id.Role, Site: id.Site, Node: uint32(id.Node)}, env.Now())
}
