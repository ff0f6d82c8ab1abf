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

// An IdempotencyKey makes one request safe to retry. It counts the request's edits, so every attempt
// needs a new one, and it must not be used concurrently. See docs/design/0016-idempotency-keys.md.
type IdempotencyKey struct {
	secret  []byte // the client's key, which is never stored
	request []byte // a MAC of the request under secret
	edits   int    // of this request that a node has taken
	planned bool   // the use case has called Replay
}

// NewIdempotencyKey returns the key of a request. Two requests are the same if their parts are
// equal. The error has crm.CodeInvalid unless text is 1 to 255 printable ASCII characters.
func NewIdempotencyKey(text string, request ...[]byte) (*IdempotencyKey, error) {
	if text == "" || len(text) > MaxKeyLength || strings.ContainsFunc(text, func(r rune) bool { return r < ' ' || r > '~' }) {
		return nil, Invalid("Idempotency-Key", "must be 1 to %d printable ASCII characters; use a random UUID", MaxKeyLength)
	}
	return &IdempotencyKey{secret: []byte(text), request: mac([]byte(text), "request", request...)}, nil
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
	if c.Key == nil {
		return nil
	}
	id := mac(c.Key.secret, "id", []byte(c.Actor), []byte(strconv.Itoa(c.Key.edits)))
	return &crm.RequestKey{ID: crm.KeyID(id), Fingerprint: [16]byte(c.Key.request)}
}

// KeyReused returns the error for an idempotency key that was first used for a different request.
func KeyReused() error {
	return &crm.Error{Code: crm.CodeKeyReused, Item: "Idempotency-Key", Message: "this key was used for a different request in the last 24 hours; use a new key for each request"}
}

// Replay returns the receipts of the edits that earlier attempts of the caller's request have
// committed, oldest first; none if the caller has no key.
//
// A use case that plans its edits outside a [Builder] must call Replay before it reads. Its
// Writes then continue after the earlier edits and are never replayed: if a concurrent attempt
// gets ahead, they fail with crm.CodeKeyInUse, because their plan is out of date.
//
// The error is a [*Rejection] if the request's last edit was rejected, or has crm.CodeKeyReused.
func (a *App) Replay(ctx context.Context, c Caller) (earlier []crm.Receipt, err error) {
	if c.Key == nil {
		return nil, nil
	}
	c.Key.planned = true
	for {
		receipt, err := a.recall(ctx, c, len(earlier) == 0)
		if err != nil {
			return nil, err
		}
		if !receipt.Replayed {
			break
		}
		earlier = append(earlier, receipt)
	}
	if complete(earlier) {
		last := earlier[len(earlier)-1]
		err = Rejected(last.Intent, last.Outcome)
	}
	return earlier, err
}

// complete reports whether the receipts end with the last edit of their request.
func complete(receipts []crm.Receipt) bool {
	return len(receipts) > 0 && !receipts[len(receipts)-1].Result.More
}

// writeOnce is Write for a caller with an idempotency key.
func (a *App) writeOnce(ctx context.Context, c Caller, d crm.Demand, build Builder) (crm.Receipt, error) {
	if !c.Key.planned {
		first, err := a.recall(ctx, c, false)
		if err != nil {
			return crm.Receipt{}, err
		}
		if first.Replayed {
			return first, Rejected(first.Intent, first.Outcome)
		}
	}
	receipt, err := a.write(ctx, c, d, build)
	if crm.CodeOf(err) == crm.CodeKeyInUse { // not a Rejection: the request itself may stand
		receipt, err = crm.Receipt{}, crm.KeyInUse(receipt.Intent)
	}
	if err == nil || receipt.Outcome != nil {
		c.Key.edits++
		return receipt, err
	}
	if c.Key.planned {
		return receipt, err
	}
	// The cause of any error may be an attempt that the first lookup missed, because it ran
	// concurrently or this master was behind.
	switch first, again := a.recall(ctx, c, true); {
	case first.Replayed:
		return first, Rejected(first.Intent, first.Outcome)
	case crm.CodeOf(again) == crm.CodeKeyReused:
		return crm.Receipt{}, again
	}
	return receipt, err
}

// recall looks up the next edit of the request. If an earlier attempt committed it, the Receipt
// is Replayed and the edit is counted.
func (a *App) recall(ctx context.Context, c Caller, latest bool) (crm.Receipt, error) {
	key := c.RequestKey()
	first, err := a.cfg.Node.Recall(ctx, key.ID, latest)
	if err == nil && first != nil && first.Root != 0 {
		err = a.protect(key, first.Root)
	}
	if err != nil || first == nil {
		return crm.Receipt{}, err
	}
	if key.Fingerprint != first.Fingerprint {
		return crm.Receipt{}, KeyReused()
	}
	c.Key.edits++
	first.Replayed = true
	return first.Receipt, nil
}

// attachKey gives a prepared edit the caller's idempotency key.
func (a *App) attachKey(c Caller, req *crm.Request) error {
	if req.Key = c.RequestKey(); req.Key == nil || a.cfg.Keys == nil || !slices.ContainsFunc(req.Ops, writesCiphertext) {
		return nil
	}
	return a.protect(req.Key, 0)
}

func writesCiphertext(op crm.Op) bool {
	return slices.ContainsFunc(op.Cells, func(c crm.Input) bool { return c.Value.Kind() == crm.Sealed })
}

// protect makes a fingerprint depend on an encryption root, the current one for 0. Otherwise a
// stolen disk and a guessable idempotency key would be enough to test guesses of an encrypted value.
func (a *App) protect(key *crm.RequestKey, root uint32) error {
	root, secret, err := a.cfg.Keys.FileKey(root)
	if err != nil {
		return &crm.Error{Code: crm.CodeOf(err), Op: "replay edit", Message: "the first attempt wrote an encrypted field, and this node has no encryption keys now; retry when it is online"}
	}
	key.Root, key.Fingerprint = root, [16]byte(mac(secret[:], "idempotency fingerprint", key.Fingerprint[:]))
	return nil
}
