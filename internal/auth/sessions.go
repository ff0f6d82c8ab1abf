package auth

import (
	"cmp"
	"crypto/rand"
	"crypto/sha256"
	"encoding/hex"
	"encoding/json"
	"errors"
	"fmt"
	"io/fs"
	"maps"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"time"
)

// A Session is a person who is signed in at this node. Times are UTC.
type Session struct {
	ID        string    `json:"id"`         // names it; is no secret, and changes with it
	User      string    `json:"user"`       // id of the user's record
	Actor     string    `json:"actor"`      // his e-mail address, as it was then
	Way       string    `json:"way"`        // how he proved who he is, as "password" or "passkey"
	Address   string    `json:"address"`    // from where
	Agent     string    `json:"agent"`      // with which browser
	Made      time.Time `json:"made"`       //
	Seen      time.Time `json:"seen"`       // when a request came last
	Confirmed time.Time `json:"confirmed"`  // when he last proved who he is; zero: somebody else vouched for him
	SignedOut time.Time `json:"signed_out"` // the user's signed_out as it was then: the session is void when that changes
}

// Sessions are the people who are signed in at a node, kept in sessions.json so that they
// survive its restart:
//
//	{"version": 1, "sessions": {SHA-256 of the secret as 64 hex digits: Session, …}}
//
// They may be used by several goroutines at once, but by one process.
type Sessions struct {
	path       string
	idle, most time.Duration

	mu    sync.Mutex // guards what follows, and the file while it is written
	live  map[string]Session
	saved time.Time
}

const (
	sessionsVersion = 1
	maxSessions     = 1000 // at a node; then who was idle for longest goes
	maxOfUser       = 20
	saveSeen        = time.Minute // how often it is written down who was seen
	maxText         = 200         // bytes of what a browser says of itself
)

type sessionsJSON struct {
	Version  int                `json:"version"`
	Sessions map[string]Session `json:"sessions"`
}

// LoadSessions reads sessions.json in dir. A session ends when no request came for idle, and
// most after it was made.
func LoadSessions(dir string, idle, most time.Duration) (*Sessions, error) {
	s := &Sessions{path: filepath.Join(dir, sessionsFile), idle: idle, most: most, live: map[string]Session{}}
	data, err := readSecret(s.path)
	if errors.Is(err, fs.ErrNotExist) {
		return s, nil
	}
	file := sessionsJSON{Sessions: s.live}
	if err == nil {
		err = json.Unmarshal(data, &file)
	}
	if err == nil && file.Version != sessionsVersion {
		err = fmt.Errorf("version %d, this release reads version %d", file.Version, sessionsVersion)
	}
	if err != nil && CodeOf(err) != CodeFileExposed {
		err = refuseFor(CodeSessionsFileInvalid, err, "%s is not usable: remove it, and people will have to sign in again", s.path)
	}
	s.live = file.Sessions
	return s, err
}

func hashSession(secret string) string {
	sum := sha256.Sum256([]byte("tradepost session v1" + secret))
	return hex.EncodeToString(sum[:])
}

// Begin makes a session of x, of which User, Actor, Way, Address, Agent, Confirmed and SignedOut are
// set, and returns the secret by which it is known, 26 letters and digits.
func (s *Sessions) Begin(x Session, now time.Time) (secret string, made Session, err error) {
	now = now.UTC()
	x.Made, x.Seen = now, now
	x.Agent = plain(x.Agent)
	s.mu.Lock()
	defer s.mu.Unlock()
	next := maps.Clone(s.live)
	s.sweep(next, now)
	var own []string
	for hash, other := range next {
		if other.User == x.User {
			own = append(own, hash)
		}
	}
	crowd := func(hashes []string, most int) {
		slices.SortFunc(hashes, func(a, b string) int { return next[a].Seen.Compare(next[b].Seen) })
		for _, hash := range hashes[:max(0, len(hashes)-most+1)] {
			delete(next, hash)
		}
	}
	crowd(own, maxOfUser)
	crowd(slices.Collect(maps.Keys(next)), maxSessions)
	secret, x = put(next, x)
	return secret, x, s.save(next, now)
}

// plain returns the beginning of what a browser says of itself, without what would grow in a file.
func plain(agent string) string {
	agent = agent[:min(len(agent), maxText)]
	return strings.Map(func(r rune) rune {
		if r < ' ' || r > '~' || strings.ContainsRune("<>&\"\\", r) {
			return -1
		}
		return r
	}, agent)
}

// put adds x under a new secret.
func put(to map[string]Session, x Session) (string, Session) {
	secret := rand.Text()
	hash := hashSession(secret)
	x.ID = hash[:16]
	to[hash] = x
	return secret, x
}

// Find returns the session of a secret and notes that it was seen, unless nobody has done anything:
// a page that only listens keeps nobody signed in. The code of its [*Error] is [CodeSessionUnknown]
// or [CodeSessionExpired].
func (s *Sessions) Find(secret string, done bool, now time.Time) (Session, error) {
	now = now.UTC()
	hash := hashSession(secret)
	s.mu.Lock()
	defer s.mu.Unlock()
	x, ok := s.live[hash]
	if !ok {
		return x, refuse(CodeSessionUnknown, "you are not signed in here, or not any more: sign in")
	}
	if s.expired(x, now) {
		return x, refuse(CodeSessionExpired, "you were signed out because nothing happened for a while, or the day is over: sign in again")
	}
	if !done {
		return x, nil
	}
	if now.After(x.Seen) {
		x.Seen = now
		s.live[hash] = x
	}
	if now.Sub(s.saved) >= saveSeen {
		if err := s.save(s.live, now); err != nil {
			s.saved = now // a disk that takes nothing must not keep people out: a restart forgets when they were seen
		}
	}
	return x, nil
}

func (s *Sessions) expired(x Session, now time.Time) bool {
	return now.Sub(x.Seen) >= s.idle || now.Sub(x.Made) >= s.most
}

// sweep takes away what has expired.
func (s *Sessions) sweep(from map[string]Session, now time.Time) {
	maps.DeleteFunc(from, func(_ string, x Session) bool { return s.expired(x, now) })
}

// Confirm notes that the user has proved anew who he is, and gives his session another secret. It
// lasts no longer for that.
func (s *Sessions) Confirm(id, way string, now time.Time) (secret string, x Session, err error) {
	s.mu.Lock()
	defer s.mu.Unlock()
	next := maps.Clone(s.live)
	for hash, x := range next {
		if x.ID == id {
			delete(next, hash)
			x.Confirmed, x.Way = now.UTC(), way
			secret, x = put(next, x)
			return secret, x, s.save(next, now)
		}
	}
	return "", x, refuse(CodeSessionUnknown, "the session has ended: sign in")
}

// End ends the sessions that are to go and returns how many they were.
func (s *Sessions) End(goes func(Session) bool, now time.Time) (n int, err error) {
	s.mu.Lock()
	defer s.mu.Unlock()
	next := maps.Clone(s.live)
	maps.DeleteFunc(next, func(_ string, x Session) bool { return goes(x) })
	if n = len(s.live) - len(next); n == 0 {
		return 0, nil
	}
	return n, s.save(next, now)
}

// List returns the sessions that have not expired, who was seen last first.
func (s *Sessions) List(now time.Time) []Session {
	s.mu.Lock()
	defer s.mu.Unlock()
	live := maps.Clone(s.live)
	s.sweep(live, now)
	return slices.SortedFunc(maps.Values(live), func(a, b Session) int { return cmp.Or(b.Seen.Compare(a.Seen), cmp.Compare(a.ID, b.ID)) })
}

// Proved returns the actor's sessions in which he has proved who he is since then, in no order.
func (s *Sessions) Proved(actor string, since, now time.Time) (out []Session) {
	s.mu.Lock()
	defer s.mu.Unlock()
	for _, x := range s.live {
		if x.Confirmed.After(since) && strings.EqualFold(x.Actor, actor) && !s.expired(x, now) {
			out = append(out, x)
		}
	}
	return out
}

// save writes the sessions and then makes them s's. The caller holds mu.
func (s *Sessions) save(live map[string]Session, now time.Time) error {
	data, err := json.Marshal(sessionsJSON{sessionsVersion, live})
	if err != nil {
		return fmt.Errorf("encode %s: %w", s.path, err)
	}
	if err := replaceFile(s.path, append(data, '\n'), secretMode); err != nil {
		return err
	}
	s.live, s.saved = live, now
	return nil
}
