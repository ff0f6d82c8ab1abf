package sample

import "cmp"

// A Site is a branch office that has customers.
type Site struct {
	Name      string // unique
	City      string // where its customers are; "" is the first listed city of the country
	Country   string // ISO 3166-1 alpha-2 code or English name; "" is looked up from City
	Territory string // code of the existing territory that holds its accounts
}

// A cityDetail overrides the values of a country that vary by city. An empty
// field keeps the country's value.
type cityDetail struct{ country, zone, phone, mobile, postal, streets string }

// cityDetails covers the cities of the built-in WAN, by slug.
var cityDetails = map[string]cityDetail{
	"amsterdam":    {country: "NL", postal: "10## AB"},
	"buenosaires":  {country: "AR"},
	"chicago":      {country: "US", zone: "America/Chicago", phone: "+1312555####", mobile: "+1773555####", postal: "606##"},
	"dubai":        {country: "AE"},
	"frankfurt":    {country: "DE", phone: "+496990009###", postal: "603##"},
	"hongkong":     {country: "HK"},
	"istanbul":     {country: "TR", postal: "34###"},
	"johannesburg": {country: "ZA", postal: "20##"},
	"lagos":        {country: "NG"},
	"london":       {country: "GB"},
	"losangeles":   {country: "US", zone: "America/Los_Angeles", phone: "+1213555####", mobile: "+1323555####", postal: "900##"},
	"madrid":       {country: "ES", postal: "2801#"},
	"mexicocity":   {country: "MX", postal: "06###"},
	"moscow":       {country: "RU", postal: "119###"},
	"nairobi":      {country: "KE"},
	"newyork":      {country: "US", phone: "+1212555####", mobile: "+1917555####", postal: "100##"},
	"paris":        {country: "FR", postal: "7501#"},
	"pune":         {country: "IN", phone: "+91205555####", postal: "4110##", streets: "MG Road,FC Road,JM Road,Karve Road,Baner Road"},
	"saopaulo":     {country: "BR", postal: "01###-###"},
	"singapore":    {country: "SG"},
	"sydney":       {country: "AU", phone: "+6125550####", postal: "20##"},
	"tokyo":        {country: "JP", postal: "10#-####"},
	"toronto": {
		country: "CA", phone: "+1416555####", mobile: "+1647555####",
		streets: "King Street West,Yonge Street,Queen Street East,Bay Street,Bloor Street",
	},
	"warsaw": {country: "PL", postal: "00-###"},
}

// localCountry returns the site's country with the details of the site's city.
func localCountry(s Site) *country {
	c := *countryOf(s)
	if d := cityDetails[slug(s.City)]; d.country == c.code {
		c.zone, c.postal, c.streets = cmp.Or(d.zone, c.zone), cmp.Or(d.postal, c.postal), cmp.Or(d.streets, c.streets)
		c.phone, c.mobile = cmp.Or(d.phone, c.phone), cmp.Or(d.mobile, c.mobile)
	}
	return c.parsed()
}
