package server

import (
	"crypto/rand"
	"encoding/base64"
	"net"
	"testing"
	"time"

	"github.com/tradepost-crm/tradepost/client/api"
)

// A slowListener's connections receive 50 kB per second of virtual time.
type slowListener struct{ net.Listener }

func (l slowListener) Accept() (net.Conn, error) {
	c, err := l.Listener.Accept()
	return slowConn{c}, err
}

type slowConn struct{ net.Conn }

func (c slowConn) Read(b []byte) (int, error) {
	n, err := c.Conn.Read(b)
	passTime(time.Duration(n/500) * 10 * time.Millisecond)
	return n, err
}

func TestEmail_CanceledOfflineIsNotSent(t *testing.T) {
	runSlowCampaignTest(t, func(c *campaignTest) {
		c.hq.stop()
		account, emails := c.branch.mustCreate(c.T, "account", api.Fields{"name": "Offline"}), c.branch.api.Emails()
		send := func(subject string) string {
			m, err := emails.Create(c.Context(), api.NewEmail{Entity: "account", Record: account, To: []string{"rui@acme.test"}, Subject: subject})
			must(c, err)
			return m.ID
		}
		send("Kept")
		canceled := send("Canceled")
		for range 100 {
			passTime(time.Second)
			text := make([]byte, 11_000)
			rand.Read(text)
			at, body := time.Now().Format(time.RFC3339), base64.StdEncoding.EncodeToString(text)
			c.branch.mustCreate(c.T, "activity", api.Fields{"kind": "note", "account": account, "at": at, "body": body})
		}
		c.ok(emails.Cancel(c.Context(), canceled))
		passTime(time.Minute)

		listen := testEnv.Listen
		testEnv.Listen = func(addr string) (net.Listener, error) {
			l, err := listen(addr)
			return slowListener{l}, err
		}
		c.hq = startNode(c.T, c.hq.settings)
		passTime(3 * time.Minute)
		_, subjects := c.received()
		c.want(subjects, "[Kept]")
	})
}

func TestEmail_OnlyAMasterReportsAMissingServer(t *testing.T) {
	if testing.Short() {
		t.Skip("starts two nodes")
	}
	inVirtualTime(t, func(t *testing.T) {
		hq, branch := newPair(t)
		for n, want := range map[*testNode]bool{hq: true, branch: false} {
			draft, err := n.api.Emails().Compose(t.Context(), "account", n.mustCreate(t, "account", api.Fields{"name": "Pumps"}), "")
			if err != nil || draft.NoServer != want {
				t.Errorf("got %+v, %v, want NoServer %v", draft, err, want)
			}
		}
	})
}
