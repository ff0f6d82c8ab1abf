package outgoing

import (
	"crypto/cipher"
	"encoding/base64"
	"encoding/hex"
	"fmt"
	"html"
	"io"
	"strings"

	"golang.org/x/crypto/chacha20poly1305"

	"github.com/tradepost-crm/tradepost/app/queue"
	"github.com/tradepost-crm/tradepost/app/template"
	"github.com/tradepost-crm/tradepost/crm"
	"github.com/tradepost-crm/tradepost/internal/i18n"
	"github.com/tradepost-crm/tradepost/internal/mail"
	"github.com/tradepost-crm/tradepost/internal/mail/mailhtml"
	"github.com/tradepost-crm/tradepost/store"
)

// A Claim is the right to send a marketing email to one address; see crm.EntityCampaignClaim.
type Claim struct {
	ID     crm.RecordID
	Holder crm.RecordID // a campaign member or an activity; zero: the claim is free
	key    string
	stored *crm.Record // nil: it was never taken
}

// LoadClaim returns a claim, which is free if it was never taken.
func LoadClaim(rd *store.Reader, id crm.RecordID) (Claim, error) {
	r, err := rd.Record(crm.EntityCampaignClaim, id)
	if r == nil {
		return Claim{ID: id}, err
	}
	holder, _ := crm.ParseRecordID(r.Value(crm.ClaimMember).Str()) // zero if it was released
	return Claim{id, holder, r.Value(crm.ClaimKey).Str(), r}, err
}

// Take adds ops to req that give a claim to a holder. req fails if another edit takes it first.
func (c *Claim) Take(rd *store.Reader, req *crm.Request, holder crm.RecordID, random io.Reader) error {
	var key [32]byte
	if _, err := io.ReadFull(random, key[:]); err != nil {
		return err
	}
	c.Holder, c.key = holder, hex.EncodeToString(key[:])
	v := queue.Values{crm.ClaimMember: crm.TextValue(holder.String()), crm.ClaimKey: crm.TextValue(c.key)}
	if c.stored != nil {
		queue.Update(rd, req, c.stored, v)
		return nil
	}
	req.Ops = append(req.Ops, v.Op(crm.OpCreate, crm.EntityCampaignClaim, c.ID))
	req.Guards = append(req.Guards, crm.Guard{Kind: crm.GuardAbsent, Entity: crm.EntityCampaignClaim, Record: c.ID})
	return nil
}

// ReleaseClaim adds ops to req that free a claim whose email was certainly not sent.
func ReleaseClaim(rd *store.Reader, req *crm.Request, id crm.RecordID) error {
	c, err := LoadClaim(rd, id)
	if c.stored != nil {
		queue.Update(rd, req, c.stored, queue.Values{crm.ClaimMember: {}})
	}
	return err
}

func (c Claim) subkey(use string) []byte { return mac([]byte(c.key), use) }

// tokenNonce can be constant, because each key encrypts one address.
var tokenNonce = make([]byte, chacha20poly1305.NonceSize)

func (c Claim) tokenCipher() cipher.AEAD {
	aead, err := chacha20poly1305.New(c.subkey("token"))
	if err != nil {
		panic(err) // a subkey has the right size
	}
	return aead
}

// Token returns an unsubscribe token: the claim's ID and the encrypted address. It depends on no other record, and
// neither the claim nor a log of URLs holds the address.
func (c Claim) Token(address string) string {
	return base64.RawURLEncoding.EncodeToString(c.tokenCipher().Seal(c.ID[:], tokenNonce, []byte(address), nil))
}

var errBadToken = &crm.Error{Code: crm.CodeNotFound, Item: "token", Message: "the unsubscribe link is not valid; copy the whole link from the email"}

// ParseToken returns the claim and the address of an unsubscribe token, or an error with crm.CodeNotFound.
func ParseToken(rd *store.Reader, token string) (c Claim, address string, err error) {
	b, err := base64.RawURLEncoding.DecodeString(token)
	if err != nil || len(b) < len(c.ID) {
		return c, "", errBadToken
	}
	if c, err = LoadClaim(rd, crm.RecordID(b)); err != nil {
		return c, "", err
	}
	plain, err := c.tokenCipher().Open(nil, tokenNonce, b[len(c.ID):], nil)
	if err != nil || c.stored == nil {
		return c, "", errBadToken
	}
	return c, string(plain), nil
}

// MessageID returns the ID of a campaign's email.
func (c Claim) MessageID(from Sender) string { return formatMessageID(c.ID, c.subkey("message"), from) }

// UnsubscribePath is followed by a token in the URL of an unsubscribe link.
const UnsubscribePath = "/unsubscribe/"

// unsubscribeFooter sets both of its colors, so that it is legible in any design.
const unsubscribeFooter = `<p style="margin:16px 0;text-align:center"><a href="%s" style="display:inline-block;padding:6px 12px;` +
	`background-color:#ffffff;color:#333333;font:13px Arial,sans-serif;text-decoration:underline">%s</a></p>`

// AddUnsubscribe adds the headers and the link of a marketing email to m. The link is a footer, unless the text places it.
// token comes from [Claim.Token].
func (s Sender) AddUnsubscribe(m *mail.Message, token, language string) {
	m.Unsubscribe = s.settings.URLs.HeadOffice() + UnsubscribePath + token
	label := i18n.SignInTexts(language).Say("Unsubscribe")
	if m.HTML == "" {
		m.HTML = mailhtml.FromText(m.Text)
	}
	link, placeholder := html.EscapeString(m.Unsubscribe), Placeholder(template.UnsubscribeLink)
	if strings.Contains(m.HTML, placeholder) && !mailhtml.EmbedsURL(m.HTML, placeholder) {
		m.HTML = strings.ReplaceAll(m.HTML, placeholder, link)
		if m.Text = mailhtml.ToText(m.HTML); strings.Contains(m.Text, m.Unsubscribe) { // else only Outlook may show it
			return
		}
	}
	m.HTML = mailhtml.Append(m.HTML, fmt.Sprintf(unsubscribeFooter, link, html.EscapeString(label)))
	m.Text = mailhtml.ToText(m.HTML)
}
