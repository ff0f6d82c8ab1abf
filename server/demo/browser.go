package demo

import (
	"encoding/hex"
	"fmt"
	"io"
	"net"
	"slices"

	"github.com/tradepost-crm/tradepost/crm"
	"github.com/tradepost-crm/tradepost/internal/auth"
	"github.com/tradepost-crm/tradepost/internal/simnet"
	"github.com/tradepost-crm/tradepost/server/config"
	"github.com/tradepost-crm/tradepost/server/demo/sample"
	"github.com/tradepost-crm/tradepost/server/httpapi"
)

// newSignInKeys returns a 128-bit secret for each sample user that has a sign-in link.
func newSignInKeys(random io.Reader) (map[sample.User]string, error) {
	keys := map[sample.User]string{}
	for _, user := range []sample.User{sample.Salesperson, sample.Admin} {
		var secret [16]byte
		if _, err := io.ReadFull(random, secret[:]); err != nil {
			return nil, fmt.Errorf("create sign-in link: %w", err)
		}
		keys[user] = hex.EncodeToString(secret[:])
	}
	return keys, nil
}

// signInLink returns the URL that signs the user in at the node.
func (m *Member) signInLink(user sample.User) string {
	return m.URL() + httpapi.DemoSignInPath + "?key=" + m.c.signInKeys[user]
}

// demoRoutes returns the configuration of the node's demo routes.
func (m *Member) demoRoutes() *config.Demo {
	d := &config.Demo{Users: map[string]crm.RecordID{}}
	for user, key := range m.c.signInKeys {
		d.Users[key] = user.ID
	}
	if m.c.mail != nil {
		d.MailCatcher = m.c.mail.URL
	}
	if m.Role == auth.RoleReplica {
		d.Online, d.SetOnline = m.online, m.setOnline
		d.Satellite = func() bool { return m.c.satellites.has(m.Location.Name) }
		d.SetSatellite = func(on bool) error { return m.c.satellites.set(m.Location.Name, on) }
	}
	return d
}

// online reports whether the node's city has a working link to the city of a master.
func (m *Member) online() bool {
	links := m.c.net.Links()
	return slices.ContainsFunc(m.c.Masters(), func(master *Member) bool {
		a, b := m.Location.Name, master.Location.Name
		return !slices.ContainsFunc(links, func(l simnet.Link) bool {
			return (l.A == a && l.B == b || l.A == b && l.B == a) && (l.CutAB || l.CutBA)
		})
	})
}

func (m *Member) setOnline(online bool) error {
	if online {
		return m.c.net.HealSite(m.Location.Name)
	}
	if err := m.c.Cut(m.Name); err != nil {
		return err
	}
	// Without a reset, the branch would report that it is online until its heartbeats time out.
	m.mu.Lock()
	defer m.mu.Unlock()
	m.host.ResetConnections()
	return nil
}

// checkLoopback refuses an HTTP address that other machines could reach.
func checkLoopback(addr string) error {
	host, _, _ := net.SplitHostPort(addr)
	if !net.ParseIP(host).IsLoopback() {
		return badOption("http", "sign-in links require a loopback address such as 127.0.0.1, not %q", addr)
	}
	return nil
}
