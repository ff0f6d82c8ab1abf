package e2e

import (
	"context"
	"net"
	"net/http"
	"path/filepath"

	"github.com/tradepost-crm/tradepost/client"
	"github.com/tradepost-crm/tradepost/server"
)

// A Host is a `tradepost org serve` process with default settings.
type Host struct {
	*Process
	Operator *client.Client // has the host's own address and token; set by Start
}

// NewHost prepares a host with a directory under base.
func NewHost(bin, base string) (*Host, error) {
	p, err := newProcess(bin, base, "host", Location{})
	if err != nil {
		return nil, err
	}
	p.verb = "org serve"
	p.client = &http.Client{Transport: &http.Transport{MaxIdleConnsPerHost: 256, DialContext: func(ctx context.Context, network, _ string) (net.Conn, error) {
		return new(net.Dialer).DialContext(ctx, network, p.httpAddr)
	}}}
	return &Host{Process: p}, nil
}

// Start starts the process and waits until it serves. The caller must stop it, even after an error.
func (h *Host) Start(ctx context.Context) error {
	if err := h.Process.Start(); err != nil {
		return err
	}
	return Await(ctx, "the host to start", func() (bool, error) {
		c, err := h.Client()
		h.Operator = c
		return err == nil && c.Do(ctx, "GET", "/readyz", nil, nil) == nil, nil
	})
}

// PID returns the ID of the process.
func (h *Host) PID() int { return h.cmd.Process.Pid }

// OrgClient returns a client for an organization, with its operator's token.
func (h *Host) OrgClient(name string) (*client.Client, error) {
	token, err := server.ReadAdminToken(filepath.Join(h.Dir, "orgs", name, "node"))
	return &client.Client{BaseURL: "http://" + name + ".localhost", Token: token, HTTP: h.client}, err
}
