package outgoing

import (
	"bytes"
	"crypto/hmac"
	"crypto/sha256"
	"encoding/hex"
	"fmt"
	"io"
	"slices"
	"strings"
	"time"

	"github.com/tradepost-crm/tradepost/app"
	"github.com/tradepost-crm/tradepost/app/channel"
	"github.com/tradepost-crm/tradepost/crm"
	"github.com/tradepost-crm/tradepost/crm/catalog"
	"github.com/tradepost-crm/tradepost/crm/field"
	"github.com/tradepost-crm/tradepost/internal/mail"
	"github.com/tradepost-crm/tradepost/store"
)

// formatMessageID returns the form that all generated Message-IDs have. Only someone who has the email knows the 128 bits of
// proof, so nobody else can fake a reply or a bounce.
func formatMessageID(id crm.RecordID, proof []byte, from Sender) string {
	return fmt.Sprintf("%s.%x@%s", id, proof[:proofBytes], mail.Domain(from.From.Address))
}

const proofBytes = 16

// parseMessageID returns zero values for the ID of another program.
func parseMessageID(messageID string) (crm.RecordID, []byte) {
	local, _, _ := strings.Cut(messageID, "@")
	first, second, _ := strings.Cut(local, ".")
	id, idErr := crm.ParseRecordID(first)
	proof, err := hex.DecodeString(second)
	if idErr != nil || err != nil || len(proof) != proofBytes {
		return crm.RecordID{}, nil
	}
	return id, proof
}

// newMessageID returns an ID with a random proof.
func newMessageID(rand io.Reader, id crm.RecordID, from Sender) (string, error) {
	proof := make([]byte, proofBytes)
	_, err := io.ReadFull(rand, proof)
	return formatMessageID(id, proof, from), err
}

// newNoticeID returns an ID that needs no record, so that an offline branch can make it.
func newNoticeID(a *app.App, from Sender, to string) (string, error) {
	id := a.NewID()
	if _, key, ok := a.Env().Keys.Ring().FileKey(0, a.Now()); ok {
		return formatMessageID(id, noticeProof(key[:], id, to), from), nil
	}
	return newMessageID(a.Env().Rand, id, from)
}

// noticeProof authenticates the organization in its first half, and the recipient in the second.
func noticeProof(key []byte, id crm.RecordID, to string) []byte {
	key = mac(key, "notice "+id.String())
	return slices.Concat(mac(key, "sender")[:proofBytes/2], mac(key, "to "+crm.FoldCase(to))[:proofBytes/2])
}

func mac(key []byte, text string) []byte {
	h := hmac.New(sha256.New, key)
	h.Write([]byte(text))
	return h.Sum(nil)
}

// ActivityNamedBy returns the activity that a Message-ID was generated for, or nil. It does not check the proof, which
// changes when an email is sent again.
func ActivityNamedBy(rd *store.Reader, messageID string) (*crm.Record, error) {
	if id, _ := parseMessageID(messageID); !id.IsZero() {
		return rd.Record(catalog.Activity, id)
	}
	return nil, nil
}

// Sent is an email of this organization. At most one of the exported fields is set.
type Sent struct {
	Activity *crm.Record  // an email on a timeline; it may be deleted
	Member   crm.RecordID // the recipient of a campaign's email
	Notice   bool         // a [Notice], whose content must not be stored

	wentTo     func(address string) bool
	recipients []string // those that are stored; none for a notice
}

// Exists reports whether the organization sent the email.
func (s Sent) Exists() bool { return s.wentTo != nil }

// WentTo reports whether the address was a recipient. A bounce or a complaint counts only for those.
func (s Sent) WentTo(address string) bool { return s.Exists() && address != "" && s.wentTo(address) }

// Recognize returns the email that was sent with a Message-ID, or the zero value. rd must be a master's.
func Recognize(rd *store.Reader, env app.Env, messageID string) (Sent, error) {
	id, proof := parseMessageID(messageID)
	if id.IsZero() {
		return Sent{}, nil
	}
	r, err := rd.Record(catalog.Activity, id)
	if err != nil {
		return Sent{}, err
	}
	if row := rd.Row(r); row.Has(field.Delivery) && row.Text(field.MessageID) == messageID {
		var to []string
		for _, name := range []string{field.Recipients, field.Copies, field.BlindCopies} {
			to = append(to, channel.SplitAddresses(row.Value(name))...)
		}
		return Sent{Activity: r, recipients: to, wentTo: func(address string) bool {
			return channel.Involves(rd, r, address, field.Recipients, field.Copies, field.BlindCopies)
		}}, nil
	}
	c, err := LoadClaim(rd, id)
	if !c.Holder.IsZero() && hmac.Equal(c.subkey("message")[:proofBytes], proof) {
		member, err := rd.Record(catalog.CampaignMember, c.Holder)
		wentTo := func(address string) bool { return channel.Involves(rd, member, address, field.Email) }
		return Sent{Member: c.Holder, wentTo: wentTo, recipients: []string{rd.Row(member).Text(field.Email)}}, err
	}
	return recognizeNotice(env, id, proof), err
}

func recognizeNotice(env app.Env, id crm.RecordID, proof []byte) Sent {
	ring := env.Keys.Ring()
	for _, root := range ring.Roots() {
		_, key, ok := ring.FileKey(root.ID, time.Time{})
		if ok && hmac.Equal(noticeProof(key[:], id, "")[:proofBytes/2], proof[:proofBytes/2]) {
			return Sent{Notice: true, wentTo: func(address string) bool { return hmac.Equal(noticeProof(key[:], id, address), proof) }}
		}
	}
	return Sent{}
}

// CitesNotice reports whether the Message-ID of a [Notice] occurs anywhere in text. It reads no records.
func CitesNotice(env app.Env, text []byte) bool {
	const idLength, localLength = 36, 36 + 1 + 2*proofBytes
	for before := range bytes.SplitSeq(text, []byte("@")) {
		start := len(before) - localLength
		if start < 0 || before[start+idLength] != '.' {
			continue
		}
		if id, proof := parseMessageID(string(before[start:])); !id.IsZero() && recognizeNotice(env, id, proof).Notice {
			return true
		}
	}
	return false
}
