package rollout

import (
	"archive/tar"
	"cmp"
	"compress/gzip"
	"embed"
	"errors"
	"io"
	"net"
	"net/url"
	"path"
	"strings"
	"text/template"
	"time"

	"github.com/tradepost-crm/tradepost/client/api"
	"github.com/tradepost-crm/tradepost/configs/packaging"
	"github.com/tradepost-crm/tradepost/internal/auth"
)

//go:embed bundle
var bundleFiles embed.FS

// A Bundle holds everything a pending node needs to join, except the binary.
type Bundle struct {
	api.PendingNode
	JoinString string
	CreatedAt  time.Time
}

// JoinRole returns the role in which the node joins. A master joins as a non-voter and is promoted after
// verification.
func JoinRole(node api.PendingNode) auth.Role {
	if node.Master {
		return auth.RoleNonvoter
	}
	return auth.RoleReplica
}

// Write writes the bundle as a tar.gz with one directory, named after the site. The archive contains the
// join token, which is a secret.
func (b Bundle) Write(w io.Writer) error {
	files, err := b.files()
	if err != nil {
		return err
	}
	z := gzip.NewWriter(w)
	t := tar.NewWriter(z)
	for _, f := range files {
		if err := t.WriteHeader(&tar.Header{Name: path.Join(b.Site, f.name), Mode: f.mode, Size: int64(len(f.text)), ModTime: b.CreatedAt}); err != nil {
			return err
		}
		if _, err := io.WriteString(t, f.text); err != nil {
			return err
		}
	}
	return errors.Join(t.Close(), z.Close())
}

type bundleFile struct {
	name string
	mode int64
	text string
}

func (b Bundle) files() ([]bundleFile, error) {
	templates, err := template.ParseFS(bundleFiles, "bundle/*")
	if err != nil {
		return nil, err
	}
	u, err := url.Parse(b.URL)
	if err != nil {
		return nil, err
	}
	host, port := cmp.Or(u.Hostname(), b.Site), cmp.Or(u.Port(), "8400")
	data := map[string]any{
		"Node":    b.PendingNode,
		"Role":    JoinRole(b.PendingNode),
		"Port":    port,
		"TLS":     u.Scheme == "https" && u.Port() != "",
		"Sync":    net.JoinHostPort(host, "7400"),
		"Raft":    net.JoinHostPort(host, "7401"),
		"Program": packaging.Binary,
		"Config":  packaging.Config,
		"Etc":     path.Dir(packaging.Config),
		"Dir":     packaging.Dir,
		"User":    packaging.User,
		"Image":   packaging.Image,
	}
	files := []bundleFile{{name: "tradepost.yaml", mode: 0o644}, {name: "install.sh", mode: 0o755}, {name: "container.sh", mode: 0o755}}
	for i, f := range files {
		var text strings.Builder
		if err := templates.ExecuteTemplate(&text, f.name, data); err != nil {
			return nil, err
		}
		files[i].text = text.String()
	}
	return append(files, bundleFile{"join.txt", 0o600, b.JoinString + "\n"},
		bundleFile{"tradepost.service", 0o644, packaging.Unit}, bundleFile{"tradepost.sysusers", 0o644, packaging.SysusersFile}), nil
}
