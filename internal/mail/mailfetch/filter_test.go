package mailfetch

import (
	"bufio"
	"crypto/tls"
	"crypto/x509"
	"fmt"
	"io"
	"net"
	"net/http/httptest"
	"runtime"
	"strings"
	"sync"
	"testing"
	"testing/synctest"
	"time"
)

const greeting = "* OK [CAPABILITY IMAP4rev1] ready\r\n"

// connect returns a session whose server answers each command with the responses. It uses STARTTLS if there is a
// server whose certificate it can use.
func connect(t *testing.T, web *httptest.Server, responses string) *Session {
	client, socket := net.Pipe()
	var serving sync.WaitGroup
	serving.Go(func() {
		defer socket.Close()
		conn := socket
		_, _ = io.WriteString(conn, greeting)
		for in := bufio.NewScanner(conn); in.Scan(); {
			tag, command, _ := strings.Cut(in.Text(), " ")
			if command != "STARTTLS" && command != "CAPABILITY" {
				_, _ = io.Copy(conn, io.LimitReader(strings.NewReader(responses), maxFetchBytes))
			}
			if fmt.Fprintf(conn, "%s OK done\r\n", tag); command == "STARTTLS" {
				conn = tls.Server(conn, &tls.Config{Certificates: web.TLS.Certificates, SessionTicketsDisabled: true})
				in = bufio.NewScanner(conn)
			}
		}
	})
	server := Server{Address: "127.0.0.1:143", Plain: web == nil, RootCAs: x509.NewCertPool()}
	if web != nil {
		server.RootCAs.AddCert(web.Certificate())
	}
	s := &Session{conn: newFilter(client), abort: func() { client.Close() }}
	t.Cleanup(func() { s.Close(); serving.Wait() })
	if err := s.start(server); err != nil {
		t.Fatal(err)
	}
	s.client.Caps()
	return s
}

// Each attack is a start and a text to repeat.
var attacks = [][2]string{
	{"* 1 FETCH (BODYSTRUCTURE ", "("},
	{"* 1 FETCH (BODY ", "((\"a\" {1}\r\n) "},
	{"* OK {99999}\r\n* 1 FETCH (BODYSTRUCTURE ", "("},
	{"* OK [A \"\r\n* LIST () \"]\" {9}\r\n* 1 FETCH (BODYSTRUCTURE ", "("},
	{"* LIST () NIL \"\r\n", "* OK x\r\n"},
	{"* LIST () NIL {9223372036854775807}\r\n", "x"},
	{"* 1 FETCH (UID 1 BODY[] {4000000000}\r\n", "x"},
	{"* THREAD ", "("},
	{"", "* ESEARCH UID ALL 1:4294967295\r\n"},
	{"", "* OK [COPYUID 1 1:4294967295 1:4294967295] x\r\n"},
	{"", "* 1 FETCH (BODY[] NIL)\r\n"},
}

func TestHostileResponsesAreRefused(t *testing.T) {
	web := httptest.NewTLSServer(nil)
	defer web.Close()
	for _, a := range attacks {
		for _, web := range []*httptest.Server{nil, web} {
			synctest.Test(t, func(t *testing.T) {
				_, err := connect(t, web, a[0]+strings.Repeat(a[1], 6<<20/len(a[1]))).Folders(nil)
				if text := fmt.Sprint(err); !strings.Contains(text, errTooLarge.Error()) && !strings.Contains(text, errInvalid.Error()) {
					t.Errorf("%q: got %.200s", a, text)
				}
			})
		}
	}
}

func TestUnfinishedResponseTimesOut(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		start := time.Now()
		_, err := connect(t, nil, "* 1 FETCH (UID 1 BODY[] {999}\r\n").Fetch([]Entry{{UID: 1}}, 999)
		if err == nil || time.Since(start) > commandTimeout {
			t.Errorf("got %v after %v", err, time.Since(start))
		}
	})
}

func TestStringsAndLiterals(t *testing.T) {
	s := connect(t, nil, "* LIST (\\Sent) \"/\" {5}\r\n\"({\\}\r\n"+
		"* 1 FETCH (BODY[] {8}\r\n((({1}\r\n UID 1)\r\n* 2 FETCH (UID 2 MODSEQ (7) BODY[] \"a\\\"\")\r\n"+
		"* 3 FETCH (UID 3 BODY[] NIL)\r\n* 4 FETCH (UID 4 BODY[]<0> {3}\r\nxyz)\r\n")
	if folders, err := s.Folders(nil); len(folders) != 2 || folders[1].Name != `"({\}` {
		t.Errorf("got %v, %v", folders, err)
	}
	contents, err := s.Fetch([]Entry{{UID: 1}, {UID: 2}, {UID: 3}, {UID: 4}}, 11)
	if err != nil {
		t.Fatal(err)
	}
	for i, want := range []string{"((({1}\r\n", `a"`, "", "x"} {
		if c := contents[i]; string(c.Raw) != want || c.Truncated != (i == 3) {
			t.Errorf("got %q, truncated %t, want %q", c.Raw, c.Truncated, want)
		}
	}
}

func TestList_PagesWithoutGaps(t *testing.T) {
	const total = 2*maxListed + 5
	var responses strings.Builder
	for uid := total; uid > 0; uid-- {
		fmt.Fprintf(&responses, "* 1 FETCH (UID %d)\r\n", uid)
	}
	s := connect(t, nil, responses.String())
	for after := 0; after < total; {
		l, err := s.List(uint32(after), time.Time{})
		n := min(maxListed, total-after)
		if after += n; err != nil || len(l.Entries) != n || int(l.Last) != after || l.More != total-after {
			t.Fatalf("got %d entries up to %d and %d more, %v", len(l.Entries), l.Last, l.More, err)
		}
	}
}

func FuzzResponses(f *testing.F) {
	for _, a := range attacks {
		f.Add(a[0] + strings.Repeat(a[1], 9) + "\r\n")
	}
	f.Add("* 1 FETCH (UID 1 RFC822.SIZE 1 FLAGS (\\Seen) INTERNALDATE \" 5-Jan-2026 09:00:00 +0000\" BODY[] {1}\r\nx)\r\n")
	f.Fuzz(func(t *testing.T, responses string) {
		synctest.Test(t, func(t *testing.T) {
			var before, after runtime.MemStats
			runtime.ReadMemStats(&before)
			_, folderErr := connect(t, nil, responses).Folders(nil)
			_, fetchErr := connect(t, nil, responses).Fetch([]Entry{{UID: 1}}, 1000)
			runtime.ReadMemStats(&after)
			used, errs := after.TotalAlloc-before.TotalAlloc, fmt.Sprint(folderErr, fetchErr)
			if used > uint64(8<<20+500*len(responses)) || strings.Contains(errs, "panic reading") {
				t.Errorf("allocated %d bytes: %s", used, errs)
			}
		})
	})
}
