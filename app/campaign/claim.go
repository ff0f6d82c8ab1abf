package campaign

import (
	"crypto/cipher"
	"crypto/hmac"
	"crypto/sha256"
	"encoding/base64"
	"encoding/hex"
	"fmt"
	"io"
	"strings"

	"golang.org/x/crypto/chacha20poly1305"

	"github.com/tradepost-crm/tradepost/app/queue"
	"github.com/tradepost-crm/tradepost/crm"
	"github.com/tradepost-crm/tradepost/store"
)

// A claim is the right to send a campaign's email to one address; see crm.EntityCampaignClaim.
type claim struct {
	id     crm.RecordID
	member crm.RecordID // zero: the claim is free
	key    string
	stored *crm.Record // nil: it was never taken
}

func claimID(campaign crm.RecordID, address string) crm.RecordID {
	return campaign.Derive("claim " + crm.FoldCase(address))
}

func loadClaim(rd *store.Reader, id crm.RecordID) (claim, error) {
	r, err := rd.Record(crm.EntityCampaignClaim, id)
	if r == nil {
		return claim{id: id}, err
	}
	member, _ := crm.ParseRecordID(r.Value(crm.ClaimMember).Str()) // zero if it was released
	return claim{id, member, r.Value(crm.ClaimKey).Str(), r}, err
}

// take adds ops to req that give a free claim to a member. req fails if another edit takes it first.
func (c *claim) take(rd *store.Reader, req *crm.Request, member crm.RecordID, random io.Reader) error {
	var key [32]byte
	if _, err := io.ReadFull(random, key[:]); err != nil {
		return err
	}
	c.member, c.key = member, hex.EncodeToString(key[:])
	v := queue.Values{crm.ClaimMember: crm.TextValue(member.String()), crm.ClaimKey: crm.TextValue(c.key)}
	if c.stored != nil {
		queue.Update(rd, req, c.stored, v)
		return nil
	}
	req.Ops = append(req.Ops, v.Op(crm.OpCreate, crm.EntityCampaignClaim, c.id))
	req.Guards = append(req.Guards, crm.Guard{Kind: crm.GuardAbsent, Entity: crm.EntityCampaignClaim, Record: c.id})
	return nil
}

// releaseClaim adds ops to req that free a claim whose email was certainly not sent.
func releaseClaim(rd *store.Reader, req *crm.Request, id crm.RecordID) error {
	c, err := loadClaim(rd, id)
	if c.stored != nil {
		queue.Update(rd, req, c.stored, queue.Values{crm.ClaimMember: {}})
	}
	return err
}

func (c claim) subkey(use string) []byte {
	mac := hmac.New(sha256.New, []byte(c.key))
	mac.Write([]byte(use))
	return mac.Sum(nil)
}

// tokenNonce can be constant, because each key encrypts one address.
var tokenNonce = make([]byte, chacha20poly1305.NonceSize)

func (c claim) tokenCipher() cipher.AEAD {
	aead, err := chacha20poly1305.New(c.subkey("token"))
	if err != nil {
		panic(err) // a subkey has the right size
	}
	return aead
}

// token returns an unsubscribe token: the claim's ID and the encrypted address. It depends on no other record, and
// neither the claim nor a log of URLs holds the address.
func (c claim) token(address string) string {
	return base64.RawURLEncoding.EncodeToString(c.tokenCipher().Seal(c.id[:], tokenNonce, []byte(address), nil))
}

var errBadToken = &crm.Error{Code: crm.CodeNotFound, Item: "token", Message: "the unsubscribe link is not valid; copy the whole link from the email"}

func parseToken(rd *store.Reader, token string) (c claim, address string, err error) {
	b, err := base64.RawURLEncoding.DecodeString(token)
	if err != nil || len(b) < len(c.id) {
		return c, "", errBadToken
	}
	if c, err = loadClaim(rd, crm.RecordID(b)); err != nil {
		return c, "", err
	}
	plain, err := c.tokenCipher().Open(nil, tokenNonce, b[len(c.id):], nil)
	if err != nil || c.stored == nil {
		return c, "", errBadToken
	}
	return c, string(plain), nil
}

// messageID returns an ID that cannot be guessed, so that only someone who has the email can fake a reply or a bounce.
func (c claim) messageID(domain string) string {
	return fmt.Sprintf("%s.%x@%s", c.id, c.subkey("message")[:10], domain)
}

// parseMessageID returns the claim of an email. It is free if no campaign sent that email.
func parseMessageID(rd *store.Reader, messageID string) (claim, error) {
	first, _, _ := strings.Cut(messageID, ".")
	_, domain, _ := strings.Cut(messageID, "@")
	id, err := crm.ParseRecordID(first)
	if err != nil {
		return claim{}, nil
	}
	c, err := loadClaim(rd, id)
	if !hmac.Equal([]byte(c.messageID(domain)), []byte(messageID)) {
		return claim{}, err
	}
	return c, err
}
