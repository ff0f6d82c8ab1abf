package auth

import (
	"context"
	"crypto/ecdh"
	"crypto/rand"
	"crypto/sha256"
	"crypto/subtle"
	_ "embed"
	"encoding/base64"
	"encoding/binary"
	"errors"
	"fmt"
	"runtime"
	"runtime/metrics"
	"sort"
	"strings"
	"sync"
	"time"
	"unicode"
	"unicode/utf8"

	"golang.org/x/crypto/argon2"
	"golang.org/x/text/unicode/norm"

	"github.com/tradepost-crm/tradepost/crm"
	"github.com/tradepost-crm/tradepost/internal/concurrency"
)

// Password length limits, in characters. There are no composition rules.
const (
	MinPasswordLength = 12
	MaxPasswordLength = 500
)

// Argon2id parameters for new hashes, following OWASP's advice. Each hash records its own parameters.
const (
	argonMemory   = 46 << 10 // KiB
	argonTime     = 2
	argonLanes    = 1
	argonSaltSize = 16 // bytes
	argonKeySize  = 32 // bytes
)

// DefaultConcurrentHashes is the limit on concurrent password hashes for a node that is not hosted.
const DefaultConcurrentHashes = 2

// maxWaitingHashes is the maximum number of queued hashes for each result of [Passwords.Share].
const maxWaitingHashes = 256

// Passwords hashes and verifies passwords with limited concurrency.
type Passwords struct {
	memory, time uint32 // cost of a new hash
	slots        chan struct{}
	dummyHash    func() string        // hash of a random password, checked when there is no real hash
	share        *concurrency.Limiter // applies before slots; nil except in a share
}

// NewPasswords returns a Passwords that computes at most limit hashes at once. Each takes 46 MiB and one core.
// It is safe for concurrent use.
func NewPasswords(limit int) *Passwords {
	return newPasswords(argonMemory, argonTime, limit)
}

// InsecureTestPasswords returns a Passwords whose hashes cost almost nothing (128 KiB, one
// pass), for tests that sign in many times.
func InsecureTestPasswords() *Passwords { return newPasswords(128, 1, DefaultConcurrentHashes) }

func newPasswords(memory, time uint32, limit int) *Passwords {
	return &Passwords{memory: memory, time: time, slots: make(chan struct{}, limit),
		dummyHash: sync.OnceValue(func() string { return hashPassword(rand.Text(), memory, time) })}
}

// Share returns a Passwords that computes one hash at a time, within the limit of p. The shares of p take turns, so a
// flood at one of them delays another by at most one hash. The budget may be nil. If a hash gets no turn within 20
// seconds, the error has code unavailable.
func (p *Passwords) Share(budget *concurrency.Budget) *Passwords {
	out := *p
	out.share = &concurrency.Limiter{Running: 1, Waiting: maxWaitingHashes, Timeout: 20 * time.Second, Budget: budget}
	return &out
}

// Hash returns the password's hash in this format:
//
//	$argon2id-x25519$v=19$m=<KiB>,t=<rounds>,p=1$<salt>$<public key>
//
// The output of Argon2id is used as an X25519 private key, and only its public key is stored. A node can thus encrypt
// for a password that it has never seen, and the hash cannot decrypt.
//
// If too many hashes are in progress, it waits for a free slot or for ctx to end.
func (p *Passwords) Hash(ctx context.Context, password string) (hash string, err error) {
	err = p.withTurn(ctx, func() { hash = hashPassword(password, p.memory, p.time) })
	return hash, err
}

// Check reports whether password matches hash, and whether hash uses weaker parameters than new hashes do.
// An empty hash never matches, but takes as long to check as a real one.
func (p *Passwords) Check(ctx context.Context, password, hash string) (ok, weak bool, err error) {
	key, h, err := p.check(ctx, password, hash)
	return key != nil, err == nil && (h.memory < p.memory || h.time < p.time), err
}

// PrivateKey is like Check, but returns the private key for [PasswordPublicKey], or nil if the password does not match.
func (p *Passwords) PrivateKey(ctx context.Context, password, hash string) (*ecdh.PrivateKey, error) {
	key, _, err := p.check(ctx, password, hash)
	return key, err
}

// PasswordPublicKey returns the X25519 public key in a hash.
func PasswordPublicKey(hash string) ([]byte, error) {
	h, err := parseHash(hash)
	return h.key, err
}

func (p *Passwords) check(ctx context.Context, password, hash string) (key *ecdh.PrivateKey, h argonHash, err error) {
	hasHash := hash != ""
	if !hasHash {
		hash = p.dummyHash()
	}
	if h, err = parseHash(hash); err == nil {
		err = p.withTurn(ctx, func() { key = h.deriveKey(password) })
	}
	if err != nil || subtle.ConstantTimeCompare(key.PublicKey().Bytes(), h.key) != 1 || !hasHash {
		return nil, h, err
	}
	return key, h, nil
}

func (p *Passwords) withTurn(ctx context.Context, fn func()) error {
	if p.share == nil {
		return p.withSlot(ctx, fn)
	}
	err := p.share.Do(ctx, "", func() error {
		return p.withSlot(ctx, func() {
			defer p.share.Budget.Charge(time.Now()) // not the wait for the slot, which other shares cause
			collectBeforeAllocating(uint64(p.memory) << 10)
			fn()
		})
	})
	if errors.Is(err, concurrency.ErrLimit) {
		return &crm.Error{Code: crm.CodeUnavailable, Message: "too many passwords are being checked; try again in a minute"}
	}
	return err
}

// collectBeforeAllocating collects garbage if allocating size bytes would bring the heap close to its goal. Once the heap
// is past the goal, the runtime blocks every goroutine that allocates until the collection has ended. Collecting first
// blocks only the caller.
func collectBeforeAllocating(size uint64) {
	live, used, goal := heapSizes()
	if needed := size + size/2; used+needed > goal && live+needed <= goal {
		runtime.GC()
	}
}

// heapSizes returns, in bytes, the heap after the last collection, the heap now, and the size at which the next collection
// must have ended.
func heapSizes() (live, used, goal uint64) {
	s := []metrics.Sample{{Name: "/gc/heap/live:bytes"}, {Name: "/memory/classes/heap/objects:bytes"}, {Name: "/gc/heap/goal:bytes"}}
	metrics.Read(s)
	return s[0].Value.Uint64(), s[1].Value.Uint64(), s[2].Value.Uint64()
}

func (p *Passwords) withSlot(ctx context.Context, fn func()) error {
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
	h := argonHash{memory: memory, time: time, salt: make([]byte, argonSaltSize)}
	rand.Read(h.salt) // never fails
	salt, key := argonBase64.EncodeToString(h.salt), argonBase64.EncodeToString(h.deriveKey(password).PublicKey().Bytes())
	return fmt.Sprintf("$argon2id-x25519$v=%d$m=%d,t=%d,p=%d$%s$%s", argon2.Version, memory, time, argonLanes, salt, key)
}

func (h argonHash) deriveKey(password string) *ecdh.PrivateKey {
	secret := argon2.IDKey([]byte(norm.NFC.String(password)), h.salt, h.time, h.memory, argonLanes, argonKeySize)
	key, err := ecdh.X25519().NewPrivateKey(secret)
	if err != nil {
		panic("auth: " + err.Error()) // cannot happen: any 32 bytes are a key
	}
	return key
}

// parseHash parses a stored hash. It rejects parameters far more expensive than any that this package
// produces.
func parseHash(text string) (h argonHash, err error) {
	var version, lanes int
	head, key, _ := cutLastDollar(text)
	head, salt, _ := cutLastDollar(head)
	n, err := fmt.Sscanf(head, "$argon2id-x25519$v=%d$m=%d,t=%d,p=%d", &version, &h.memory, &h.time, &lanes)
	if err == nil {
		h.salt, err = argonBase64.DecodeString(salt)
	}
	if err == nil {
		h.key, err = argonBase64.DecodeString(key)
	}
	badCost := lanes != argonLanes || h.memory > 4*argonMemory || h.time > 4*argonTime || h.time == 0
	badLength := len(h.salt) < 8 || len(h.key) != argonKeySize
	if err != nil || n != 4 || version != argon2.Version || badCost || badLength {
		return h, wrapError(CodeCredentialInvalid, err, "the stored password hash has an unsupported format: set a new password")
	}
	return h, nil
}

func cutLastDollar(s string) (before, after string, ok bool) {
	i := strings.LastIndexByte(s, '$')
	if i < 0 {
		return "", s, false
	}
	return s[:i], s[i+1:], true
}

// commonPasswordHashes holds the first 4 bytes of the SHA-256 of each known leaked password, sorted. See
// commonpasswords/make.go for the sources.
//
//go:embed commonpasswords/passwords.bin
var commonPasswordHashes string

func isCommon(password string) bool {
	sum := sha256.Sum256([]byte(password))
	want := binary.BigEndian.Uint32(sum[:])
	at := func(i int) uint32 { return binary.BigEndian.Uint32([]byte(commonPasswordHashes[4*i : 4*i+4])) }
	n := len(commonPasswordHashes) / 4
	i := sort.Search(n, func(i int) bool { return at(i) >= want })
	return i < n && at(i) == want
}

// ValidateNewPassword rejects a password that is too short, too long or easy to guess. A password is easy
// to guess if it is a leaked one (even when repeated or surrounded by digits and symbols), or if it
// contains a word of four or more characters from userDetails, such as the user's name and email address.
func ValidateNewPassword(password string, userDetails ...string) error {
	if !utf8.ValidString(password) {
		return newError(CodePasswordWeak, "the password is not valid UTF-8: enter it again")
	}
	folded := strings.ToLower(norm.NFC.String(password))
	switch n := utf8.RuneCountInString(folded); {
	case n < MinPasswordLength:
		return newError(CodePasswordWeak,
			"the password has %d characters: use at least %d; three or four unrelated words are easy to remember",
			n, MinPasswordLength)
	case n > MaxPasswordLength:
		return newError(CodePasswordWeak, "the password has %d characters: use at most %d", n, MaxPasswordLength)
	}
	trimmed := strings.TrimFunc(folded, func(r rune) bool { return !unicode.IsLetter(r) })
	for _, form := range []string{folded, trimmed, repeatingUnit(folded), repeatingUnit(trimmed)} {
		if isCommon(form) || len(repeatingUnit(folded)) < 4 {
			return newError(CodePasswordWeak, "this password is too common: it matches or resembles a leaked password; use several unrelated words")
		}
	}
	for _, text := range append(userDetails, "tradepost") {
		for _, word := range strings.FieldsFunc(strings.ToLower(text), func(r rune) bool { return !unicode.IsLetter(r) && !unicode.IsDigit(r) }) {
			if utf8.RuneCountInString(word) >= 4 && strings.Contains(folded, word) {
				return newError(CodePasswordWeak, "the password contains %q, which is easy to guess: use words that are unrelated to you", word)
			}
		}
	}
	return nil
}

// repeatingUnit returns the shortest string that forms s when repeated.
func repeatingUnit(s string) string {
	if s == "" {
		return s
	}
	return s[:strings.Index((s + s)[1:], s)+1]
}
