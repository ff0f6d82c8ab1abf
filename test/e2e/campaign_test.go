package e2e

import (
	"bytes"
	"context"
	"crypto/rand"
	"crypto/rsa"
	"crypto/x509"
	"encoding/base64"
	"encoding/pem"
	"fmt"
	"io"
	"log"
	"maps"
	"net"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/emersion/go-smtp"

	"github.com/tradepost-crm/tradepost/app/campaign"
	"github.com/tradepost-crm/tradepost/client"
	"github.com/tradepost-crm/tradepost/client/api"
	"github.com/tradepost-crm/tradepost/crm"
)

// A campaignSink is an SMTP server that stores each email in a file named after its recipient. After every holdEvery
// emails, it withholds all answers until it is released, so the sender is certainly in the middle of a batch.
type campaignSink struct {
	t             *testing.T
	dir           string
	holdEvery     int
	held, release chan struct{}

	mu       sync.Mutex
	received map[string]bool
}

type campaignSession struct {
	*campaignSink
	to string
}

func (*campaignSession) Reset()                               {}
func (*campaignSession) Logout() error                        { return nil }
func (*campaignSession) Mail(string, *smtp.MailOptions) error { return nil }

func (s *campaignSession) Rcpt(to string, _ *smtp.RcptOptions) error {
	if s.to = to; strings.HasPrefix(to, "gone") {
		return &smtp.SMTPError{Code: 550, EnhancedCode: smtp.EnhancedCode{5, 1, 1}, Message: "no such user"}
	}
	return nil
}

func (s *campaignSession) Data(r io.Reader) error {
	raw, err := io.ReadAll(r)
	if err != nil {
		return err
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.received[s.to] {
		s.t.Errorf("%s got the email twice", s.to)
	}
	if s.received[s.to] = true; len(s.received)%s.holdEvery == 0 {
		s.held <- struct{}{}
		<-s.release
	}
	return os.WriteFile(filepath.Join(s.dir, s.to), raw, 0o600)
}

func startCampaignSink(t *testing.T, holdEvery int) (s *campaignSink, addr string) {
	s = &campaignSink{t: t, dir: t.TempDir(), holdEvery: holdEvery, held: make(chan struct{}, 100), release: make(chan struct{}), received: map[string]bool{}}
	ln, err := net.Listen("tcp", "127.0.0.1:0")
	must(t, err)
	server := smtp.NewServer(smtp.BackendFunc(func(*smtp.Conn) (smtp.Session, error) { return &campaignSession{campaignSink: s}, nil }))
	server.ErrorLog = log.New(io.Discard, "", 0)
	var serving sync.WaitGroup
	serving.Go(func() { _ = server.Serve(ln) })
	t.Cleanup(func() {
		close(s.release)
		server.Close()
		ln.Close()
		serving.Wait()
	})
	return s, ln.Addr().String()
}

// configureSignedMail sets a mail server and a DKIM key, and returns the key's DNS record.
func configureSignedMail(ctx context.Context, t *testing.T, c *Cluster, server string) string {
	key, err := rsa.GenerateKey(rand.Reader, 2048)
	must(t, err)
	in := api.MailServerInput{}
	in.Server, in.From, in.DKIMSelector = server, "news@example.com", "news"
	in.DKIMKey = string(pem.EncodeToMemory(&pem.Block{Type: "RSA PRIVATE KEY", Bytes: x509.MarshalPKCS1PrivateKey(key)}))
	cl, err := c.Masters[0].Client()
	must(t, err)
	must(t, Await(ctx, "the encryption keys of a new cluster", func() (bool, error) {
		_, err := cl.Company().SetMailServer(ctx, in)
		return err == nil, err
	}))
	public, err := x509.MarshalPKIXPublicKey(&key.PublicKey)
	must(t, err)
	return "v=DKIM1; k=rsa; p=" + base64.StdEncoding.EncodeToString(public)
}

// createAudience creates contacts, and returns the addresses that must get no email. Of every 100, one has opted out,
// one is suppressed, one has no consent, one shares an address and one does not exist at the server.
func createAudience(ctx context.Context, t *testing.T, cl *client.Client, total int) map[string]bool {
	forbidden := map[string]bool{}
	var ops []crm.OpJSON
	add := func(entity string, fields api.Fields) string {
		id := crm.NewRecordID(time.Now(), rand.Reader).String()
		ops = append(ops, crm.OpJSON{Op: "create", Entity: entity, Record: id, Fields: maps.Collect(fields.JSON())})
		return id
	}
	for i := range total {
		address := fmt.Sprintf("person%d@example.net", i)
		switch i % 100 {
		case 1:
			add("suppression", api.Fields{"email": address})
		case 3:
			address = fmt.Sprintf("person%d@example.net", (i+total/2+50)%total)
		case 4:
			address = "gone-" + address
		}
		id := add("contact", api.Fields{"last_name": fmt.Sprint("Kováč ", i), "email": address, "has_opted_out_of_email": i%100 == 0})
		if forbidden[address] = i%100 <= 2; i%100 != 2 {
			add("consent", api.Fields{"contact": id, "purpose": "newsletter", "given": "2020-01-01T00:00:00Z"})
		}
		if i%100 == 99 {
			_, err := cl.Records().Mutate(ctx, api.MutationRequest{Ops: ops}, 0)
			must(t, err)
			ops = nil
		}
	}
	return forbidden
}

// The leader, which sends, is killed while the server holds an email that it has not answered. Halfway between the
// kills, the server holds one too, and the people who are next in line opt out, including the rest of the claimed batch.
func TestCampaign_SurvivesKills(t *testing.T) {
	const total, kills, holdEvery, optOutsPerRound = 10_000, 10, 450, 40
	if testing.Short() || exec.Command("/usr/bin/python3", "-c", "import dkim").Run() != nil {
		t.Skip("starts processes, and needs Debian's python3-dkim")
	}
	ctx, cancel := context.WithTimeout(t.Context(), 9*time.Minute)
	defer cancel()
	c := startSitesAt(ctx, t, 3, nil, func(string) (Location, error) { return Location{}, nil })
	sink, addr := startCampaignSink(t, holdEvery)
	dnsRecord := configureSignedMail(ctx, t, c, addr)
	findLeader := func() (*Process, *client.Client) {
		p, err := c.Leader(ctx)
		must(t, err)
		cl, err := p.Client()
		must(t, err)
		return p, cl
	}
	_, cl := findLeader()
	forbidden := createAudience(ctx, t, cl, total)
	_, err := cl.Records().Create(ctx, "message_template", api.Fields{
		"name":    "News",
		"subject": "News for {{contact.last_name}}",
		"body":    "<p>Dobrý deň, {{contact.last_name}}</p>",
	}, 0)
	must(t, err)
	created, err := cl.Records().Create(ctx, "campaign", api.Fields{"name": "Spring", "template": "News"}, 0)
	must(t, err)
	_, err = cl.Campaigns().Send(ctx, created.Item.ID, time.Time{}, 0)
	must(t, err)

	lateOptOuts := 0
	for round := range 2 * kills {
		select {
		case <-sink.held:
		case <-ctx.Done():
			t.Fatal("the campaign stopped before round", round)
		}
		leader, cl := findLeader()
		if round%2 == 1 {
			must(t, leader.Kill())
			sink.release <- struct{}{}
			must(t, leader.Start())
			must(t, leader.AwaitReady(ctx))
			continue
		}
		// The sink's mutex is held on behalf of this goroutine. Each other connection may have one email under way.
		page, _, err := cl.Records().Page(ctx, "campaign_member", client.Query{Filter: `status == "pending"`, Sort: "retry_at", Limit: optOutsPerRound})
		must(t, err)
		underWay := 2
		for _, m := range page.Items {
			if address := m.Text("email"); sink.received[address] || forbidden[address] || strings.HasPrefix(address, "gone") {
				continue
			}
			if underWay--; underWay < 0 {
				_, err := cl.Records().Patch(ctx, "contact", m.Text("contact"), "", api.Fields{"has_opted_out_of_email": true}, 0)
				must(t, err)
				forbidden[m.Text("email")], lateOptOuts = true, lateOptOuts+1
			}
		}
		sink.release <- struct{}{}
	}
	var results api.CampaignResults
	must(t, Await(ctx, "the end of the campaign", func() (bool, error) {
		_, cl = findLeader()
		results, err = cl.Campaigns().Results(ctx, created.Item.ID)
		return err == nil && results.Statuses["pending"] == 0, nil
	}))

	n := results.Statuses
	if n["sent"]+n["failed"]+n["skipped"]+n["unknown"] != total || n["unknown"] < kills || n["unknown"] > kills*campaign.BatchSize || n["failed"] == 0 {
		t.Errorf("got %v, want %d in all, and 1 to %d unknown for each kill", n, total, campaign.BatchSize)
	}
	sink.mu.Lock()
	defer sink.mu.Unlock()
	for m, err := range cl.Records().List(ctx, "campaign_member", client.Query{Limit: 1000}) {
		must(t, err)
		address, status := m.Text("email"), m.Text("status")
		mayHaveIt := status == "sent" || status == "unknown" || m.Text("skip_reason") == "duplicate"
		if got := sink.received[address]; got && (forbidden[address] || !mayHaveIt) || !got && status == "sent" {
			t.Errorf("%s is %s; received: %v, opted out: %v", address, status, got, forbidden[address])
		}
	}
	verified, err := exec.CommandContext(ctx, "/usr/bin/python3", "testdata/verify_dkim.py", sink.dir, dnsRecord).CombinedOutput()
	if verified = bytes.TrimSpace(verified); err != nil || string(verified) != fmt.Sprint(len(sink.received)) {
		t.Errorf("DKIM: %s, %v; want %d valid signatures", verified, err, len(sink.received))
	}
	t.Logf("%d kills and %d opt-outs during the sending: %v, skipped: %v; %d emails received, %s valid DKIM signatures",
		kills, lateOptOuts, n, results.Skipped, len(sink.received), verified)
}
