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

// A Session is a user's sign-in on this node. Times are UTC.
type Session struct {
	ID              string    `json:"id"`         // public identifier; changes whenever the secret does
	User            string    `json:"user"`       // id of the user's record
	Actor           string    `json:"actor"`      // the user's email address at sign-in
	Method          string    `json:"method"`     // authentication method, such as "password" or "passkey"
	Address         string    `json:"address"`    // client address
	UserAgent       string    `json:"user_agent"` // the browser's User-Agent
	CreatedAt       time.Time `json:"created_at"`
	LastSeenAt      time.Time `json:"last_seen_at"`     // time of the last request
	AuthenticatedAt time.Time `json:"authenticated_at"` // when the user last authenticated; zero if another party asserted their identity
	Generation      string    `json:"generation"`       // the user's session generation at sign-in; the session is invalid once it changes
}

// Sessions stores a node's sessions in sessions.json, so that they survive a restart:
//
//	{"version": 1, "sessions": {SHA-256 of the secret as 64 hex digits: Session, …}}
//
// It is safe for concurrent use within one process.
type Sessions struct {
	path                string
	idleTimeout, maxAge time.Duration

	mu           sync.Mutex // guards the fields below and writes to the file
	bySecretHash map[string]Session
	savedAt      time.Time
}

const (
	sessionsVersion      = 1
	maxSessions          = 1000 // per node; beyond this, the longest-idle session is evicted
	maxSessionsPerUser   = 20
	lastSeenSaveInterval = time.Minute // how often last-seen times are saved
	maxUserAgentBytes    = 200         // bytes of User-Agent that are stored
)

type sessionsJSON struct {
	Version  int                `json:"version"`
	Sessions map[string]Session `json:"sessions"`
}

// LoadSessions reads sessions.json in dir. A session expires when it has been unused for idle, or maxAge
// after it began.
func LoadSessions(dir string, idle, maxAge time.Duration) (*Sessions, error) {
	s := &Sessions{path: filepath.Join(dir, sessionsFile), idleTimeout: idle, maxAge: maxAge, bySecretHash: map[string]Session{}}
	data, err := readSecret(s.path)
	if errors.Is(err, fs.ErrNotExist) {
		return s, nil
	}
	file := sessionsJSON{Sessions: s.bySecretHash}
	if err == nil {
		err = json.Unmarshal(data, &file)
	}
	if err == nil && file.Version != sessionsVersion {
		err = fmt.Errorf("version %d, this release reads version %d", file.Version, sessionsVersion)
	}
	if err != nil && CodeOf(err) != CodeFileExposed {
		err = wrapError(CodeSessionsFileInvalid, err, "%s is not usable: delete it; users will have to sign in again", s.path)
	}
	return s, err
}

func hashSession(secret string) string {
	sum := sha256.Sum256([]byte("tradepost session v1" + secret))
	return hex.EncodeToString(sum[:])
}

// Begin stores a new session and returns its secret, which has 26 letters and digits. The caller sets
// User, Actor, Method, Address, UserAgent, AuthenticatedAt and Generation.
func (s *Sessions) Begin(session Session, now time.Time) (secret string, created Session, err error) {
	now = now.UTC()
	session.CreatedAt, session.LastSeenAt = now, now
	session.UserAgent = sanitizeUserAgent(session.UserAgent)
	s.mu.Lock()
	defer s.mu.Unlock()
	next := maps.Clone(s.bySecretHash)
	s.removeExpired(next, now)
	var userHashes []string
	for hash, other := range next {
		if other.User == session.User {
			userHashes = append(userHashes, hash)
		}
	}
	evict := func(hashes []string, limit int) {
		slices.SortFunc(hashes, func(a, b string) int { return next[a].LastSeenAt.Compare(next[b].LastSeenAt) })
		for _, hash := range hashes[:max(0, len(hashes)-limit+1)] {
			delete(next, hash)
		}
	}
	evict(userHashes, maxSessionsPerUser)
	evict(slices.Collect(maps.Keys(next)), maxSessions)
	secret, session = addSession(next, session)
	return secret, session, s.save(next, now)
}

// sanitizeUserAgent truncates a User-Agent and drops all but the printable ASCII characters that need no
// escaping in JSON.
func sanitizeUserAgent(agent string) string {
	agent = agent[:min(len(agent), maxUserAgentBytes)]
	return strings.Map(func(r rune) rune {
		if r < ' ' || r > '~' || strings.ContainsRune("<>&\"\\", r) {
			return -1
		}
		return r
	}, agent)
}

// addSession stores the session under a new secret, and returns the secret and the session with its ID.
func addSession(sessions map[string]Session, session Session) (string, Session) {
	secret := rand.Text()
	hash := hashSession(secret)
	session.ID = hash[:16]
	sessions[hash] = session
	return secret, session
}

// Find returns the session for a secret. It updates the last-seen time only if active is true, so that a
// page that only listens for events does not keep the user signed in. Its [*Error] has code
// [CodeSessionUnknown] or [CodeSessionExpired].
func (s *Sessions) Find(secret string, active bool, now time.Time) (Session, error) {
	now = now.UTC()
	hash := hashSession(secret)
	s.mu.Lock()
	defer s.mu.Unlock()
	session, ok := s.bySecretHash[hash]
	if !ok {
		return session, newError(CodeSessionUnknown, "you are not signed in, or your session has ended: sign in")
	}
	if s.expired(session, now) {
		return session, newError(CodeSessionExpired, "your session has expired: sign in again")
	}
	if !active {
		return session, nil
	}
	if now.After(session.LastSeenAt) {
		session.LastSeenAt = now
		s.bySecretHash[hash] = session
	}
	if now.Sub(s.savedAt).Abs() >= lastSeenSaveInterval {
		if err := s.save(s.bySecretHash, now); err != nil {
			s.savedAt = now // a failing disk must not lock users out; a restart loses only the last-seen times
		}
	}
	return session, nil
}

// expired also ends a session that was used while the clock was ahead, which would otherwise last that much longer.
func (s *Sessions) expired(session Session, now time.Time) bool {
	return now.Sub(session.LastSeenAt).Abs() >= s.idleTimeout || now.Sub(session.CreatedAt) >= s.maxAge
}

// removeExpired removes the expired sessions from the given map.
func (s *Sessions) removeExpired(sessions map[string]Session, now time.Time) {
	maps.DeleteFunc(sessions, func(_ string, session Session) bool { return s.expired(session, now) })
}

// Reauthenticate records that the user has authenticated again, and rotates the session's secret. It does
// not extend the session.
func (s *Sessions) Reauthenticate(id, method string, now time.Time) (secret string, session Session, err error) {
	s.mu.Lock()
	defer s.mu.Unlock()
	next := maps.Clone(s.bySecretHash)
	for hash, session := range next {
		if session.ID == id {
			delete(next, hash)
			session.AuthenticatedAt, session.Method = now.UTC(), method
			secret, session = addSession(next, session)
			return secret, session, s.save(next, now)
		}
	}
	return "", session, newError(CodeSessionUnknown, "the session has ended: sign in")
}

// End ends the sessions that match and returns their number.
func (s *Sessions) End(match func(Session) bool, now time.Time) (n int, err error) {
	s.mu.Lock()
	defer s.mu.Unlock()
	next := maps.Clone(s.bySecretHash)
	maps.DeleteFunc(next, func(_ string, session Session) bool { return match(session) })
	if n = len(s.bySecretHash) - len(next); n == 0 {
		return 0, nil
	}
	return n, s.save(next, now)
}

// List returns the unexpired sessions, most recently active first.
func (s *Sessions) List(now time.Time) []Session {
	s.mu.Lock()
	defer s.mu.Unlock()
	live := maps.Clone(s.bySecretHash)
	s.removeExpired(live, now)
	return slices.SortedFunc(maps.Values(live), func(a, b Session) int { return cmp.Or(b.LastSeenAt.Compare(a.LastSeenAt), cmp.Compare(a.ID, b.ID)) })
}

// AuthenticatedSince returns the actor's sessions that were authenticated after since, in no particular
// order.
func (s *Sessions) AuthenticatedSince(actor string, since, now time.Time) (out []Session) {
	s.mu.Lock()
	defer s.mu.Unlock()
	for _, session := range s.bySecretHash {
		if session.AuthenticatedAt.After(since) && strings.EqualFold(session.Actor, actor) && !s.expired(session, now) {
			out = append(out, session)
		}
	}
	return out
}

// save writes the sessions to disk and then makes them current. The caller must hold mu.
func (s *Sessions) save(live map[string]Session, now time.Time) error {
	data, err := json.Marshal(sessionsJSON{sessionsVersion, live})
	if err != nil {
		return fmt.Errorf("encode %s: %w", s.path, err)
	}
	if err := replaceFile(s.path, append(data, '\n'), secretMode); err != nil {
		return err
	}
	s.bySecretHash, s.savedAt = live, now
	return nil
}
