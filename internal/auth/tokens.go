package auth

import (
	"bytes"
	"crypto/sha256"
	"encoding/hex"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"time"
	"unicode"
	"unicode/utf8"
)

// A TokenEntry describes a bearer token that was issued. It does not hold the token.
type TokenEntry struct {
	Name    string    // display name, such as "nightly export"; unique, 1 to 100 bytes
	Actor   string    // the actor that requests run as; 1 to 100 bytes
	Created time.Time // UTC, to the millisecond
	// Generation is the user's token generation when the token was issued. The generation changes with every
	// revocation, which invalidates earlier tokens. It is "" unless the actor is a user.
	Generation string

	hash [sha256.Size]byte
}

// Tokens stores the bearer tokens that a node's HTTP API accepts, in tokens.json:
//
//	{"version": 1, "tokens": [{"name": …, "actor": …, "hash": 64 hex digits, "created": RFC 3339, "generation": …}]}
//
// It is safe for concurrent use within one process. Changes by another process are visible only after the
// next LoadTokens, and Add overwrites them.
type Tokens struct {
	path string

	mu      sync.RWMutex // guards the rest, and the file while it is written
	entries []TokenEntry
	byHash  map[[sha256.Size]byte]int // index in entries
}

func (t *Tokens) setEntries(entries []TokenEntry) {
	t.entries, t.byHash = entries, make(map[[sha256.Size]byte]int, len(entries))
	for i := range entries {
		t.byHash[entries[i].hash] = i
	}
}

const tokensVersion = 1

type tokensJSON struct {
	Version int         `json:"version"`
	Tokens  []tokenJSON `json:"tokens"`
}

type tokenJSON struct {
	Name    string    `json:"name"`
	Actor   string    `json:"actor"`
	Hash    string    `json:"hash"`
	Created time.Time `json:"created"`

	Generation string `json:"generation,omitempty"`
}

// LoadTokens reads tokens.json in dir. No file means no tokens. It returns an
// [*Error] with [CodeFileExposed] if others may read or write the file, and with
// [CodeTokensFileInvalid] if the file is malformed.
func LoadTokens(dir string) (*Tokens, error) {
	t := &Tokens{path: filepath.Join(dir, tokensFile)}
	data, err := readSecret(t.path)
	if errors.Is(err, fs.ErrNotExist) {
		return t, nil
	}
	if err == nil {
		var entries []TokenEntry
		entries, err = parseTokens(data)
		t.setEntries(entries)
	}
	if err != nil && CodeOf(err) != CodeFileExposed {
		err = wrapError(CodeTokensFileInvalid, err, "%s is not usable: restore your saved copy, or remove it and issue the tokens again", t.path)
	}
	if err != nil {
		return nil, err
	}
	return t, nil
}

func parseTokens(data []byte) ([]TokenEntry, error) {
	var file tokensJSON
	decoder := json.NewDecoder(bytes.NewReader(data))
	decoder.DisallowUnknownFields()
	if err := decoder.Decode(&file); err != nil {
		return nil, err
	}
	if _, err := decoder.Token(); err != io.EOF {
		return nil, errors.New("more than one JSON value")
	}
	if file.Version != tokensVersion {
		return nil, fmt.Errorf("version %d, this release reads version %d", file.Version, tokensVersion)
	}
	var entries []TokenEntry
	for _, row := range file.Tokens {
		entry := TokenEntry{Name: row.Name, Actor: row.Actor, Created: row.Created, Generation: row.Generation}
		hash, err := hex.DecodeString(row.Hash)
		if err != nil || len(hash) != len(entry.hash) {
			return nil, fmt.Errorf("hash of token %q is not 64 hexadecimal digits", row.Name)
		}
		copy(entry.hash[:], hash)
		if err := checkEntry(entries, entry); err != nil {
			return nil, err
		}
		entries = append(entries, entry)
	}
	return entries, nil
}

// Add registers token for requests on behalf of actor and saves the file before returning. It returns an
// [*Error] with [CodeTokenInvalid] if name is taken, the token is a duplicate or not in [NewBearer]'s
// format, or name or actor is invalid.
func (t *Tokens) Add(name, actor, token string, now time.Time) error {
	return t.AddInGeneration(name, actor, token, "", now)
}

// AddInGeneration is like Add, and also stores the token's [TokenEntry.Generation].
func (t *Tokens) AddInGeneration(name, actor, token, generation string, now time.Time) error {
	if !validBearer(token) {
		return newError(CodeTokenInvalid, "the token for %.200q has an invalid format: generate one with tradepost", name)
	}
	entry := TokenEntry{Name: name, Actor: actor, Created: now.UTC().Truncate(time.Millisecond), Generation: generation, hash: HashBearer(token)}
	t.mu.Lock()
	defer t.mu.Unlock()
	if err := checkEntry(t.entries, entry); err != nil {
		return err
	}
	return t.save(append(slices.Clone(t.entries), entry))
}

// Remove revokes the named token and saves the file before returning. It returns an [*Error] with
// [CodeTokenInvalid] if there is no such token.
func (t *Tokens) Remove(name string) error {
	t.mu.Lock()
	defer t.mu.Unlock()
	i := slices.IndexFunc(t.entries, func(e TokenEntry) bool { return e.Name == name })
	if i < 0 {
		return newError(CodeTokenInvalid, "no token is called %.200q: list the tokens to see their names", name)
	}
	return t.save(slices.Delete(slices.Clone(t.entries), i, i+1))
}

// Entries returns the tokens in the order they were added.
func (t *Tokens) Entries() []TokenEntry {
	t.mu.RLock()
	defer t.mu.RUnlock()
	return slices.Clone(t.entries)
}

// Check returns the name and actor of the token in an Authorization header value. Its [*Error] has code
// [CodeTokenMissing], [CodeTokenNotBearer], [CodeTokenMalformed] or [CodeTokenUnknown]. Its timing depends
// only on the SHA-256 hash of the token, from which no valid token can be derived.
func (t *Tokens) Check(header string) (name, actor string, err error) {
	found, err := t.Find(header)
	return found.Name, found.Actor, err
}

// Find is like Check but returns the whole entry.
func (t *Tokens) Find(header string) (TokenEntry, error) {
	token, err := parseAuthorization(header)
	if err != nil {
		return TokenEntry{}, err
	}
	hash := HashBearer(token)
	t.mu.RLock()
	defer t.mu.RUnlock()
	found, ok := t.byHash[hash]
	if !ok {
		return TokenEntry{}, newError(CodeTokenUnknown, "unknown bearer token: it was revoked or belongs to another node; ask an administrator for a new one")
	}
	return t.entries[found], nil
}

// save writes entries to disk and then makes them current. The caller must hold mu.
func (t *Tokens) save(entries []TokenEntry) error {
	file := tokensJSON{Version: tokensVersion, Tokens: []tokenJSON{}}
	for _, e := range entries {
		file.Tokens = append(file.Tokens, tokenJSON{
			Name:       e.Name,
			Actor:      e.Actor,
			Hash:       hex.EncodeToString(e.hash[:]),
			Created:    e.Created,
			Generation: e.Generation,
		})
	}
	data, err := json.MarshalIndent(file, "", "  ")
	if err != nil {
		return fmt.Errorf("encode %s: %w", t.path, err)
	}
	if len(data) >= maxFileSize { // LoadTokens would refuse it
		return newError(CodeTokenInvalid, "%s is full with %d tokens: remove some that are no longer used", t.path, len(t.entries))
	}
	if err := replaceFile(t.path, append(data, '\n'), secretMode); err != nil {
		return err
	}
	t.setEntries(entries)
	return nil
}

func checkEntry(entries []TokenEntry, entry TokenEntry) error {
	for _, text := range []string{entry.Name, entry.Actor} {
		if !validNameOrActor(text) {
			return newError(CodeTokenInvalid, "%.200q is not a valid token name or actor: "+
				"use 1 to 100 bytes of printable text without spaces at the ends", text)
		}
	}
	for i := range entries {
		if entries[i].Name == entry.Name {
			return newError(CodeTokenInvalid, "a token called %q exists: choose another name, or remove that one first", entry.Name)
		}
		if entries[i].hash == entry.hash {
			return newError(CodeTokenInvalid, "token %q is the same as %q: make a new one", entry.Name, entries[i].Name)
		}
	}
	return nil
}

func validNameOrActor(s string) bool {
	unprintable := func(r rune) bool { return !unicode.IsPrint(r) }
	return s != "" && len(s) <= 100 && utf8.ValidString(s) && !strings.ContainsFunc(s, unprintable) && strings.TrimSpace(s) == s
}
