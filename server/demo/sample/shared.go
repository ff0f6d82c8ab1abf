package sample

import (
	"slices"
	"time"

	"github.com/tradepost-crm/tradepost/crm"
	"github.com/tradepost-crm/tradepost/crm/businesshours"
	"github.com/tradepost-crm/tradepost/crm/catalog"
	"github.com/tradepost-crm/tradepost/crm/derive"
)

// setupActor is the author of the shared records, which are created before any user exists.
const setupActor = "sample"

// Shared returns the requests that create what all sites share: users, products,
// prices, exchange rates, letterheads and the service setup. They also
// create the activities and opportunities of [Admin]. Apply them in order.
func (c *Company) Shared() []crm.Request {
	r := newRandom(c.seed, sharedStream-1)
	ops := slices.Concat(
		c.userOps(), productOps(r, c.products, 150), c.priceOps(), c.rateOps(r), c.letterheadOps(r), c.serviceOps(),
		c.campaignOps(), articleOps(), savedReplyOps(), webFormOps(), messageTemplateOps(), c.adminOps(),
	)
	teams := pack(setupActor, "sample.shared", slices.Collect(slices.Chunk(c.teamOps(), 1))) // only later edits can use them
	return append(teams, pack(setupActor, "sample.shared", slices.Collect(slices.Chunk(ops, 1)))...)
}

func teamKey(name string) string {
	return (&crm.Setting{ID: sharedID(catalog.Team, name).String(), Name: name}).KeyWithID()
}

func (c *Company) teamOps() (ops []crm.Op) {
	var names []string
	for _, b := range c.branches {
		names = append(names, b.City+" Sales", b.City+" Service")
	}
	slices.Sort(names)
	for _, name := range slices.Compact(names) {
		ops = append(ops, create(catalog.Team, sharedID(catalog.Team, name), text("name", name)))
	}
	return ops
}

// pack returns the fewest requests that apply the steps in order without
// splitting any of them.
func pack(actor, intent string, steps [][]crm.Op) []crm.Request {
	var out []crm.Request
	for _, ops := range crm.PackEdits(steps) {
		out = append(out, crm.Request{Actor: actor, Intent: intent, Ops: ops})
	}
	return out
}

func (c *Company) userOps() []crm.Op {
	ops := []crm.Op{create(catalog.User, Admin.ID, cell{"email", crm.EmailValue(Admin.Email)}, text("name", Admin.Name), text("site", c.headOffice),
		text("title", "CRM administrator"), text("department", "IT"), cell{"roles", crm.ChoicesValue("admin")})}
	for i, b := range c.branches {
		serial := 0
		add := func(u User, title, department, role string, manager User) {
			serial++
			ops = append(ops, create(catalog.User, u.ID, link("owner", manager.ID), cell{"email", crm.EmailValue(u.Email)}, text("name", u.Name),
				text("site", b.Name), text("title", title), text("department", department),
				choice("team", teamKey(b.City+" "+department)), cell{"roles", crm.ChoicesValue(role)},
				text("time_zone", b.country.zone), b.clockChanges(), phone("phone", b.country.phone, serial)))
		}
		add(b.manager, "Branch manager", "Sales", "manager", User{})
		if i == 0 {
			add(Salesperson, "Senior account manager", "Sales", "sales", b.manager)
		}
		for _, u := range b.reps {
			add(u, "Account manager", "Sales", "sales", b.manager)
		}
		add(b.agent, "Customer service agent", "Service", "service", b.manager)
	}
	return ops
}

// clockChanges returns the UTC offset changes that accompany a time_zone field.
func (b *branch) clockChanges() cell {
	return text("clock_changes", businesshours.ZoneOf(b.now.Location(), b.now.AddDate(-3, 0, 0), b.now.AddDate(20, 0, 0)).String())
}

// currencies returns one country for each customer currency and for the base
// currency.
func (c *Company) currencies() []*country {
	out := []*country{&unknownCountry}
	for _, b := range c.branches {
		if !slices.ContainsFunc(out, func(x *country) bool { return x.currency == b.country.currency }) {
			out = append(out, b.country)
		}
	}
	return out
}

func (c *Company) priceOps() []crm.Op {
	var ops []crm.Op
	for _, currencyCountry := range c.currencies() {
		for _, p := range c.products {
			id, price := p.id.Derive("price "+currencyCountry.currency), currencyCountry.price(p.cents)
			ops = append(ops, create(catalog.Price, id, link("product", p.id), cell{"price", price}))
		}
	}
	return ops
}

// rateOps creates an exchange rate for every other month of the history. Each is
// within 2% of the rate that the prices are based on.
func (c *Company) rateOps(r *random) []crm.Op {
	const months = 38
	var ops []crm.Op
	year, month, _ := c.now.UTC().Date()
	for _, currencyCountry := range c.currencies() {
		if currencyCountry.currency == BaseCurrency {
			continue
		}
		for monthsAgo := time.Month(0); monthsAgo < months; monthsAgo += 2 {
			rate := currencyCountry.unitsPer1000Euros * int64(r.between(980, 1020)) / 100
			op := create(catalog.ExchangeRate, crm.RecordID{}, text("base", BaseCurrency), text("currency", currencyCountry.currency),
				date("valid_from", time.Date(year, month-monthsAgo, 1, 0, 0, 0, 0, time.UTC)), cell{"rate", crm.DecimalValue(rate, 4, "")})
			op.Record, _ = derive.FixedID(builtIn().EntityByID(catalog.ExchangeRate), op.Cells)
			ops = append(ops, op)
		}
	}
	return ops
}

func (c *Company) letterheadOps(r *random) []crm.Op {
	const name = "Tradepost Supplies"
	add := func(site string, cells ...cell) crm.Op {
		bankDetails := "Example Bank, account " + r.digits("#### #### ##")
		cells = append(cells, text("site", site), cell{"website", crm.URLValue("https://www.tradepost.example")},
			text("bank_details", bankDetails), text("footer", "Thank you for your business."))
		return create(catalog.Letterhead, sharedID(catalog.Letterhead, site), cells...)
	}
	ops := []crm.Op{add("", text("name", name), cell{"email", crm.EmailValue("billing@tradepost.example")})}
	for _, b := range c.branches {
		ops = append(ops, add(b.Name, text("name", name+" "+b.City), cell{"address", r.randomAddress(b.country, b.City)},
			cell{"email", crm.EmailValue("billing@" + b.domain)}, phone("phone", b.country.phone, 0)))
	}
	return ops
}

// The queues that cases wait in.
const (
	ServiceQueue    = "Customer service"
	billingQueue    = "Billing"
	escalationQueue = "Escalations"
)

// serviceOps creates the queues and service levels. The general levels count
// all hours; each site's gold level counts only the site's business hours.
func (c *Company) serviceOps() []crm.Op {
	var ops []crm.Op
	for _, q := range [][2]string{{ServiceQueue, "Deliveries, returns and product questions."}, {billingQueue, "Invoices, payments and credit notes."},
		{escalationQueue, "Cases that need a manager."}} {
		email := cell{"email", crm.EmailValue(slug(q[0]) + "@tradepost.example")}
		ops = append(ops, create(catalog.Queue, queueID(q[0]), text("name", q[0]), text("description", q[1]), email))
	}
	level := func(code string, calendar crm.RecordID, respondHours, resolveHours int) {
		ops = append(ops, create(catalog.ServiceLevel, sharedID(catalog.ServiceLevel, code), text("code", code), link("calendar", calendar),
			integer("respond_minutes", 60*respondHours), integer("resolve_minutes", 60*resolveHours), link("escalate_to", queueID(escalationQueue))))
	}
	level("standard", crm.RecordID{}, 24, 120)
	level("high", crm.RecordID{}, 8, 72)
	level("urgent", crm.RecordID{}, 2, 24)
	for _, b := range c.branches {
		calendar := sharedID(catalog.Calendar, b.Name)
		ops = append(ops, create(catalog.Calendar, calendar, text("name", "Business hours ("+b.Name+")"), text("hours", "Mon-Fri 08:00-18:00"),
			text("time_zone", b.country.zone), b.clockChanges()))
		level(b.goldLevel(), calendar, 2, 20)
	}
	return ops
}

// goldLevel returns the code of the service level of the site's key accounts.
func (b *branch) goldLevel() string { return "gold-" + b.Name }

var articles = []struct{ title, category, status, body string }{
	{damageArticle, "Delivery", "published",
		"Send us photos of the goods and the packaging within 7 days of delivery. " +
			"We ship replacements at no charge, usually on the next business day."},
	{trackingArticle, "Delivery", "published",
		"Every shipment has a carrier and a tracking number, shown on the order. " +
			"Tracking starts a few hours after pickup. Contact us if it shows no movement for two business days."},
	{returnsArticle, "Returns", "published",
		"You can return unopened goods within 30 days. Ask us for a return number and write it on the package. " +
			"We issue a credit note when the goods arrive."},
	{invoiceArticle, "Billing", "published",
		"Send us the invoice number and tell us which line is wrong. We correct it with a credit note. " +
			"The rest of the invoice remains due on the original date."},
	{dataSheetArticle, "Products", "published",
		"Safety data sheets are available for all cleaning products. " +
			"Tell us the product code and the language, and we will email the current version."},
	{"Payment terms and methods", "Billing", "published",
		"Invoices are due 14, 30 or 45 days after the invoice date, as agreed for your account. " +
			"Pay by bank transfer or direct debit and quote the invoice number."},
	{"Volume discounts", "Products", "published",
		"Regular customers receive 5% to 10% off list prices, depending on annual volume. " +
			"Your account manager can prepare a quote."},
	{"Warranty on tools and furniture", "Products", "published",
		"Power tools have a two-year warranty and furniture has a five-year warranty. " +
			"The invoice is your proof of purchase."},
	{"Scheduling recurring deliveries", "Delivery", "draft", "Customers with a supply agreement can choose a fixed delivery day each week or month."},
	{"Ordering by fax", "Orders", "archived", "We no longer accept orders by fax. Email or call your account manager."},
}

// The titles of the articles that cases refer to.
const (
	damageArticle    = "Reporting damaged or missing goods"
	trackingArticle  = "Tracking a shipment"
	returnsArticle   = "Returning goods"
	invoiceArticle   = "Correcting an invoice"
	dataSheetArticle = "Requesting a safety data sheet"
)

func articleOps() []crm.Op {
	var ops []crm.Op
	for _, a := range articles {
		ops = append(ops, create(catalog.Article, sharedID(catalog.Article, a.title), link("owner", Admin.ID), text("title", a.title), text("body", a.body),
			choice("status", a.status), choice("category", a.category), choice("language", "en"), boolean("public", a.status == "published")))
	}
	return ops
}

// savedReplyOps creates the help desk's saved replies.
func savedReplyOps() (ops []crm.Op) {
	for _, r := range [][2]string{
		{"Ask for a photo", "Hello {customer},\n\nI am sorry about this. " +
			"Could you send a photo of the goods and the packaging? We will then arrange a replacement.\n\n{agent}"},
		{"Replacement sent", "Hello {customer},\n\nA replacement is on its way and should reach you within two business days.\n\n{agent}"},
		{"Close after no answer", "Hello {customer},\n\nWe have not heard from you, " +
			"so we are closing case {number}. Reply at any time to reopen it.\n\n{agent}"},
	} {
		ops = append(ops, create(catalog.SavedReply, sharedID(catalog.SavedReply, r[0]), text("name", r[0]), text("body", r[1])))
	}
	return ops
}
