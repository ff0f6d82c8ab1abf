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
	secret, x, err := s.Begin(Session{User: user, Agent: strings.Repeat("x", 999)}, now)
	if err != nil {
		tb.Fatal(err)
	}
	return secret, x
}

func TestSessions(t *testing.T) {
	dir := t.TempDir()
	s := mustSessions(t, dir)
	secret, made := mustBegin(t, s, "ana", epoch)
	file, err := os.ReadFile(filepath.Join(dir, sessionsFile))
	if err != nil || strings.Contains(string(file), secret) {
		t.Fatalf("the file holds the secret: %s, %v", file, err)
	}
	s = mustSessions(t, dir) // a restart
	if got, err := s.Find(secret, true, epoch.Add(29*time.Minute)); err != nil || got.ID != made.ID || got.User != "ana" {
		t.Fatalf("after a restart: %+v, %v", got, err)
	}
	_, err = s.Find(secret, true, epoch.Add(59*time.Minute))
	wantCode(t, err, CodeSessionExpired)
	_, err = s.Find(secret[1:], true, epoch)
	wantCode(t, err, CodeSessionUnknown)

	other, x, err := s.Confirm(made.ID, "passkey", epoch.Add(30*time.Minute))
	if err != nil || !x.Confirmed.Equal(epoch.Add(30*time.Minute)) || !x.Made.Equal(epoch) {
		t.Fatalf("confirmed: %+v, %v", x, err)
	}
	_, err = s.Find(secret, true, epoch.Add(30*time.Minute))
	wantCode(t, err, CodeSessionUnknown)
	for at := 30 * time.Minute; at < 12*time.Hour; at += 20 * time.Minute {
		if _, err := s.Find(other, true, epoch.Add(at)); err != nil {
			t.Fatalf("busy at %v: %v", at, err)
		}
	}
	_, err = s.Find(other, true, epoch.Add(12*time.Hour))
	wantCode(t, err, CodeSessionExpired)
	if n, err := s.End(func(x Session) bool { return x.User == "ana" }, epoch); n != 1 || err != nil {
		t.Errorf("%d ended, %v", n, err)
	}
	_, _, err = s.Confirm(x.ID, "password", epoch)
	wantCode(t, err, CodeSessionUnknown)
}

func TestSessions_Crowd(t *testing.T) {
	s := mustSessions(t, t.TempDir())
	first, _ := mustBegin(t, s, "ana", epoch)
	other, _ := mustBegin(t, s, "rui", epoch)
	for i := range maxOfUser {
		mustBegin(t, s, "ana", epoch.Add(time.Duration(i+1)*time.Second))
	}
	if got := len(s.List(epoch)); got != maxOfUser+1 {
		t.Errorf("%d sessions", got)
	}
	_, err := s.Find(first, true, epoch)
	wantCode(t, err, CodeSessionUnknown)
	if _, err := s.Find(other, true, epoch); err != nil {
		t.Errorf("another user's: %v", err)
	}
	if got := len(s.List(epoch.Add(time.Hour))); got != 0 {
		t.Errorf("%d sessions an hour later", got)
	}
}

func TestSessions_BadFile(t *testing.T) {
	for name, text := range map[string]string{"empty": "", "cut": `{"version":1,"sess`, "newer": `{"version":2,"sessions":{}}`, "other": `[]`} {
		t.Run(name, func(t *testing.T) {
			dir := t.TempDir()
			if err := os.WriteFile(filepath.Join(dir, sessionsFile), []byte(text), secretMode); err != nil {
				t.Fatal(err)
			}
			_, err := LoadSessions(dir, time.Minute, time.Hour)
			wantCode(t, err, CodeSessionsFileInvalid)
		})
	}
	// As many as there can be still load.
	dir := t.TempDir()
	s := mustSessions(t, dir)
	for i := range maxSessions {
		put(s.live, Session{User: strings.Repeat("u", 36), Actor: strings.Repeat("a", 100), Agent: plain(strings.Repeat("a", 2*maxText)), Way: "password+code", Address: fmt.Sprint(i), Made: epoch, Seen: epoch})
	}
	if err := s.save(s.live, epoch); err != nil {
		t.Fatal(err)
	}
	mustSessions(t, dir)
}
