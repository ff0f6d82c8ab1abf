package sample

import (
	"cmp"
	"strconv"

	"github.com/tradepost-crm/tradepost/crm"
	"github.com/tradepost-crm/tradepost/crm/catalog"
	"github.com/tradepost-crm/tradepost/crm/field"
)

// A product is an entry of the price list with its record ID.
type product struct {
	listEntry
	id     crm.RecordID
	code   string
	family *family
	packaging
}

// A packaging is the unit in which a product is sold, and what one unit contains.
type packaging struct{ unit, contents string }

// A family is a group of products with a default unit.
type family struct {
	name, code, unit, pack string
	entries                []listEntry
}

type listEntry struct {
	name  string
	cents int64 // list price in euro cents
}

// priceList is what the company sells, the best-selling families first.
var priceList = []family{
	{"Office supplies", "OF", "box", "1 box", []listEntry{{"Copy paper A4", 2490}, {"Ballpoint pens", 1290}, {"Ring binders", 1850}, {"Envelopes C5", 1640},
		{"Staplers", 940}, {"Whiteboard markers", 1120}, {"Notebooks ruled", 2180}, {"Toner black", 7990}}},
	{"Packaging", "PK", "pallet", "500 pieces", []listEntry{
		{"Cardboard boxes M", 18900}, {"Cardboard boxes L", 24900}, {"Stretch film", 9900}, {"Packing tape", 3490},
		{"Bubble wrap", 4290}, {"Pallet labels", 2590}, {"Shipping tubes", 6790}}},
	{"Cleaning", "CL", "case", "12 bottles", []listEntry{{"Floor cleaner", 3890}, {"Hand soap", 2690}, {"Paper towels", 4490}, {"Glass cleaner", 2890},
		{"Bin liners", 1990}, {"Mop set", 5490}}},
	{"Tools", "TL", "piece", "1 piece", []listEntry{{"Cordless drill", 12900}, {"Screwdriver set", 3450}, {"Tape measure 8 m", 1290}, {"Socket set", 8900},
		{"Work lamp", 5990}, {"Spirit level", 2790}, {"Angle grinder", 9490}}},
	{"Safety", "SF", "pair", "1 pair", []listEntry{{"Work gloves", 790}, {"Safety shoes", 6990},
		{"Ear defenders", 1890}, {"Hard hat", 1590}, {"High-visibility vest", 690}, {"First-aid kit", 3990}}},
	{"Furniture", "FU", "piece", "1 piece", []listEntry{{"Desk 160 cm", 28900}, {"Office chair", 19900}, {"Steel shelf", 11900}, {"Filing cabinet", 23900},
		{"Meeting table", 64900}, {"Locker", 15900}}},
}

// newProducts gives each entry of the price list an ID and a code.
func newProducts(r *random) []product {
	var out []product
	for i := range priceList {
		f := &priceList[i]
		for n, entry := range f.entries {
			out = append(out, product{
				listEntry: entry,
				id:        r.newID(),
				code:      f.code + "-" + strconv.Itoa(101+n),
				family:    f,
				packaging: packaging{f.unit, f.pack},
			})
		}
	}
	return out
}

// packagings lists the products that their family's default does not fit.
var packagings = map[string]packaging{
	"Copy paper A4": {"box", "5 reams"}, "Ballpoint pens": {"box", "50 pens"}, "Ring binders": {"box", "10 binders"}, "Envelopes C5": {"box", "500 envelopes"},
	"Staplers": {"piece", "1 piece"}, "Whiteboard markers": {"box", "10 markers"},
	"Notebooks ruled": {"pack", "10 notebooks"}, "Toner black": {"piece", "1 cartridge"},
	"Stretch film": {"case", "6 rolls"}, "Packing tape": {"case", "36 rolls"}, "Bubble wrap": {"roll", "100 m"}, "Pallet labels": {"roll", "500 labels"},
	"Shipping tubes": {"case", "50 tubes"}, "Paper towels": {"case", "24 rolls"}, "Bin liners": {"case", "200 bags"}, "Mop set": {"set", "1 set"},
	"Screwdriver set": {"set", "12 pieces"}, "Socket set": {"set", "40 pieces"},
	"Hard hat": {"piece", "1 piece"}, "High-visibility vest": {"piece", "1 piece"}, "First-aid kit": {"kit", "1 kit"},
}

// withPackaging applies packagings to the products and returns them. The benchmark data set does not use
// it, because its records must not change.
func withPackaging(products []product) []product {
	for i := range products {
		p := &products[i]
		p.packaging = cmp.Or(packagings[p.name], p.packaging)
	}
	return products
}

// productOps creates the products, each with minStock to 900 units in stock.
func productOps(r *random, products []product, minStock int) []crm.Op {
	var ops []crm.Op
	for _, p := range products {
		ops = append(ops, create(catalog.Product, p.id,
			text(field.Code, p.code), text(field.Name, p.name), choice(field.Family, p.family.name),
			cell{field.UnitPrice, crm.DecimalValue(p.cents, 2, BaseCurrency)},
			text(field.Unit, p.unit), text(field.QuantityPerUnit, p.contents),
			boolean(field.Active, true), integer(field.UnitsInStock, r.between(minStock, 900)),
			cell{field.Cost, crm.DecimalValue(p.cents*int64(r.between(52, 71))/100, 2, BaseCurrency)}))
	}
	return ops
}
