package app

import (
	"context"
	"crypto/hmac"
	"crypto/sha256"
	"encoding/binary"
	"slices"
	"strconv"
	"strings"

	"github.com/tradepost-crm/tradepost/crm"
)

// MaxKeyLength is the length limit of an idempotency key, in bytes.
const MaxKeyLength = 255

// An IdempotencyKey makes one request safe to retry. It counts the request's edits, so every attempt needs
// its own IdempotencyKey value, which must not be used concurrently. See
// docs/internals/design/0016-idempotency-keys.md.
type IdempotencyKey struct {
	secret       []byte // the client's key, which is never stored
	fingerprint  []byte // a MAC of the request under secret
	editCount    int    // number of this request's edits that a node has accepted
	replayCalled bool   // the use case has called Replay
}

// NewIdempotencyKey returns the idempotency key for the client's key text. request lists the parts that
// identify the request: two requests are the same if all parts are equal. The error has crm.CodeInvalid
// unless text is 1 to 255 printable ASCII characters.
func NewIdempotencyKey(text string, request ...[]byte) (*IdempotencyKey, error) {
	if text == "" || len(text) > MaxKeyLength || strings.ContainsFunc(text, func(r rune) bool { return r < ' ' || r > '~' }) {
		return nil, Invalid("Idempotency-Key", "must be 1 to %d printable ASCII characters; use a random UUID", MaxKeyLength)
	}
	return &IdempotencyKey{secret: []byte(text), fingerprint: mac([]byte(text), "request", request...)}, nil
}

// mac returns the HMAC-SHA-256 of a label and parts, each preceded by its length.
func mac(key []byte, label string, parts ...[]byte) []byte {
	h := hmac.New(sha256.New, key)
	for _, part := range append([][]byte{[]byte(label)}, parts...) {
		h.Write(binary.AppendUvarint(nil, uint64(len(part))))
		h.Write(part)
	}
	return h.Sum(nil)
}

// RequestKey returns the stored form of the caller's idempotency key for the next edit or job of
// the request, or nil if the caller has none.
func (c Caller) RequestKey() *crm.RequestKey {
	if c.IdempotencyKey == nil {
		return nil
	}
	id := mac(c.IdempotencyKey.secret, "id", []byte(c.Actor), []byte(strconv.Itoa(c.IdempotencyKey.editCount)))
	return &crm.RequestKey{ID: crm.KeyID(id), Fingerprint: [16]byte(c.IdempotencyKey.fingerprint)}
}

// KeyReusedError returns the error for an idempotency key that was first used for a different request.
func KeyReusedError() error {
	return &crm.Error{
		Code:    crm.CodeKeyReused,
		Item:    "Idempotency-Key",
		Message: "this key was used for a different request in the last 24 hours; use a new key for each request",
	}
}

// Replay returns the receipts of the edits that earlier attempts of the caller's request have committed,
// oldest first. It returns none if the caller has no idempotency key.
//
// A use case that plans its edits outside a [Builder] must call Replay before it reads. Its later calls to
// Write then commit only the remaining edits and never return a replayed receipt. If a concurrent attempt
// commits one of these edits first, Write fails with crm.CodeKeyInUse, because the planned edits are out
// of date.
//
// The error is a [*Rejection] if the request's last edit was rejected, or has crm.CodeKeyReused.
func (a *App) Replay(ctx context.Context, c Caller) (receipts []crm.Receipt, err error) {
	if c.IdempotencyKey == nil {
		return nil, nil
	}
	c.IdempotencyKey.replayCalled = true
	for {
		receipt, err := a.lookupNextEdit(ctx, c, len(receipts) == 0)
		if err != nil {
			return nil, err
		}
		if !receipt.Replayed {
			break
		}
		receipts = append(receipts, receipt)
	}
	if isRequestComplete(receipts) {
		last := receipts[len(receipts)-1]
		err = RejectionError(last.Intent, last.Outcome)
	}
	return receipts, err
}

// isRequestComplete reports whether the receipts end with the last edit of their request.
func isRequestComplete(receipts []crm.Receipt) bool {
	return len(receipts) > 0 && !receipts[len(receipts)-1].Result.HasMoreEdits
}

// writeIdempotent is Write for a caller with an idempotency key.
func (a *App) writeIdempotent(ctx context.Context, c Caller, consistency crm.Consistency, build Builder) (crm.Receipt, error) {
	if !c.IdempotencyKey.replayCalled {
		previous, err := a.lookupNextEdit(ctx, c, false)
		if err != nil {
			return crm.Receipt{}, err
		}
		if previous.Replayed {
			return previous, RejectionError(previous.Intent, previous.Outcome)
		}
	}
	receipt, err := a.write(ctx, c, consistency, build)
	if crm.CodeOf(err) == crm.CodeKeyInUse { // not a Rejection: another attempt of the request may have succeeded
		receipt, err = crm.Receipt{}, crm.KeyInUseError(receipt.Intent)
	}
	if err == nil || receipt.Outcome != nil {
		c.IdempotencyKey.editCount++
		return receipt, err
	}
	if c.IdempotencyKey.replayCalled {
		return receipt, err
	}
	// The first lookup can miss an earlier attempt if that attempt ran concurrently or this master was behind.
	// Any error may be caused by such an attempt, so look it up again.
	switch previous, lookupErr := a.lookupNextEdit(ctx, c, true); {
	case previous.Replayed:
		return previous, RejectionError(previous.Intent, previous.Outcome)
	case crm.CodeOf(lookupErr) == crm.CodeKeyReused:
		return crm.Receipt{}, lookupErr
	}
	return receipt, err
}

// lookupNextEdit looks up the next edit of the request by its idempotency key. If an earlier attempt
// committed the edit, the Receipt has Replayed set and the key's edit count advances. If catchUp is set, a
// master first tries to catch up with the leader.
func (a *App) lookupNextEdit(ctx context.Context, c Caller, catchUp bool) (crm.Receipt, error) {
	key := c.RequestKey()
	previous, err := a.cfg.Node.Recall(ctx, key.ID, catchUp)
	if err == nil && previous != nil && previous.RootKeyNumber != 0 {
		err = a.bindToRootKey(key, previous.RootKeyNumber)
	}
	if err != nil || previous == nil {
		return crm.Receipt{}, err
	}
	if key.Fingerprint != previous.Fingerprint {
		return crm.Receipt{}, KeyReusedError()
	}
	c.IdempotencyKey.editCount++
	previous.Replayed = true
	return previous.Receipt, nil
}

// attachKey sets the caller's idempotency key on a prepared edit. If the edit writes an encrypted field,
// it also binds the key's fingerprint to the current root key.
func (a *App) attachKey(c Caller, req *crm.Request) error {
	if req.Key = c.RequestKey(); req.Key == nil || a.cfg.Keys == nil || !slices.ContainsFunc(req.Ops, writesCiphertext) {
		return nil
	}
	return a.bindToRootKey(req.Key, 0)
}

func writesCiphertext(op crm.Op) bool {
	return slices.ContainsFunc(op.Cells, func(c crm.Input) bool { return c.Value.Kind() == crm.Encrypted })
}

// bindToRootKey makes a fingerprint depend on the given root encryption key, or on the current root key if root
// is 0. Otherwise a stolen disk and a guessable idempotency key would be enough to test guesses of an encrypted
// value.
func (a *App) bindToRootKey(key *crm.RequestKey, root uint32) error {
	root, secret, err := a.cfg.Keys.FileKey(root)
	if err != nil {
		const message = "the first attempt wrote an encrypted field, and this node has no encryption keys now; " +
			"retry when it is online"
		return &crm.Error{Code: crm.CodeOf(err), Op: "replay edit", Message: message}
	}
	key.RootKeyNumber, key.Fingerprint = root, [16]byte(mac(secret[:], "idempotency fingerprint", key.Fingerprint[:]))
	return nil
}
