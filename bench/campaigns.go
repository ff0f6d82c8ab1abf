package main

import (
	"cmp"
	"context"
	"crypto/rand"
	"crypto/rsa"
	"crypto/x509"
	"encoding/pem"
	"errors"
	"fmt"
	"io"
	"maps"
	"net"
	"path/filepath"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"github.com/emersion/go-smtp"

	"github.com/tradepost-crm/tradepost/client"
	"github.com/tradepost-crm/tradepost/client/api"
	"github.com/tradepost-crm/tradepost/crm"
	"github.com/tradepost-crm/tradepost/internal/auth"
	"github.com/tradepost-crm/tradepost/internal/fieldcrypt"
)

const (
	opCampaign       = "a campaign from a single master to a local SMTP server, from the request to its completion, with merge fields and consent checks"
	opSignedCampaign = "the same campaign with DKIM signatures (RSA-2048)"
)

var campaigns = section{name: "campaigns", title: "Campaigns", operations: []string{opCampaign, opSignedCampaign}, measure: (*bench).measureCampaigns}

// A mailCounter is an SMTP session that counts emails and discards them.
type mailCounter struct{ atomic.Int64 }

func (*mailCounter) Reset()                               {}
func (*mailCounter) Logout() error                        { return nil }
func (*mailCounter) Mail(string, *smtp.MailOptions) error { return nil }
func (*mailCounter) Rcpt(string, *smtp.RcptOptions) error { return nil }

func (c *mailCounter) Data(r io.Reader) error {
	_, err := io.Copy(io.Discard, r)
	c.Add(1)
	return err
}

func (b *bench) measureCampaigns(ctx context.Context) error {
	return errors.Join(b.measureCampaign(ctx, opCampaign, false), b.measureCampaign(ctx, opSignedCampaign, true))
}

func (b *bench) measureCampaign(ctx context.Context, operation string, signed bool) (err error) {
	ln, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		return err
	}
	var received mailCounter
	var serving sync.WaitGroup
	serving.Go(func() {
		_ = smtp.NewServer(smtp.BackendFunc(func(*smtp.Conn) (smtp.Session, error) { return &received, nil })).Serve(ln)
	})
	defer serving.Wait()
	c := &cluster{dir: filepath.Join(b.dir, fmt.Sprint("signed-", signed)), serveHTTP: true}
	defer func() { err = errors.Join(err, c.close(), ln.Close()) }()
	cl, err := startSendingMaster(ctx, c, ln.Addr().String(), signed)
	if err != nil {
		return err
	}
	count := min(b.backlog, 10_000)
	id, err := createCampaign(ctx, cl, count)
	if err != nil {
		return err
	}
	stop, err := b.profile(fmt.Sprint("campaign-signed-", signed))
	if err != nil {
		return err
	}
	defer func() { err = errors.Join(err, stop()) }()
	start := time.Now()
	if _, err := cl.Campaigns().Send(ctx, id, time.Time{}, 0); err != nil {
		return err
	}
	for status := ""; status != "completed"; {
		time.Sleep(50 * time.Millisecond)
		r, _, err := cl.Records().Get(ctx, "campaign", id, client.ReadOptions{})
		if status = r.Text("status"); err != nil || r.Text("last_error") != "" {
			return cmp.Or(err, errors.New(r.Text("last_error")))
		}
	}
	took := time.Since(start)
	if n := int(received.Load()); n != count {
		return fmt.Errorf("the server received %d of %d emails", n, count)
	}
	rate := float64(count) / took.Seconds()
	summary := fmt.Sprintf("%s messages in %s: %s/s",
		formatThousands(float64(count)), formatDuration(took), formatThousands(rate))
	b.add(atLeast(row{operation: operation, ours: summary}, rate, 500, 1000, inUnit("messages/s")))
	return nil
}

func startSendingMaster(ctx context.Context, c *cluster, mailServer string, signed bool) (*client.Client, error) {
	m, err := c.join(ctx, "m1", auth.RoleMaster, headOffice, c.env(nil))
	if err != nil {
		return nil, err
	}
	key, err := rsa.GenerateKey(rand.Reader, 2048)
	if err != nil {
		return nil, err
	}
	in := api.MailServerInput{}
	if in.Server, in.From = mailServer, "news@example.com"; signed {
		in.DKIMSelector = "news"
		in.DKIMKey = string(pem.EncodeToMemory(&pem.Block{Type: "RSA PRIVATE KEY", Bytes: x509.MarshalPKCS1PrivateKey(key)}))
	}
	if _, err := c.leader(ctx); err != nil {
		return nil, err
	}
	cl, err := m.client()
	if err != nil {
		return nil, err
	}
	for {
		if _, err := cl.Company().SetMailServer(ctx, in); crm.CodeOf(err) != fieldcrypt.CodeNoKeys {
			return cl, err
		}
		time.Sleep(50 * time.Millisecond) // a new cluster is creating its keys
	}
}

// createCampaign creates subscribers, a template of 2 KB and a draft campaign, whose ID it returns.
func createCampaign(ctx context.Context, cl *client.Client, subscribers int) (id string, err error) {
	var ops []crm.OpJSON
	add := func(entity string, fields api.Fields) string {
		id := crm.NewRecordID(time.Now(), rand.Reader).String()
		ops = append(ops, crm.OpJSON{Op: "create", Entity: entity, Record: id, Fields: maps.Collect(fields.JSON())})
		return id
	}
	add("message_template", api.Fields{"name": "News", "subject": "News for {{contact.last_name}}",
		"body": "<p>Hello {{contact.last_name}},</p>" + strings.Repeat("<p>"+strings.Repeat("Our new catalog is here. ", 10)+"</p>", 8)})
	id = add("campaign", api.Fields{"name": "Spring", "template": "News"})
	for i := 1; i <= subscribers && err == nil; i++ {
		contact := add("contact", api.Fields{"last_name": fmt.Sprint("Person ", i), "email": fmt.Sprintf("person%d@example.net", i)})
		if add("consent", api.Fields{"contact": contact, "purpose": "newsletter", "given": "2020-01-01T00:00:00Z"}); i%100 == 0 || i == subscribers {
			_, err = cl.Records().Mutate(ctx, api.MutationRequest{Ops: ops}, 0)
			ops = nil
		}
	}
	return id, err
}
