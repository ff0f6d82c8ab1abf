package officeplan

import (
	"errors"
	"fmt"
	"math"
	"slices"
	"strings"

	"github.com/tradepost-crm/tradepost/fleet/atlas"
	"github.com/tradepost-crm/tradepost/internal/phone"
)

// MaxCities is the maximum number of cities in a list.
const MaxCities = 500

// A List is a validated list of offices.
type List struct {
	offices []listedOffice // one for each city, in the order of the file
	notes   []string       // how the file was interpreted

	currentHeadOffice *int // index in offices; see KeepHeadOffice
}

// A listedOffice stands for all offices in one city, or for a cloud region.
type listedOffice struct {
	city   atlas.City
	line   int // the first that names the city
	people int
	cost   *float64 // of a node per month; nil if not given
	Marks
}

func (o listedOffice) name() string {
	if o.Cloud {
		return o.city.Label() + " (cloud)"
	}
	return o.city.Label()
}

// A Problem is a mistake in one line of a list.
type Problem struct {
	Line    int
	Message string
}

// Problems is the error for an invalid list. It is sorted by line.
type Problems []Problem

func (p Problems) Error() string {
	var lines []string
	for _, problem := range p {
		lines = append(lines, fmt.Sprintf("line %d: %s", problem.Line, problem.Message))
	}
	return strings.Join(lines, "\n")
}

// Read parses a CSV file with the columns city and people, and optionally country, the [Marks] and monthly cost,
// which is that of a node in the given currency. Offices in the same city are combined. The error is of type
// [Problems], and lists every mistake.
func Read(data []byte, currency string) (*List, error) {
	rows, ignored, problems := readRows(data)
	list := &List{}
	if len(ignored) > 0 {
		list.notes = append(list.notes, fmt.Sprintf("Ignored columns: %s.", strings.Join(ignored, ", ")))
	}
	for _, r := range rows {
		city, note, cityErr := findCity(r.cells[cityColumn], r.cells[countryColumn])
		marks, errs := parseMarks(r)
		people, peopleErr := parsePeople(r.cells[peopleColumn], marks.Cloud)
		cost, costErr := parseCost(r.cells[costColumn], currency)
		office := listedOffice{city, r.line, people, cost, marks}
		for _, err := range append(errs, cityErr, peopleErr, costErr, office.checkAgainst(list.offices)) {
			if err != nil {
				problems = append(problems, Problem{r.line, err.Error()})
			}
		}
		if note != "" {
			list.notes = append(list.notes, fmt.Sprintf("Line %d: %s", r.line, note))
		}
		if cityErr == nil {
			list.add(office)
		}
		if len(list.offices) > MaxCities {
			problems = append(problems, Problem{r.line, fmt.Sprintf("more than %d cities: combine offices that are close to each other", MaxCities)})
			break
		}
	}
	if len(problems) == 0 && !slices.ContainsFunc(list.offices, func(o listedOffice) bool { return !o.Cloud }) {
		problems = Problems{{1, `no offices: write the header "city,people", then one line for each office`}}
	}
	if len(problems) > 0 {
		slices.SortStableFunc(problems, func(a, b Problem) int { return a.Line - b.Line })
		return nil, problems
	}
	return list, nil
}

func (l *List) add(o listedOffice) {
	i := slices.IndexFunc(l.offices, func(other listedOffice) bool { return other.city == o.city && other.Cloud == o.Cloud })
	if i < 0 {
		l.offices = append(l.offices, o)
		return
	}
	first, detail := &l.offices[i], ""
	first.people += o.people
	first.HeadOffice, first.URLs = first.HeadOffice || o.HeadOffice, append(first.URLs, o.URLs...)
	if first.cost != nil && o.cost != nil {
		detail = ", with the lower cost"
	}
	if first.cost == nil || o.cost != nil && *o.cost < *first.cost {
		first.cost = o.cost
	}
	l.notes = append(l.notes, fmt.Sprintf("Lines %d and %d are both in %s, and count as one office%s.", first.line, o.line, o.city.Label(), detail))
}

// findCity resolves a city and its optional country. note says which city was taken, if that is not obvious.
func findCity(name, country string) (city atlas.City, note string, err error) {
	code := phone.Region(country)
	switch {
	case name == "":
		return city, "", errors.New("the city is missing")
	case country != "" && code == "":
		return city, "", fmt.Errorf("unknown country %q: use its English name or its two-letter code, such as PT", country)
	}
	if i := strings.LastIndex(name, ","); i >= 0 && code == "" && len(atlas.Named(name)) == 0 { // as in "Paris, France"
		if code = phone.Region(name[i+1:]); code != "" {
			name = name[:i]
		}
	}
	city, namesakes, err := atlas.Find(name, code)
	return city, atlas.Explain(name, city, namesakes), err
}

func parsePeople(s string, cloud bool) (int, error) {
	n, ok := parseNumber(s)
	switch {
	case cloud && (s == "" || s == "0"):
	case cloud:
		return 0, fmt.Errorf("people is %q in a cloud region: write 0, and list an office in that city on its own line", s)
	case s == "":
		return 0, errors.New("the number of people is missing")
	case !ok || n != math.Trunc(n):
		return 0, fmt.Errorf("people is %q: write a whole number", s)
	case n < 1:
		return 0, fmt.Errorf("people is %s: write 1 or more, or write yes in the column cloud", s)
	}
	return int(n), nil
}

var currencySymbols = map[string]string{"EUR": "€", "GBP": "£", "USD": "$", "JPY": "¥", "INR": "₹"}

func parseCost(s, currency string) (*float64, error) {
	if s == "" {
		return nil, nil
	}
	amount := strings.Replace(strings.Replace(s, currency, "", 1), currencySymbols[currency], "", 1)
	cost, ok := parseNumber(strings.TrimSpace(amount))
	if !ok || cost < 0 {
		return nil, fmt.Errorf("monthly cost is %q: write an amount of 0 or more in %s, or set another currency with --currency", s, currency)
	}
	return &cost, nil
}
