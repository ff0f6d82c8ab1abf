package e2e

import (
	"bufio"
	"compress/gzip"
	"context"
	"fmt"
	"io"
	"net"
	"net/http"
	"net/http/httptest"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/tradepost-crm/tradepost/client"
	"github.com/tradepost-crm/tradepost/client/api"
	"github.com/tradepost-crm/tradepost/test/oauthserver"
)

// serveTCP handles connections until the test ends, and returns the address.
func serveTCP(t *testing.T, handle func(net.Conn)) string {
	ln, err := net.Listen("tcp", "127.0.0.1:0")
	must(t, err)
	var serving sync.WaitGroup
	serving.Go(func() {
		for conn, err := ln.Accept(); err == nil; conn, err = ln.Accept() {
			context.AfterFunc(t.Context(), func() { conn.Close() })
			serving.Go(func() { handle(conn) })
		}
	})
	t.Cleanup(func() { ln.Close(); serving.Wait() })
	return ln.Addr().String()
}

func writeForever(w io.Writer, start, repeated string) {
	block := []byte(strings.Repeat(repeated, 8192))
	for _, err := io.WriteString(w, start); err == nil; _, err = w.Write(block) {
	}
}

// serveInbox serves a mailbox with one message, which it announces as 100 bytes. content writes its literal.
func serveInbox(t *testing.T, content func(net.Conn)) api.MailConnection {
	return api.MailConnection{Plain: true, Password: "x", IMAP: serveTCP(t, func(conn net.Conn) {
		fmt.Fprint(conn, "* OK [CAPABILITY IMAP4rev1] ready\r\n")
		for in := bufio.NewScanner(conn); in.Scan(); {
			tag, command, _ := strings.Cut(in.Text(), " ")
			switch {
			case strings.HasPrefix(command, "EXAMINE"):
				fmt.Fprint(conn, "* 1 EXISTS\r\n* OK [UIDVALIDITY 1] x\r\n")
			case strings.Contains(command, "BODY"):
				fmt.Fprint(conn, "* 1 FETCH (UID 1 BODY[] ")
				content(conn)
				fmt.Fprint(conn, ")\r\n")
			case strings.Contains(command, "FETCH"):
				fmt.Fprint(conn, "* 1 FETCH (UID 1 RFC822.SIZE 100)\r\n")
			}
			fmt.Fprintf(conn, "%s OK [CAPABILITY IMAP4rev1] done\r\n", tag)
		}
	})}
}

// emailLiteral returns a function that writes an email with the repeated text at its end.
func emailLiteral(start, repeated string, size int) func(net.Conn) {
	raw := "From: kit@outside.example\n" + start + strings.Repeat(repeated, size/len(repeated))
	literal := fmt.Appendf(nil, "{%d}\r\n%s", len(raw), raw)
	return func(conn net.Conn) { _, _ = conn.Write(literal) }
}

func addMailbox(t *testing.T, c *client.Client, n int, conn api.MailConnection) (api.Mailbox, error) {
	settings := api.MailboxSettings{Address: fmt.Sprintf("box%d@example.com", n), Kind: api.MailboxShared}
	return c.Mailboxes().Create(t.Context(), api.MailboxInput{MailboxSettings: settings, Connection: conn})
}

// awaitMailboxes returns the distinct results when all mailboxes have synced or failed.
func awaitMailboxes(t *testing.T, c *client.Client) string {
	ctx, cancel := context.WithTimeout(t.Context(), 2*time.Minute)
	defer cancel()
	var results []string
	must(t, Await(ctx, "the mailboxes", func() (bool, error) {
		list, err := c.Mailboxes().List(ctx)
		results = nil
		for _, box := range list {
			if box.Status.State != "syncing" {
				results = append(results, fmt.Sprintf("%s %d %s", box.Status.State, box.Status.Stored, box.Status.Error))
			}
		}
		return len(results) == len(list), err
	}))
	return strings.Join(slices.Compact(results), "; ")
}

// syncMailboxes connects n mailboxes, shows their email, and removes them.
func syncMailboxes(t *testing.T, org parserTarget, n int, conn api.MailConnection) string {
	for i := range n {
		box, err := addMailbox(t, org.Client, i, conn)
		if err != nil {
			return err.Error()
		}
		defer func() { must(t, org.Mailboxes().Remove(t.Context(), box.Address)) }()
	}
	result := awaitMailboxes(t, org.Client)
	for r, err := range org.Records().List(t.Context(), "activity", client.Query{Filter: fmt.Sprintf("subject == %q", t.Name())}) {
		must(t, err)
		_, err = org.Emails().Get(t.Context(), r.ID)
		must(t, err)
		result += "shown"
	}
	return result
}

func allowLoopback(t *testing.T, h *Host) {
	file := filepath.Join(t.TempDir(), "tradepost.yaml")
	must(t, os.WriteFile(file, []byte("egress_allow: [127.0.0.1]\n"), 0o600))
	h.args = append(h.args, "--config", file)
}

func TestParsers_Network(t *testing.T) {
	if testing.Short() {
		t.Skip("starts processes")
	}
	var bombs atomic.Int32
	bomb := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) {
		bombs.Add(1)
		w.Header().Set("Content-Type", "application/json")
		w.Header().Set("Content-Encoding", "gzip")
		writeForever(gzip.NewWriter(w), "", "[")
	}))
	defer bomb.Close()
	imap := func(name string, mailboxes int, start, repeated string) parserCase {
		return parserCase{"IMAP " + name, func(t *testing.T, org parserTarget) string {
			return syncMailboxes(t, org, mailboxes, serveInbox(t, func(c net.Conn) { writeForever(c, start, repeated) }))
		}, "^failed 0 .*too large$"}
	}
	email := func(name string, mailboxes int, start, repeated string, size int) parserCase {
		return parserCase{name, func(t *testing.T, org parserTarget) string {
			return syncMailboxes(t, org, mailboxes, serveInbox(t, emailLiteral("Subject: "+t.Name()+"\n"+start, repeated, size)))
		}, "^synced 1 shown$"}
	}
	const html, multipart = "Content-Type: text/html\n\n", "Content-Type: multipart/mixed; boundary=%[1]v\n\n--%[1]v\n"
	var nested strings.Builder
	for i := range 5000 {
		fmt.Fprintf(&nested, multipart, i)
	}
	secret := filepath.Join(t.TempDir(), "secret")
	must(t, os.WriteFile(secret, []byte("x"), 0o600))
	openID := fmt.Sprintf("sign_in: {openid: [{name: idp, issuer: %q, client_id: a, secret_file: %q}]}", bomb.URL, secret)
	runParserCases(t, func(h *Host) { allowLoopback(t, h) }, []parserCase{
		imap("nesting", 1, "NIL BODYSTRUCTURE ", "("),
		imap("literal, 50 mailboxes", 50, "{4000000000}\r\n", "x"),
		email("MIME nesting", 1, nested.String(), "\n", 1<<20),
		email("MIME parts", 1, fmt.Sprintf(multipart, "b"), "\nx\n--b\n", 8<<20),
		email("MIME headers", 1, fmt.Sprintf(multipart, "b")+"\nHello\n--b\n", "a:\n", 60<<20),
		email("MIME 12 MiB, 50 mailboxes", 50, "Content-Type: a/b\n\n", "x", 12<<20),
		email("MIME 80 MiB, 3 mailboxes", 3, "Content-Type: a/b\nContent-Transfer-Encoding: base64\n\n", "A", 80<<20),
		email("HTML nesting", 1, html, "<table><b><p>x", 2<<20),
		email("HTML styles", 1, html, `<p style="color:`+strings.Repeat("url(", 200_000)+`">x`, 2<<20),
		{"SMTP reply", func(t *testing.T, org parserTarget) string {
			conn := serveInbox(t, nil)
			conn.SMTP = serveTCP(t, func(c net.Conn) { writeForever(c, "220 ", "x") })
			return syncMailboxes(t, org, 1, conn)
		}, "reply is too large"},
		{"OAuth token", func(t *testing.T, org parserTarget) string {
			in := oauthserver.New(t).Register("127.0.0.1:1", "127.0.0.1:1")
			in.Endpoints.TokenURL = bomb.URL
			return fmt.Sprint(connectWithProvider(t, org.Client, oauthserver.New(t), in, ""))
		}, "cannot get an access token"},
		{"OpenID discovery", func(t *testing.T, org parserTarget) string {
			must(t, os.WriteFile(filepath.Join(org.host.Dir, "orgs", "target", "settings.yaml"), []byte(openID), 0o600))
			_, err := org.host.Operator.Orgs().Suspend(t.Context(), "target")
			must(t, err)
			_, err = org.host.Operator.Orgs().Resume(t.Context(), "target")
			must(t, err)
			bombs.Store(0)
			resp, err := org.HTTP.Get(org.BaseURL + "/signin/openid/idp")
			must(t, err)
			defer resp.Body.Close()
			page, err := io.ReadAll(resp.Body)
			return fmt.Sprint(bombs.Load(), " requests: ", string(page), err)
		}, "^1 requests"},
	})
}

// The host is killed whenever one organization fetches a message, as the kernel would do if that exhausted the memory.
func TestMailbox_SuspendedAfterCrashes(t *testing.T) {
	if testing.Short() {
		t.Skip("starts processes")
	}
	bin, err := sharedBinary()
	must(t, err)
	h, err := NewHost(bin, t.TempDir())
	must(t, err)
	allowLoopback(t, h)
	defer func() { _ = h.Stop() }()
	ctx, cancel := context.WithTimeout(t.Context(), 2*time.Minute)
	defer cancel()
	must(t, h.Start(ctx))
	org := createUnlimitedOrg(t, h, "target")
	const crashes = 3
	var fetches atomic.Int32
	hello := emailLiteral("\n", "Hello", 5)
	faulty, err := addMailbox(t, org, 0, serveInbox(t, func(conn net.Conn) {
		if fetches.Add(1) <= crashes {
			_, _ = io.Copy(io.Discard, conn)
		}
		hello(conn)
	}))
	must(t, err)
	_, err = addMailbox(t, org, 1, serveInbox(t, hello))
	must(t, err)
	for i := range int32(crashes) {
		must(t, Await(ctx, "the fetch", func() (bool, error) {
			_, err := org.Mailboxes().List(ctx)
			return err == nil && fetches.Load() > i, nil
		}))
		must(t, h.Kill())
		must(t, h.Start(ctx))
	}
	if got := awaitMailboxes(t, org); !strings.Contains(got, "box0@example.com is suspended") || !strings.HasSuffix(got, "synced 1 ") {
		t.Fatalf("got %q, want one suspended and one synced mailbox", got)
	}
	_, err = org.Mailboxes().Resync(ctx, faulty.Address)
	if must(t, err); awaitMailboxes(t, org) != "synced 1 " {
		t.Error("a resync did not resume the mailbox")
	}
}

func TestParsers_PostgreSQL(t *testing.T) {
	answer := func(start, repeated string) func(*testing.T, parserTarget) string {
		return func(t *testing.T, org parserTarget) string {
			addr := serveTCP(t, func(c net.Conn) { writeForever(c, start, repeated) })
			_, err := org.Mirror().Set(t.Context(), api.MirrorInput{Mirror: api.Mirror{URL: "postgres://u@" + addr + "?sslmode=disable"}})
			return fmt.Sprint(err)
		}
	}
	runParserCases(t, nil, []parserCase{{"private address", answer("", "x"), "not a public address"}})
	runParserCases(t, func(h *Host) { allowLoopback(t, h) }, []parserCase{
		{"huge message", answer("E\x3f\xff\xff\xff", "x"), "body length"},
		{"endless messages", answer("", "S\x00\x00\x00\x08a\x00b\x00"), "EOF"},
	})
}
