package officeplan

import (
	"errors"
	"fmt"
	"slices"
	"strings"

	"github.com/tradepost-crm/tradepost/crm"
	"github.com/tradepost-crm/tradepost/fleet/nodeurl"
)

// Marks are the optional facts about a line of the list.
type Marks struct {
	Unreliable bool     `json:"unreliable,omitempty"` // its WAN link often fails
	NAT        bool     `json:"nat,omitempty"`        // other locations cannot connect to it
	HeadOffice bool     `json:"head_office,omitempty"`
	Cloud      bool     `json:"cloud,omitempty"`   // a cloud region or data center, without people
	Masters    *bool    `json:"masters,omitempty"` // whether it may host masters; nil if the list does not say
	URLs       []string `json:"urls,omitempty"`    // one for each node there
}

// isLocalOnly reports whether other locations cannot depend on reaching a node there.
func (m Marks) isLocalOnly() bool { return m.Unreliable || m.NAT }

func (m Marks) allowsMasters() bool  { return m.Masters != nil && *m.Masters }
func (m Marks) forbidsMasters() bool { return m.Masters != nil && !*m.Masters }

// parseMarks returns the marks of a row, and all their mistakes.
func parseMarks(r row) (m Marks, errs []error) {
	isYes := func(c column) bool {
		switch crm.FoldText(r.cells[c]) {
		case "yes", "y", "true", "1", "x", "si", "sim", "oui", "ja", "ano", "verdadero", "vrai", "wahr", string(c):
			return true
		case "no", "n", "false", "0", "nao", "non", "nein", "nee", "nie", "falso", "faux", "falsch", "-", "":
		default:
			errs = append(errs, fmt.Errorf("%s is %q: write yes or no, or leave it empty", c, r.cells[c]))
		}
		return false
	}
	m = Marks{Unreliable: isYes(unreliableColumn), NAT: isYes(natColumn), HeadOffice: isYes(headOfficeColumn), Cloud: isYes(cloudColumn)}
	if r.cells[mastersColumn] != "" {
		m.Masters = new(isYes(mastersColumn))
	}
	for text := range strings.FieldsSeq(r.cells[urlColumn]) {
		url, err := nodeurl.Parse(text)
		if invalid, ok := errors.AsType[*crm.Error](err); ok {
			errs = append(errs, errors.New(invalid.Message))
			continue
		}
		m.URLs = append(m.URLs, url)
	}
	switch {
	case m.Cloud && (m.isLocalOnly() || m.HeadOffice):
		errs = append(errs, errors.New("a cloud region cannot be unreliable, behind NAT or the head office: remove one of the marks"))
	case m.allowsMasters() && m.isLocalOnly():
		errs = append(errs, errors.New("masters cannot be behind NAT or an unreliable link, because every node must reach them: "+
			"remove one of the marks"))
	}
	return m, errs
}

// checkAgainst returns an error if o contradicts itself or an earlier line.
func (o listedOffice) checkAgainst(earlier []listedOffice) error {
	for i, url := range o.URLs {
		hasURL := func(other listedOffice) bool { return slices.Contains(other.URLs, url) }
		if slices.Contains(o.URLs[:i], url) || slices.ContainsFunc(earlier, hasURL) {
			return fmt.Errorf("%s is listed twice: give each node its own URL", url)
		}
	}
	for _, other := range earlier {
		sameLink := o.Unreliable == other.Unreliable && o.NAT == other.NAT
		sameMasters := o.allowsMasters() == other.allowsMasters() && o.forbidsMasters() == other.forbidsMasters()
		switch {
		case o.HeadOffice && other.HeadOffice:
			return fmt.Errorf("line %d is the head office already: mark only one", other.line)
		case o.city == other.city && o.Cloud == other.Cloud && (!sameLink || !sameMasters):
			return fmt.Errorf("line %d is in %s too, and both count as one office: give them the same marks", other.line, o.city.Label())
		}
	}
	return nil
}
