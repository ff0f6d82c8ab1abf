package postal

// countriesByLayout lists the countries that use each layout for an address in Latin script. A is the street, C the
// city, S the state and Z the postal code, and | starts a line. The order of the parts is that of Google's address
// metadata (libaddressinput), which follows the postal operators. A layout without S belongs to a country whose
// postal service does not use the state.
var countriesByLayout = map[string]string{
	"A|Z C": `AD AT AX AZ BA BE BG BL CH CY CZ DE DK DO DZ EH ET FI FO FR GE GF GL GP GR GW HR HT IS KG KW LA LI
		LR LU MA MC MD ME MF MG MK MQ NC NE NL NO PL PM PT PY RE RS SE SI SJ SK SM SN TJ TM TN TZ VA WF XK
		YT ZM`,
	"A|C|Z":     "AC AF AI FK GB GG GI GS IM IO JE KE LK NA PN SD SH SZ TA TC VG ZA",
	"A|C Z":     "BH BM BN BT IL JO KH LB LS MT MV NP NZ SA SG VC",
	"A|C S Z":   "AS AU CA CC CX FM HM MH MP NF PW UM VI",
	"A|Z C S":   "EE ES IT LT MZ PF UY",
	"A|C, S Z":  "BB GU PR SO TW US",
	"A|C|S Z":   "ID KY MN TH VN",
	"A|C|S|Z":   "EG IE KR RU UA",
	"A|Z C|S":   "AR CL CV MY UZ",
	"A|Z|C":     "AL EC MU OM",
	"A|C Z|S":   "IN NG PE",
	"A|C, S|Z":  "HN IQ JP",
	"A|C|S, Z":  "CN KP",
	"A|C - S|Z": "BR",
	"A|C - Z":   "BD",
	"A|C S|Z":   "CU",
	"A|C Z S":   "PG",
	"A|C Z, S":  "VE",
	"A|C, S, Z": "CO",
	"A|C, Z":    "MM",
	"A|C-Z":     "PK",
	"A|C|Z S":   "PH",
	"A|S, C|Z":  "CR",
	"A|S|C, Z":  "LV",
	"A|Z C, S":  "MX",
	"A|Z C/S":   "TR",
	"A|Z S C":   "RO",
	"A|Z, C|S":  "BY",
	"A|Z-C":     "GT",
	"A|Z-C|S":   "SV",
	"A|Z|C, S":  "NI",
	"A|Z|C|S":   "AM",
	"C|A|Z":     "HU",
	"S|C|A|Z":   "IR",
	"Z A C":     "GN",
	"Z|S|C|A":   "KZ",
}

// eastAsianLayouts apply to addresses in Chinese, Japanese or Korean script, which start with the largest unit.
var eastAsianLayouts = map[string]string{"CN": "Z|SC|A", "HK": "Z|S|C|A", "JP": "Z|SC|A", "KP": "Z|S|C|A", "KR": "S C|A|Z", "TW": "Z|SC|A"}

// defaultLayout has every part. It applies to all other countries, most of which have no postal codes.
const defaultLayout = "A|Z C|S"
