package channel_test

import (
	"crypto/rand"
	"encoding/base64"
	"net"
	"testing"
	"time"

	"github.com/tradepost-crm/tradepost/client/api"
	"github.com/tradepost-crm/tradepost/server/servertest"
	"github.com/tradepost-crm/tradepost/test/smtpsink"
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
	servertest.PassTime(time.Duration(n/500) * 10 * time.Millisecond)
	return n, err
}

func TestEmail_CanceledOfflineIsNotSent(t *testing.T) {
	if testing.Short() {
		t.Skip("starts two nodes")
	}
	sink := smtpsink.New(t, nil, false, nil)
	servertest.InVirtualTime(t, func(t *testing.T) {
		hq, branch := servertest.NewPair(t)
		hq.SetMailServer(t, sink.Addr, "crm@example.com")
		hq.Stop()
		account, emails := branch.Create(t, "account", api.Fields{"name": "Offline"}), branch.Client.Emails()
		send := func(subject string) string {
			m, err := emails.Create(t.Context(), api.NewEmail{Entity: "account", Record: account, To: []string{"rui@acme.test"}, Subject: subject})
			must(t, err)
			return m.ID
		}
		send("Kept")
		canceled := send("Canceled")
		for range 100 {
			servertest.PassTime(time.Second)
			text := make([]byte, 11_000)
			rand.Read(text)
			at, body := time.Now().Format(time.RFC3339), base64.StdEncoding.EncodeToString(text)
			branch.Create(t, "activity", api.Fields{"kind": "note", "account": account, "at": at, "body": body})
		}
		_, err := emails.Cancel(t.Context(), canceled)
		must(t, err)
		servertest.PassTime(time.Minute)

		env := servertest.Env()
		listen := env.Listen
		env.Listen = func(addr string) (net.Listener, error) {
			l, err := listen(addr)
			return slowListener{l}, err
		}
		servertest.Start(t, hq.Settings, servertest.WithEnv(env))
		servertest.PassTime(3 * time.Minute)
		if n := sink.UnreadCount(); n != 1 || sink.Next(t).Subject != "Kept" {
			t.Errorf("got %d emails, want only the one that was not canceled", n)
		}
	})
}

func TestEmail_OnlyAMasterReportsAMissingServer(t *testing.T) {
	if testing.Short() {
		t.Skip("starts two nodes")
	}
	servertest.InVirtualTime(t, func(t *testing.T) {
		hq, branch := servertest.NewPair(t)
		for n, want := range map[*servertest.Node]bool{hq: true, branch: false} {
			draft, err := n.Client.Emails().Compose(t.Context(), "account", n.Create(t, "account", api.Fields{"name": "Pumps"}), "")
			if err != nil || draft.NoServer != want {
				t.Errorf("got %+v, %v, want NoServer %v", draft, err, want)
			}
		}
	})
}
