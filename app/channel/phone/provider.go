package phone

import (
	"bytes"
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"net/http"
	"net/textproto"
	"strings"
	"time"

	"github.com/tradepost-crm/tradepost/app"
	"github.com/tradepost-crm/tradepost/app/channel"
	"github.com/tradepost-crm/tradepost/app/queue"
	"github.com/tradepost-crm/tradepost/client/api"
	"github.com/tradepost-crm/tradepost/crm"
	"github.com/tradepost-crm/tradepost/internal/egress"
	"github.com/tradepost-crm/tradepost/store"
)

// A provider translates between call events and the requests of one kind of phone system.
type provider interface {
	// check validates a line. Its secret is empty if it does not change.
	check(in api.PhoneLine, agents []agent) error
	// receive authenticates a request, and returns its event, which may be nil, and the response.
	receive(l *line, secret string, r message, now time.Time) (*api.CallEvent, app.File, error)
	canDial(l *line) bool
	// dial returns the request that starts a call.
	dial(l *line, secret string, call api.DialRequest, now time.Time) (message, error)
}

var providers = map[string]provider{"generic": generic{}, "twilio": twilio{}}

// A message is a POST request from or to a provider.
type message struct {
	url    string
	header textproto.MIMEHeader
	body   []byte
}

const maxEventBytes = 32 << 10

var errSignature = &crm.Error{
	Code:    crm.CodeUnauthorized,
	Item:    "signature",
	Message: "the signature or token is missing or wrong; check the line's secret, and for Twilio its public URL",
}

// A Webhook is an unauthenticated request for a line.
type Webhook struct {
	Line   string
	URI    string // path and query
	Header textproto.MIMEHeader
	Body   io.Reader
}

// Receive authenticates a provider's request and logs its event. It returns the response, and reports each error to
// [channel.Refuse].
func (s *Service) Receive(ctx context.Context, c *app.Call, in Webhook) (reply app.File, err error) {
	var l *line
	if err = queue.Read(ctx, c, func(rd *store.Reader) (err error) { l, err = findLine(rd, in.Line); return err }); err != nil {
		channel.RefuseQuietly(c, "phone", "", err)
		return reply, err
	}
	defer func() {
		if err != nil {
			channel.Refuse(c, "phone", l.name, err)
		}
	}()
	body, err := io.ReadAll(io.LimitReader(in.Body, maxEventBytes+1))
	if err != nil || len(body) > maxEventBytes {
		return reply, &crm.Error{Code: crm.CodeTooLarge, Item: "body", Message: "the event is incomplete or larger than 32 KiB"}
	}
	ev, reply, err := l.authenticate(c.App, message{cmp.Or(l.PublicURL, c.App.Env().URL()) + in.URI, in.Header, body})
	if ev == nil || err != nil {
		return reply, err
	}
	_, err = s.log(ctx, c.App, l, *ev)
	if err != nil && l.Provider == "twilio" && ev.Status == api.CallRinging {
		// An error would make Twilio hang up on the customer. The next event creates the activity.
		channel.Refuse(c, "phone", l.name, err)
		return reply, nil
	}
	return reply, err
}

// authenticate is provider.receive, but also accepts a generic line's secret as a bearer token. That needs no encryption
// keys, which a branch lacks while it is locked.
func (l *line) authenticate(a *app.App, m message) (*api.CallEvent, app.File, error) {
	if token, ok := strings.CutPrefix(m.header.Get("Authorization"), "Bearer "); ok {
		if !hashOf(token).Equal(l.record.Value(crm.PhoneLineSecretHash)) {
			return nil, app.File{}, errSignature
		}
		return generic{}.decode(m.body)
	}
	secret, err := l.secret(a)
	if err != nil {
		return nil, app.File{}, err
	}
	return providers[l.Provider].receive(l, secret, m, a.Now())
}

// send posts m through the egress guard. It follows no redirects, because m has credentials.
func (m message) send(ctx context.Context, a *app.App) error {
	r, err := http.NewRequestWithContext(ctx, http.MethodPost, m.url, bytes.NewReader(m.body))
	if err != nil {
		return err
	}
	r.Header, r.Close = http.Header(m.header), true
	client := egress.Client(a.Env().EgressAllow)
	client.CheckRedirect = func(*http.Request, []*http.Request) error { return http.ErrUseLastResponse }
	resp, err := client.Do(r)
	if refusal, ok := errors.AsType[*crm.Error](err); ok {
		return refusal
	} else if err != nil {
		return &crm.Error{Code: api.CodeCallFailed, Message: "the phone provider did not respond; if your phone does not ring, dial the number yourself"}
	}
	defer resp.Body.Close()
	if resp.StatusCode/100 != 2 {
		reason := fmt.Sprintf("the phone provider refused the call with status %d; ask an administrator to check the line",
			resp.StatusCode)
		return &crm.Error{Code: api.CodeCallFailed, Message: reason}
	}
	return nil
}
