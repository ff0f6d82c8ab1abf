package auth

import (
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"
)

func mustSessions(tb testing.TB, dir string) *Sessions {
	tb.Helper()
	s, err := LoadSessions(dir, 30*time.Minute, 12*time.Hour)
	if err != nil {
		tb.Fatal(err)
	}
	return s
}

func mustBegin(tb testing.TB, s *Sessions, user string, now time.Time) (string, Session) {
	tb.Helper()
	secret, session, err := s.Begin(Session{User: user, UserAgent: strings.Repeat("x", 999)}, now)
	if err != nil {
		tb.Fatal(err)
	}
	return secret, session
}

func TestSessions(t *testing.T) {
	dir := t.TempDir()
	s := mustSessions(t, dir)
	secret, created := mustBegin(t, s, "ana", epoch)
	file, err := os.ReadFile(filepath.Join(dir, sessionsFile))
	if err != nil || strings.Contains(string(file), secret) {
		t.Fatalf("the file holds the secret: %s, %v", file, err)
	}
	s = mustSessions(t, dir) // a restart
	if got, err := s.Find(secret, true, epoch.Add(29*time.Minute)); err != nil || got.ID != created.ID || got.User != "ana" {
		t.Fatalf("after a restart: %+v, %v", got, err)
	}
	_, err = s.Find(secret, true, epoch.Add(59*time.Minute))
	wantCode(t, err, CodeSessionExpired)
	_, err = s.Find(secret[1:], true, epoch)
	wantCode(t, err, CodeSessionUnknown)

	other, session, err := s.Reauthenticate(created.ID, "passkey", epoch.Add(30*time.Minute))
	if err != nil || !session.AuthenticatedAt.Equal(epoch.Add(30*time.Minute)) || !session.CreatedAt.Equal(epoch) {
		t.Fatalf("Reauthenticate = %+v, %v", session, err)
	}
	_, err = s.Find(secret, true, epoch.Add(30*time.Minute))
	wantCode(t, err, CodeSessionUnknown)
	for at := 30 * time.Minute; at < 12*time.Hour; at += 20 * time.Minute {
		if _, err := s.Find(other, true, epoch.Add(at)); err != nil {
			t.Fatalf("Find of an active session after %v: %v", at, err)
		}
	}
	_, err = s.Find(other, true, epoch.Add(12*time.Hour))
	wantCode(t, err, CodeSessionExpired)
	if n, err := s.End(func(session Session) bool { return session.User == "ana" }, epoch); n != 1 || err != nil {
		t.Errorf("End = %d, %v; want 1", n, err)
	}
	_, _, err = s.Reauthenticate(session.ID, "password", epoch)
	wantCode(t, err, CodeSessionUnknown)
}

func TestSessions_EvictsOldest(t *testing.T) {
	s := mustSessions(t, t.TempDir())
	first, _ := mustBegin(t, s, "ana", epoch)
	other, _ := mustBegin(t, s, "rui", epoch)
	for i := range maxSessionsPerUser {
		mustBegin(t, s, "ana", epoch.Add(time.Duration(i+1)*time.Second))
	}
	if got := len(s.List(epoch)); got != maxSessionsPerUser+1 {
		t.Errorf("got %d sessions, want maxSessionsPerUser+1", got)
	}
	_, err := s.Find(first, true, epoch)
	wantCode(t, err, CodeSessionUnknown)
	if _, err := s.Find(other, true, epoch); err != nil {
		t.Errorf("another user's session was evicted: %v", err)
	}
	if got := len(s.List(epoch.Add(time.Hour))); got != 0 {
		t.Errorf("got %d sessions an hour later, want 0", got)
	}
}

func TestSessions_BadFile(t *testing.T) {
	for name, text := range map[string]string{"empty": "", "truncated": `{"version":1,"sess`, "newer": `{"version":2,"sessions":{}}`, "wrong type": `[]`} {
		t.Run(name, func(t *testing.T) {
			dir := t.TempDir()
			if err := os.WriteFile(filepath.Join(dir, sessionsFile), []byte(text), secretMode); err != nil {
				t.Fatal(err)
			}
			_, err := LoadSessions(dir, time.Minute, time.Hour)
			wantCode(t, err, CodeSessionsFileInvalid)
		})
	}
	// A file with the maximum number of sessions still loads.
	dir := t.TempDir()
	s := mustSessions(t, dir)
	for i := range maxSessions {
		addSession(s.bySecretHash, Session{
			User:       strings.Repeat("u", 36),
			Actor:      strings.Repeat("a", 100),
			UserAgent:  sanitizeUserAgent(strings.Repeat("a", 2*maxUserAgentBytes)),
			Method:     "password+code",
			Address:    fmt.Sprint(i),
			CreatedAt:  epoch,
			LastSeenAt: epoch,
		})
	}
	if err := s.save(s.bySecretHash, epoch); err != nil {
		t.Fatal(err)
	}
	mustSessions(t, dir)
}
