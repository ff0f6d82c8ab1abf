package privacy

import (
	"cmp"
	"encoding/csv"
	"io"
	"slices"
	"strconv"
	"time"

	"github.com/tradepost-crm/tradepost/crm"
)

// An Export is what a person gets who asks what is known of them.
type Export struct {
	At      time.Time `json:"at"`
	Node    string    `json:"node"` // that has answered, and whose witness Seen is of
	Records []Told    `json:"records"`
	Seen    []Look    `json:"seen_by"`
}

// A Told is one record, in words.
type Told struct {
	ID      string      `json:"id"`
	Entity  string      `json:"entity"`
	Kind    string      `json:"kind"` // the entity's label
	Title   string      `json:"title,omitempty"`
	Part    Part        `json:"part"`
	Deleted bool        `json:"deleted,omitempty"` // it is in the recycle bin
	Since   time.Time   `json:"since"`
	From    string      `json:"from"` // who or what brought it in
	Fields  []ToldField `json:"fields"`
	Before  []ToldField `json:"before,omitempty"` // what it said earlier and the node still keeps
}

// A ToldField is one value.
type ToldField struct {
	Name  string `json:"name"`
	Label string `json:"label"`
	Value string `json:"value"`
}

// A Look is who has seen or changed something of the person, and how often.
type Look struct {
	Actor  string    `json:"actor"`
	Action string    `json:"action"`
	Times  int       `json:"times"`
	First  time.Time `json:"first"`
	Last   time.Time `json:"last"`
}

// Export writes down all that is about the person. Of records that are about somebody else
// it tells only what names the person.
func (p *Person) Export(at time.Time, node string) (Export, error) {
	out := Export{At: at, Node: node, Records: []Told{}, Seen: []Look{}}
	for _, i := range p.Items {
		t := Told{ID: i.Record.ID.String(), Entity: i.Entity.Name, Kind: i.Entity.Label, Part: i.Part, Deleted: i.Record.Deleted,
			Since: i.Record.Value(crm.FieldCreatedAt).Time(), From: i.Record.Value(crm.FieldCreatedBy).Str(), Fields: []ToldField{}}
		if i.Part != Mention {
			t.Title = i.Entity.TitleOf(i.Record)
		}
		if err := p.tell(&t.Fields, i, i.Record); err != nil {
			return out, err
		}
		past, err := p.view.Past(i.Record)
		if err != nil {
			return out, err
		}
		for _, was := range past {
			if err := p.tell(&t.Before, i, was); err != nil {
				return out, err
			}
		}
		out.Records = append(out.Records, t)
	}
	return out, nil
}

// tell appends the values of a record that the person may know.
func (p *Person) tell(to *[]ToldField, i Item, r *crm.Record) error {
	shown := i.Entity.Fields
	if i.Part == Mention {
		shown = p.traces.in(i.Entity, r)
	}
	for _, f := range shown {
		v := r.Value(f.ID)
		if v.IsNull() {
			continue
		}
		said := v.String()
		if target := p.Schema.Entity(f.Target); f.Kind == crm.Link && target != nil {
			far, err := p.view.Record(target.ID, v.Link())
			if err != nil {
				return err
			}
			if far != nil {
				said = cmp.Or(target.TitleOf(far), said)
			}
		}
		*to = append(*to, ToldField{f.Name, f.Label, said})
	}
	return nil
}

// Saw adds one entry of the witness.
func (x *Export) Saw(actor, action string, at time.Time) {
	i := slices.IndexFunc(x.Seen, func(l Look) bool { return l.Actor == actor && l.Action == action })
	if i < 0 {
		i, x.Seen = len(x.Seen), append(x.Seen, Look{Actor: actor, Action: action, First: at})
	}
	x.Seen[i].Times++
	x.Seen[i].Last = at
}

// WriteCSV writes the records as a table, a line a value, safe to open as a spreadsheet.
func (x Export) WriteCSV(w io.Writer) error {
	out := csv.NewWriter(w)
	rows := [][]string{{"kind", "title", "since", "from", "field", "value", "earlier", "record"}}
	for _, t := range x.Records {
		for i, list := range [][]ToldField{t.Fields, t.Before} {
			for _, f := range list {
				rows = append(rows, []string{t.Kind, plain(t.Title), t.Since.Format(time.DateOnly), plain(t.From), plain(f.Label), plain(f.Value), []string{"", "yes"}[i], t.Entity + ":" + t.ID})
			}
		}
	}
	return out.WriteAll(rows)
}

// plain keeps a spreadsheet from taking a text for a formula.
func plain(s string) string {
	if s != "" && slices.Contains([]byte("=+-@\t\r"), s[0]) {
		return "'" + s
	}
	return s
}

// WriteSeen writes who has looked at the person, as a table.
func (x Export) WriteSeen(w io.Writer) error {
	out := csv.NewWriter(w)
	rows := [][]string{{"seen by", "what", "times", "first", "last", "at"}}
	for _, l := range x.Seen {
		rows = append(rows, []string{plain(l.Actor), plain(l.Action), strconv.Itoa(l.Times), l.First.Format(time.RFC3339), l.Last.Format(time.RFC3339), x.Node})
	}
	return out.WriteAll(rows)
}
