package derive_test

import (
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"pgregory.net/rapid"

	"github.com/tradepost-crm/tradepost/crm"
	"github.com/tradepost-crm/tradepost/crm/derive"
	"github.com/tradepost-crm/tradepost/store"
)

// A market is an office whose people do anything to orders, grants, returns and bills.
type market struct {
	*office
	rapid *rapid.T
	made  map[string][]string // aliases by entity
	loose bool                // head office has approved, or something was merged or sold without a grant: less than nothing may be left
}

// TestEscrow_Sums: whatever people do in whatever order, a grant says what the lines and
// orders hold, no site has promised more than it was given but for what head office has
// approved, and whoever lacks something waits. Orders know what has gone out and is invoiced.
func TestEscrow_Sums(t *testing.T) {
	first := newStock(t)
	first.must(first.do("create product/old code=OLD name=Sextant", "create account/bolt name=Bolt"))
	first.must(first.do("create allowance/porto site=porto product=brass granted=5", "create allowance/old site=lisbon product=old granted=3",
		"create credit_limit/acme site=lisbon account=acme granted=100_EUR", "create credit_limit/all site=lisbon granted=50_EUR", "create credit_limit/porto site=porto granted=80_EUR"))
	if err := first.db.Close(); err != nil {
		t.Fatal(err)
	}
	begin, err := os.ReadFile(first.db.Path())
	if err != nil {
		t.Fatal(err)
	}
	file := filepath.Join(t.TempDir(), "master.db")
	rapid.Check(t, func(rt *rapid.T) {
		if err := os.WriteFile(file, begin, 0o600); err != nil {
			t.Fatal(err)
		}
		db, err := store.Open(file, store.Options{NoSync: true})
		if err != nil {
			t.Fatal(err)
		}
		defer db.Close()
		o := *first
		o.db = db
		m := &market{office: &o, rapid: rt, made: map[string][]string{}}
		rt.Repeat(map[string]func(*rapid.T){
			"order":  m.order,
			"line":   m.editLine,
			"edit":   m.editOrder,
			"delete": m.deletes,
			"grant":  m.grants,
			"bill":   m.bills,
			"return": m.returns,
			"papers": m.papers,
			"merge":  m.merges,
			"day":    func(*rapid.T) { o.seq += 86_400 },
			"":       m.check,
		})
	})
}

func (m *market) one(of ...string) string { return rapid.SampledFrom(of).Draw(m.rapid, "of") }

// pick returns a record of the entity that was made, and skips the step without one.
func (m *market) pick(entity string) string {
	if len(m.made[entity]) == 0 {
		m.rapid.Skip()
	}
	return entity + "/" + m.one(m.made[entity]...)
}

func (m *market) name(entity string) string {
	name := fmt.Sprint(entity[:1], len(m.made[entity]))
	m.made[entity] = append(m.made[entity], name)
	return name
}

func (m *market) run(texts ...string) crm.Outcome {
	m.site = m.one("lisbon", "porto", "")
	defer func() { m.site = "" }()
	return m.log(texts...)
}

func (m *market) log(texts ...string) crm.Outcome {
	out := m.do(texts...)
	m.rapid.Logf("%q %s: %v %s", m.site, strings.Join(texts, "; "), out.Kind, out.Message)
	return out
}

func (m *market) quantity() string { return m.one("-2", "0", "1", "2", "3", "6", "2.5") }
func (m *market) product() string  { return m.one("brass", "rope", "old") }
func (m *market) status() string {
	return m.one("draft", "confirmed", "confirmed", "on_hold", "shipped", "cancelled", "invoiced")
}

func (m *market) order(*rapid.T) {
	name, money := m.name("order"), m.one("EUR", "EUR", "EUR", "USD")
	ops := []string{fmt.Sprintf("create order/%s account=%s order_date=%s status=%s", name, m.one("acme", "bolt"), m.one("1970-01-01", "1970-01-03", "1969-12-31"), m.status())}
	for range rapid.IntRange(0, 2).Draw(m.rapid, "lines") {
		ops = append(ops, fmt.Sprintf("create order_line/%s order=%s product=%s quantity=%s unit_price=%s_%s", m.name("order_line"), name, m.product(), m.quantity(), m.one("1", "10"), money))
	}
	m.run(ops...)
}

func (m *market) editLine(*rapid.T) {
	line := m.pick("order_line")
	to := m.one("quantity", "shipped", "product", "order")
	switch to {
	case "product":
		to += "=" + m.product()
	case "order":
		to += "=" + strings.TrimPrefix(m.pick("order"), "order/")
	default:
		to += "=" + m.quantity()
	}
	m.run("edit " + line + " " + to)
}

func (m *market) editOrder(*rapid.T) {
	order := m.pick("order")
	switch m.one("status", "status", "account", "site", "date", "approval") {
	case "status":
		m.run("edit " + order + " status=" + m.status())
	case "account":
		m.run("edit " + order + " account=" + m.one("acme", "bolt"))
	case "site":
		m.run("edit " + order + " site=" + m.one("lisbon", "porto"))
	case "date":
		m.run("edit " + order + " order_date=" + m.one("1969-12-31", "1970-01-03"))
	case "approval":
		if m.run("edit "+order+" approval="+m.one("approved", "refused")).Kind == crm.Accepted {
			m.loose = true
		}
	}
}

func (m *market) deletes(*rapid.T) {
	m.run(m.one("delete", "restore") + " " + m.pick(m.one("order", "order_line", "invoice", "payment", "return_order", "return_order_line", "shipment", "shipment_line", "invoice_line")))
}

func (m *market) grants(*rapid.T) {
	switch grant := m.one("allowance/brass", "allowance/rope", "allowance/porto", "allowance/old", "credit_limit/acme", "credit_limit/all"); {
	case m.one("edit", "edit", "delete") == "delete":
		m.log(m.one("delete", "restore") + " " + grant)
		m.loose = true
	case strings.HasPrefix(grant, "credit"):
		m.log("edit " + grant + " granted=" + m.one("0_EUR", "30_EUR", "200_EUR"))
	default:
		m.log("edit " + grant + " granted=" + m.one("0", "4", "20"))
	}
}

func (m *market) bills(*rapid.T) {
	if m.one("invoice", "payment") == "payment" {
		m.run(fmt.Sprintf("create payment/%s invoice=%s payment_date=1970-01-01 amount=%s", m.name("payment"), strings.TrimPrefix(m.pick("invoice"), "invoice/"), m.one("5_EUR", "40_EUR")))
		return
	}
	order := strings.TrimPrefix(m.pick("order"), "order/")
	m.run(fmt.Sprintf("create invoice/%s account=acme order=%s invoice_date=1970-01-01 status=issued total=50_EUR", m.name("invoice"), order))
}

func (m *market) returns(*rapid.T) {
	switch m.one("create", "line", "receive", "edit") {
	case "create":
		order := strings.TrimPrefix(m.pick("order"), "order/")
		m.run("create return_order/" + m.name("return_order") + " order=" + order)
	case "line":
		to := strings.TrimPrefix(m.pick("return_order"), "return_order/")
		m.run(fmt.Sprintf("create return_order_line/%s return_order=%s product=%s quantity=%s condition=%s", m.name("return_order_line"), to, m.product(), m.quantity(), m.one("good", "damaged")))
	case "receive":
		m.run("edit " + m.pick("return_order") + " status=received")
	case "edit":
		m.run("edit " + m.pick("return_order_line") + " " + m.one("quantity="+m.quantity(), "product="+m.product(), "condition=damaged"))
	}
}

func (m *market) merges(*rapid.T) {
	entity, gone, kept := "product", "old", "brass"
	if m.one("product", "account") == "account" {
		entity, gone, kept = "account", "bolt", "acme"
	}
	free := m.free("lisbon")
	defer func() {
		if after := m.free("lisbon"); crm.Compare(after, free) > 0 { // less, if an order that had waited takes it
			m.rapid.Errorf("lisbon had %v left, and after the merge %v", free, after)
		}
	}()
	if m.one("merge", "part") == "part" {
		m.log("restore " + entity + "/" + gone)
	} else {
		out := m.decide(1, crm.Pending, crm.MergeOp(m.schema.Entity(entity).ID, idOf(entity+"/"+gone), idOf(entity+"/"+kept), crm.Token{}))
		m.rapid.Logf("merge %s/%s: %v %s", entity, gone, out.Kind, out.Message)
	}
	m.loose = true
}

// free returns what is left at a site of brass and old together.
func (m *market) free(site string) (sum crm.Value) {
	m.view(func(tx *store.Tx) {
		e := m.schema.Entity("allowance")
		for _, p := range []string{"brass", "old"} {
			a, err := tx.Record(e.ID, derive.AllowanceID(site, idOf("product/"+p)))
			if err != nil {
				m.Fatal(err)
			}
			if a != nil {
				sum, _ = crm.Add(sum, a.Value(e.Field("free").ID))
			}
		}
	})
	return sum
}

// check compares the grants with what draws on them.
func (m *market) check(*rapid.T) {
	m.view(func(tx *store.Tx) {
		b := &books{market: m, tx: tx, sums: map[string]crm.Value{}}
		b.each("order_line", b.line)
		b.each("return_order_line", b.returned)
		b.each("order", b.credit)
		b.each("allowance", b.allowance)
		b.each("credit_limit", b.limit)
		b.counts()
	})
}

// Books are the sums of what draws on grants, and of what orders have brought, by id and name.
type books struct {
	*market
	tx   *store.Tx
	sums map[string]crm.Value
}

func (b *books) each(entity string, fn func(*crm.Record)) {
	for r, err := range b.tx.Scan(b.schema.Entity(entity).ID) {
		if err != nil {
			b.Fatal(err)
		}
		fn(r)
	}
}

func (b *books) value(r *crm.Record, name string) crm.Value {
	return r.Value(b.schema.EntityByID(r.Entity).Field(name).ID)
}

func (b *books) get(entity string, id crm.RecordID) *crm.Record {
	r, err := b.tx.Record(b.schema.Entity(entity).ID, id)
	if err != nil {
		b.Fatal(err)
	}
	return r
}

func (b *books) add(key string, v crm.Value) {
	if !v.IsNull() {
		b.sums[key], _ = crm.Add(b.sums[key], v)
	}
}

func (b *books) line(l *crm.Record) {
	o := b.get("order", b.value(l, "order").Link())
	if l.Deleted || o.Deleted {
		return
	}
	id, status, product := derive.AllowanceID(b.value(o, "site").Str(), b.value(l, "product").Link()), b.value(o, "status").Str(), b.value(l, "product").Link()
	b.add(id.String()+" held", b.value(l, "held"))
	out, quantity := b.value(l, "shipped"), b.value(l, "quantity")
	if (status == "shipped" || status == "invoiced") && crm.Compare(out, quantity) < 0 {
		out = quantity
	}
	if out.Int() > 0 {
		b.add(o.ID.String()+product.String(), out)
	}
	a := b.get("allowance", id)
	if a != nil && !a.Deleted && status == "confirmed" && quantity.Int() > 0 && crm.Compare(b.value(l, "held"), quantity) < 0 && b.value(o, "approval").IsNull() {
		b.rapid.Errorf("an order lacks something, and nobody is asked")
	}
}

func (b *books) returned(l *crm.Record) {
	r := b.get("return_order", b.value(l, "return_order").Link())
	back := b.value(l, "restocked")
	if l.Deleted || r.Deleted || back.IsNull() {
		return
	}
	product := b.value(l, "product").Link()
	b.add(derive.AllowanceID(b.value(r, "site").Str(), product).String()+" returned", back)
	if out := b.sums[b.value(r, "order").Link().String()+product.String()]; crm.Compare(back, out) > 0 {
		b.rapid.Errorf("%v came back, and %v have gone out", back, out)
	}
}

func (b *books) credit(o *crm.Record) {
	l := b.get("credit_limit", b.value(o, "credit_limit").Link())
	if !o.Deleted && l != nil && b.value(l, "granted").Currency() == b.value(o, "credit_used").Currency() {
		b.add(l.ID.String()+" held", b.value(o, "credit_used"))
	}
}

func (b *books) allowance(a *crm.Record) {
	taken, _ := crm.Add(b.number(a, "reserved"), b.number(a, "shipped"))
	b.same(a, "reserved and shipped", taken, b.sums[a.ID.String()+" held"])
	b.same(a, "returned", b.number(a, "returned"), b.sums[a.ID.String()+" returned"])
	given, _ := crm.Add(b.number(a, "granted"), b.number(a, "returned"))
	b.left(a, given, taken)
	for _, name := range []string{"reserved", "shipped", "returned"} {
		if b.value(a, name).Int() < 0 {
			b.rapid.Errorf("allowance of %v: %s is %v", b.value(a, "site"), name, b.value(a, name))
		}
	}
}

func (b *books) limit(l *crm.Record) {
	b.same(l, "used", b.number(l, "used"), b.sums[l.ID.String()+" held"])
	b.left(l, b.number(l, "granted"), b.number(l, "used"))
}

func (b *books) left(r *crm.Record, given, taken crm.Value) {
	sum, _ := crm.Add(taken, b.number(r, "free"))
	b.same(r, "free and taken", sum, given)
	if !b.loose && b.value(r, "free").Int() < 0 {
		b.rapid.Errorf("%v has promised more than it was given: %v", b.value(r, "site"), b.value(r, "free"))
	}
}

// number returns the value of a field, of an empty one nothing in the currency of the grant.
func (b *books) number(r *crm.Record, name string) crm.Value {
	if v := b.value(r, name); !v.IsNull() {
		return v
	}
	return crm.DecimalValue(0, 0, b.value(r, "granted").Currency())
}

func (b *books) same(r *crm.Record, what string, got, want crm.Value) {
	if want.IsNull() {
		want = crm.DecimalValue(0, 0, got.Currency())
	}
	if crm.Compare(got, want) != 0 {
		b.rapid.Errorf("%s of %v: %s is %v, and should be %v", b.schema.EntityByID(r.Entity).Name, b.value(r, "site"), what, got, want)
	}
}
