package auth

import (
	"context"
	"crypto/rand"
	"crypto/sha256"
	"crypto/subtle"
	_ "embed"
	"encoding/base64"
	"encoding/binary"
	"fmt"
	"sort"
	"strings"
	"sync"
	"unicode"
	"unicode/utf8"

	"golang.org/x/crypto/argon2"
	"golang.org/x/text/unicode/norm"
)

// Bounds of a password, in characters. There are no others: any character will do.
const (
	MinPassword = 12
	MaxPassword = 500
)

// The cost of a new hash, as OWASP advises for argon2id. Each hash says its own.
const (
	argonMemory = 46 << 10 // KiB
	argonTime   = 2
	argonLanes  = 1
	argonSalt   = 16 // bytes
	argonKey    = 32 // bytes
)

// maxHashes is how many passwords are hashed at once: each takes 46 MiB and a core.
const maxHashes = 2

// Passwords hashes passwords and checks them, few at a time.
type Passwords struct {
	memory, time uint32 // cost of a new hash
	slots        chan struct{}
	none         func() string // hash of a password that nobody has
}

// NewPasswords returns a Passwords, which may be used by several goroutines at once.
func NewPasswords() *Passwords { return newPasswords(argonMemory, argonTime) }

// InsecureTestPasswords returns a Passwords whose hashes cost almost nothing (128 KiB, one
// pass), for tests that sign in many times.
func InsecureTestPasswords() *Passwords { return newPasswords(128, 1) }

func newPasswords(memory, time uint32) *Passwords {
	return &Passwords{memory: memory, time: time, slots: make(chan struct{}, maxHashes),
		none: sync.OnceValue(func() string { return hashPassword(rand.Text(), memory, time) })}
}

// Hash returns what a password can be checked with:
//
//	$argon2id$v=19$m=<KiB>,t=<rounds>,p=1$<salt>$<hash>
//
// It waits until ctx ends if too many are being hashed.
func (p *Passwords) Hash(ctx context.Context, password string) (hash string, err error) {
	err = p.work(ctx, func() { hash = hashPassword(password, p.memory, p.time) })
	return hash, err
}

// Check reports whether the password is that of the hash, and whether the hash was cheaper to
// make than new ones are. Without a hash it takes as long, and the answer is no.
func (p *Passwords) Check(ctx context.Context, password, hash string) (ok, weak bool, err error) {
	known := hash != ""
	if !known {
		hash = p.none()
	}
	h, err := parseHash(hash)
	if err != nil {
		return false, false, err
	}
	err = p.work(ctx, func() { ok = subtle.ConstantTimeCompare(h.of(password), h.key) == 1 })
	return ok && known, h.memory < p.memory || h.time < p.time, err
}

func (p *Passwords) work(ctx context.Context, fn func()) error {
	select {
	case p.slots <- struct{}{}:
	case <-ctx.Done():
		return ctx.Err()
	}
	defer func() { <-p.slots }()
	fn()
	return nil
}

// An argonHash is a parsed hash.
type argonHash struct {
	memory, time uint32
	salt, key    []byte
}

var argonBase64 = base64.RawStdEncoding.Strict()

func hashPassword(password string, memory, time uint32) string {
	h := argonHash{memory: memory, time: time, salt: make([]byte, argonSalt)}
	rand.Read(h.salt) // never fails
	return fmt.Sprintf("$argon2id$v=%d$m=%d,t=%d,p=%d$%s$%s", argon2.Version, memory, time, argonLanes, argonBase64.EncodeToString(h.salt), argonBase64.EncodeToString(h.of(password)))
}

func (h argonHash) of(password string) []byte {
	return argon2.IDKey([]byte(norm.NFC.String(password)), h.salt, h.time, h.memory, argonLanes, argonKey)
}

// parseHash refuses a hash that would take more work than any that was made here.
func parseHash(text string) (h argonHash, err error) {
	var version, lanes int
	head, key, _ := cutLast(text)
	head, salt, _ := cutLast(head)
	n, err := fmt.Sscanf(head, "$argon2id$v=%d$m=%d,t=%d,p=%d", &version, &h.memory, &h.time, &lanes)
	if err == nil {
		h.salt, err = argonBase64.DecodeString(salt)
	}
	if err == nil {
		h.key, err = argonBase64.DecodeString(key)
	}
	if err != nil || n != 4 || version != argon2.Version || lanes != argonLanes || h.memory > 4*argonMemory || h.time > 4*argonTime || h.time == 0 || len(h.salt) < 8 || len(h.key) != argonKey {
		return h, refuseFor(CodeCredentialInvalid, err, "the stored hash of this password is none that this release makes: set a new password")
	}
	return h, nil
}

func cutLast(s string) (before, after string, ok bool) {
	i := strings.LastIndexByte(s, '$')
	if i < 0 {
		return "", s, false
	}
	return s[:i], s[i+1:], true
}

// common holds the first 4 bytes of the SHA-256 of each password that is known from leaks, in
// order. commonpasswords/make.go says where they are from.
//
//go:embed commonpasswords/passwords.bin
var common string

func isCommon(password string) bool {
	sum := sha256.Sum256([]byte(password))
	want := binary.BigEndian.Uint32(sum[:])
	at := func(i int) uint32 { return binary.BigEndian.Uint32([]byte(common[4*i : 4*i+4])) }
	n := len(common) / 4
	i := sort.Search(n, func(i int) bool { return at(i) >= want })
	return i < n && at(i) == want
}

// CheckPassword refuses a new password that is too short or easy to guess: known from leaks, also
// with digits and signs around it or repeated, or with one of the words in it that everybody
// knows of the person. A word of less than four letters does not count.
func CheckPassword(password string, personal ...string) error {
	if !utf8.ValidString(password) {
		return refuse(CodePasswordWeak, "the password is not text: type it anew")
	}
	folded := strings.ToLower(norm.NFC.String(password))
	switch n := utf8.RuneCountInString(folded); {
	case n < MinPassword:
		return refuse(CodePasswordWeak, "the password has %d characters: take at least %d; three or four words that have nothing to do with each other are easy to keep in mind", n, MinPassword)
	case n > MaxPassword:
		return refuse(CodePasswordWeak, "the password has %d characters: take at most %d", n, MaxPassword)
	}
	core := strings.TrimFunc(folded, func(r rune) bool { return !unicode.IsLetter(r) })
	for _, form := range []string{folded, core, repeated(folded), repeated(core)} {
		if isCommon(form) || len(repeated(folded)) < 4 {
			return refuse(CodePasswordWeak, "this password is among the first that an attacker tries: it is known from leaks, or nearly so; take words that have nothing to do with each other")
		}
	}
	for _, text := range append(personal, "tradepost") {
		for _, word := range strings.FieldsFunc(strings.ToLower(text), func(r rune) bool { return !unicode.IsLetter(r) && !unicode.IsDigit(r) }) {
			if utf8.RuneCountInString(word) >= 4 && strings.Contains(folded, word) {
				return refuse(CodePasswordWeak, "the password has %q in it, which others know of you: take words that have nothing to do with you", word)
			}
		}
	}
	return nil
}

// repeated returns the shortest text that s is made of by repeating it.
func repeated(s string) string {
	if s == "" {
		return s
	}
	return s[:strings.Index((s + s)[1:], s)+1]
}
