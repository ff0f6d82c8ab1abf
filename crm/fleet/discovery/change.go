package discovery

import (
	"cmp"
	"fmt"
	"net/netip"
	"net/url"
	"slices"
	"strings"
	"time"

	"github.com/tradepost-crm/tradepost/crm"
)

// A Change is what an admin wants of a node. What is nil stays as it is.
type Change struct {
	URL      *string // "": none
	Services map[Role]Service
	Drain    *bool
	Restart  *time.Time // now; the zero time withdraws the order
	Forced   bool       // see Fleet.Allows; a restart, even at the price of the quorum
}

// Op returns the edit of the node's record, which only a master takes. The error has code invalid.
func (c Change) Op(record crm.RecordID, seen crm.Token) (crm.Op, error) {
	if err := c.check(); err != nil {
		return crm.Op{}, err
	}
	values := map[crm.FieldID]crm.Value{}
	if c.URL != nil {
		values[crm.NodeURL] = crm.TextValue(*c.URL)
	}
	for role, s := range c.Services {
		values[serviceFields[role].state] = crm.ChoiceValue(string(cmp.Or(s.State, On)))
		values[serviceFields[role].shifted] = crm.IntegerValue(int64(s.Shifted))
	}
	if c.Drain != nil {
		values[crm.NodeDrain] = crm.BoolValue(*c.Drain)
	}
	if c.Restart != nil {
		values[crm.NodeRestart], values[crm.NodeRestartForced] = crm.Value{}, crm.BoolValue(c.Forced)
		if !c.Restart.IsZero() {
			values[crm.NodeRestart] = crm.InstantValue(*c.Restart)
		}
	}
	if len(values) == 0 {
		return crm.Op{}, invalid("node", "nothing is to be changed: name an address or a role")
	}
	return patch(record, seen, values), nil
}

func (c Change) check() error {
	for role, s := range c.Services {
		switch {
		case !slices.Contains(Roles, role):
			return invalid("role", "%.40q is not application or platform", role)
		case !slices.Contains([]State{"", On, Arriving, Leaving, Off}, s.State):
			return invalid(string(role), "%.40q is not on, arriving, leaving or off", s.State)
		case s.Shifted < 0 || s.Shifted > 100:
			return invalid(string(role), "%d is not from 0 to 100 percent", s.Shifted)
		}
	}
	if c.URL != nil && *c.URL != "" {
		return CheckURL(*c.URL)
	}
	return nil
}

// Drained returns the edit by which the node says that it has carried out its drain.
func (n Node) Drained(seen crm.Token) crm.Op {
	return patch(n.Record, seen, map[crm.FieldID]crm.Value{crm.NodeDrained: crm.IntegerValue(int64(n.Drain.Rev))})
}

// Resumed returns the edit by which a branch ends its drain without the masters; see [Node.Locally].
func (n Node) Resumed(seen crm.Token) crm.Op {
	return patch(n.Record, seen, map[crm.FieldID]crm.Value{crm.NodeDrained: crm.IntegerValue(-int64(n.Drain.Rev))})
}

// Restarted returns the edit by which the node answers its restart: with the version that runs now,
// and why it has not restarted, "" if it has.
func (n Node) Restarted(seen crm.Token, program, refusal string) crm.Op {
	return patch(n.Record, seen, map[crm.FieldID]crm.Value{
		crm.NodeRestarted:      crm.IntegerValue(int64(n.Restart.Rev)),
		crm.NodeProgram:        crm.TextValue(fmt.Sprintf("%.100s", program)),
		crm.NodeRestartRefusal: crm.TextValue(fmt.Sprintf("%.500s", refusal)),
	})
}

func patch(record crm.RecordID, seen crm.Token, values map[crm.FieldID]crm.Value) crm.Op {
	op := crm.Op{Kind: crm.OpPatch, Entity: crm.EntityNode, Record: record, Seen: seen}
	for f, v := range values {
		op.Cells = append(op.Cells, crm.Input{Field: f, Value: v})
	}
	slices.SortFunc(op.Cells, func(a, b crm.Input) int { return cmp.Compare(a.Field, b.Field) })
	return op
}

// CheckURL returns an error of code invalid unless credentials may be sent to the address:
// https://HOST[:PORT], or http on loopback.
func CheckURL(text string) error {
	u, err := url.Parse(text)
	if err != nil || u.Hostname() == "" || text != "https://"+u.Host && text != "http://"+u.Host {
		return invalid("url", "%.100q is not an address such as https://lisbon.example.com, without a path", text)
	}
	ip, err := netip.ParseAddr(u.Hostname())
	if u.Scheme == "https" || strings.HasSuffix("."+u.Hostname(), ".localhost") || err == nil && ip.IsLoopback() {
		return nil
	}
	return invalid("url", "%.100s would carry tokens over the network in clear: use https", text)
}

func invalid(item, format string, args ...any) error {
	return &crm.Error{Code: crm.CodeInvalid, Item: item, Message: fmt.Sprintf(format, args...)}
}
