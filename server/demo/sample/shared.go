package sample

import (
	"slices"
	"time"

	"github.com/tradepost-crm/tradepost/crm"
	"github.com/tradepost-crm/tradepost/crm/businesshours"
	"github.com/tradepost-crm/tradepost/crm/catalog"
	"github.com/tradepost-crm/tradepost/crm/derive"
	"github.com/tradepost-crm/tradepost/crm/field"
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
		ops = append(ops, create(catalog.Team, sharedID(catalog.Team, name), text(field.Name, name)))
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
	ops := []crm.Op{create(catalog.User, Admin.ID, cell{field.Email, crm.EmailValue(Admin.Email)},
		text(field.Name, Admin.Name), text(field.Site, c.headOffice),
		text(field.Title, "CRM administrator"), text(field.Department, "IT"), cell{field.Roles, crm.ChoicesValue("admin")})}
	for i, b := range c.branches {
		serial := 0
		add := func(u User, title, department, role string, manager User) {
			serial++
			ops = append(ops, create(catalog.User, u.ID, link(field.Owner, manager.ID),
				cell{field.Email, crm.EmailValue(u.Email)}, text(field.Name, u.Name),
				text(field.Site, b.Name), text(field.Title, title), text(field.Department, department),
				choice(field.Team, teamKey(b.City+" "+department)), cell{field.Roles, crm.ChoicesValue(role)},
				text(field.TimeZone, b.country.zone), b.clockChanges(), phone(field.Phone, b.country.phone, serial)))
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
	return text(field.ClockChanges, businesshours.ZoneOf(b.now.Location(), b.now.AddDate(-3, 0, 0), b.now.AddDate(20, 0, 0)).String())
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
			ops = append(ops, create(catalog.Price, id, link(field.Product, p.id), cell{field.Price, price}))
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
			op := create(catalog.ExchangeRate, crm.RecordID{}, text(field.Base, BaseCurrency), text(field.Currency, currencyCountry.currency),
				date(field.ValidFrom, time.Date(year, month-monthsAgo, 1, 0, 0, 0, 0, time.UTC)), cell{field.Rate,
					crm.DecimalValue(rate, 4, "")})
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
		cells = append(cells, text(field.Site, site), cell{field.Website, crm.URLValue("https://www.tradepost.example")},
			text(field.BankDetails, bankDetails), text(field.Footer, "Thank you for your business."))
		return create(catalog.Letterhead, sharedID(catalog.Letterhead, site), cells...)
	}
	ops := []crm.Op{add("", text(field.Name, name), cell{field.Email, crm.EmailValue("billing@tradepost.example")})}
	for _, b := range c.branches {
		ops = append(ops, add(b.Name, text(field.Name, name+" "+b.City), cell{field.Address, r.randomAddress(b.country, b.City)},
			cell{field.Email, crm.EmailValue("billing@" + b.domain)}, phone(field.Phone, b.country.phone, 0)))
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
		email := cell{field.Email, crm.EmailValue(slug(q[0]) + "@tradepost.example")}
		ops = append(ops, create(catalog.Queue, queueID(q[0]), text(field.Name, q[0]), text(field.Description, q[1]), email))
	}
	level := func(code string, calendar crm.RecordID, respondHours, resolveHours int) {
		ops = append(ops, create(catalog.ServiceLevel, sharedID(catalog.ServiceLevel, code), text(field.Code, code), link(field.Calendar, calendar),
			integer(field.RespondMinutes, 60*respondHours), integer(field.ResolveMinutes, 60*resolveHours),
			link(field.EscalateTo, queueID(escalationQueue))))
	}
	level("standard", crm.RecordID{}, 24, 120)
	level("high", crm.RecordID{}, 8, 72)
	level("urgent", crm.RecordID{}, 2, 24)
	for _, b := range c.branches {
		calendar := sharedID(catalog.Calendar, b.Name)
		ops = append(ops, create(catalog.Calendar, calendar, text(field.Name, "Business hours ("+b.Name+")"), text(field.Hours, "Mon-Fri 08:00-18:00"),
			text(field.TimeZone, b.country.zone), b.clockChanges()))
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
		ops = append(ops, create(catalog.Article, sharedID(catalog.Article, a.title), link(field.Owner, Admin.ID),
			text(field.Title, a.title), text(field.Body, a.body),
			choice(field.Status, a.status), choice(field.Category, a.category), choice(field.Language, "en"),
			boolean(field.Public, a.status == "published")))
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
		ops = append(ops, create(catalog.SavedReply, sharedID(catalog.SavedReply, r[0]), text(field.Name, r[0]), text(field.Body, r[1])))
	}
	return ops
}
