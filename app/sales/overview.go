package sales

import (
	"cmp"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/tradepost-crm/tradepost/app"
	"github.com/tradepost-crm/tradepost/client/api"
	"github.com/tradepost-crm/tradepost/crm"
	"github.com/tradepost-crm/tradepost/crm/derive"
	"github.com/tradepost-crm/tradepost/crm/query"
)

// Sizes of the sections of an overview.
const (
	defaultSection = 10
	maxMore        = 10_000 // to which what is not shown is counted
)

// A section is one list of an overview: which records, in which order, and what of them
// is shown. Fields that the schema lacks are left out.
type section struct {
	name, entity, where, sort, fields string
	expand                            string // links shown with a title
}

// ofCustomer are the sections of an account; a contact has no people.
var ofCustomer = []section{
	{name: "people", entity: "contact", sort: "last_name,first_name", fields: "first_name last_name title email phone mobile_phone"},
	{name: "opportunities", entity: "opportunity", sort: "close_date", fields: "name stage probability amount close_date next_step owner contact", expand: "owner contact"},
	{name: "orders", entity: "order", sort: "-order_date", fields: "number status order_date required_date shipped_date shipment_status invoice_status total purchase_order created_at"},
	{name: "invoices", entity: "invoice", sort: "-invoice_date", fields: "number status invoice_date due_date total balance payment_status"},
	{name: "cases", entity: "case", sort: "-created_at", fields: "number subject status priority created_at closed_at owner", expand: "owner"},
	{name: "feedback", entity: "feedback", sort: "-given_at", fields: "kind score standing comment given_at contact case order", expand: "contact case order"},
	{name: "activities", entity: "activity", sort: "-at", fields: "kind subject at direction duration_minutes done due_date contact owner lead opportunity case order number result location form channel", expand: "contact owner"},
}

// An overview is being written for one customer. Its first error sticks.
type overview struct {
	rd    *app.Reader
	out   []byte
	v     app.Encoder
	by    string // the link that leads to the customer: account or contact
	id    crm.RecordID
	limit int
	today int64 // days since 1970
	err   error

	currency string // of the account, "" if it has none
}

// OverviewInput is the input of an Overview.
type OverviewInput struct {
	app.ByID
	Limit int `query:"limit" minimum:"1" maximum:"100" doc:"Records in each section; 10 by default"`
}

// Overview returns the use case that shows everything about one account or contact, from one
// consistent state.
func Overview(entity string) func(*app.Reader, OverviewInput) (app.JSON[api.Overview], error) {
	return func(rd *app.Reader, in OverviewInput) (app.JSON[api.Overview], error) {
		e, rec, err := app.LiveRecord(rd.Reader, entity, in.ID)
		if err != nil {
			return nil, err
		}
		today := rd.App.Now().Unix() / int64(24*time.Hour/time.Second)
		o := overview{rd: rd, out: rd.Buffer, v: app.Encoder{Reader: rd}, by: entity, id: in.ID, limit: cmp.Or(in.Limit, defaultSection), today: today}
		o.write(e, rec)
		return o.out, cmp.Or(o.err, o.v.Err, rd.Opened(e, rec))
	}
}

func (o *overview) write(e *crm.Entity, rec *crm.Record) {
	o.out = o.v.Record(append(o.out, `{"record":`...), e, rec)
	if f := e.Field("account"); o.by == "contact" && f != nil {
		o.account(f, rec.Value(f.ID).Link())
	} else {
		o.pays(e, rec)
	}
	for _, s := range ofCustomer {
		if s.name == "people" && o.by == "contact" {
			continue
		}
		o.section(s)
	}
	o.balance()
	o.out = append(o.out, '}')
}

// account writes the account that a person belongs to.
func (o *overview) account(f *crm.Field, id crm.RecordID) {
	e := o.rd.Schema().Entity(f.Target)
	if e == nil || id.IsZero() {
		return
	}
	rec, err := o.rd.Record(e.ID, id)
	o.err = cmp.Or(o.err, err)
	if rec != nil && !rec.Deleted {
		o.out = o.v.Record(append(o.out, `,"account":`...), e, rec)
		o.pays(e, rec)
	}
}

// pays notes the currency of the account.
func (o *overview) pays(e *crm.Entity, account *crm.Record) {
	if f := e.Field("currency"); f != nil && derive.IsCurrency(account.Value(f.ID).Str()) {
		o.currency = account.Value(f.ID).Str()
	}
}

// listOf asks for the section's records.
func (o *overview) listOf(s section) (l query.List, ok bool) {
	e := o.rd.Schema().Entity(s.entity)
	if e == nil || e.Field(o.by) == nil {
		return l, false
	}
	where := o.by + " == " + query.Literal(crm.TextValue(o.id.String()))
	if s.where != "" {
		where += " && " + s.where
	}
	l = query.List{Entity: e, Limit: o.limit}
	if s.where != "" { // there is no count of those but to read them
		l.Limit = query.MaxLimit
	}
	var err error
	if l.Where, err = query.Parse(o.rd.Schema(), e, where); err == nil {
		l.Sort, err = query.ParseSort(e, s.sort)
	}
	return l, err == nil // else an admin has made another entity of that name
}

// section writes {"items":[…],"more":n}, and for activities "next".
func (o *overview) section(s section) {
	if s.entity == "opportunity" {
		s.where = o.openStages()
	}
	o.out = append(append(append(o.out, `,"`...), s.name...), `":{"items":[`...)
	l, ok := o.listOf(s)
	if !ok || o.err != nil {
		o.out = append(o.out, `],"more":0}`...)
		return
	}
	found, err := o.rd.List(l)
	if o.err = err; err != nil {
		return
	}
	o.rd.Scanned += found.Scanned
	o.v.Expand = fieldsOf(l.Entity, s.expand)
	fields := fieldsOf(l.Entity, s.fields)
	shown := found.Records[:min(len(found.Records), o.limit)]
	for i, rec := range shown {
		if i > 0 {
			o.out = append(o.out, ',')
		}
		if s.entity == "order" {
			o.order(l.Entity, rec, fields)
		} else {
			o.record(l.Entity, rec, fields)
		}
	}
	more := len(found.Records) - len(shown)
	if found.Next != "" && s.where == "" {
		all, err := o.rd.CountChildren(crm.Child{Entity: l.Entity, Field: l.Entity.Field(o.by)}, o.id, maxMore)
		o.err, more = err, all-len(shown)
	}
	o.out = strconv.AppendInt(append(o.out, `],"more":`...), int64(more), 10)
	if found.Next != "" && s.entity == "activity" {
		o.out = app.AppendString(append(o.out, `,"next":`...), found.Next)
	}
	o.out = append(o.out, '}')
}

// openStages is the condition that leaves out what is won or lost.
func (o *overview) openStages() string {
	e := o.rd.Schema().Entity("stage")
	if e == nil || e.Field("result") == nil || e.Field("name") == nil {
		return ""
	}
	var out []string
	for rec, err := range o.rd.Scan(e) {
		if err != nil {
			o.err = cmp.Or(o.err, err)
			break
		}
		if rec.Value(e.Field("result").ID).Str() != "open" {
			if is := "stage != " + query.Literal(rec.Value(e.Field("name").ID)); !slices.Contains(out, is) { // pipelines share names
				out = append(out, is)
			}
		}
	}
	return strings.Join(out, " && ")
}

// fieldsOf returns the fields of e among the names.
func fieldsOf(e *crm.Entity, names string) []*crm.Field {
	out := []*crm.Field{}
	for name := range strings.FieldsSeq(names) {
		if f := e.Field(name); f != nil {
			out = append(out, f)
		}
	}
	return out
}

// record writes those of the fields that have a value.
func (o *overview) record(e *crm.Entity, rec *crm.Record, fields []*crm.Field) {
	var room [16]*crm.Field
	o.v.Fields = room[:0]
	for _, f := range fields {
		if !rec.Value(f.ID).IsNull() {
			o.v.Fields = append(o.v.Fields, f)
		}
	}
	o.out = o.v.Record(o.out, e, rec)
}
