package officeplan

import (
	"bytes"
	"encoding/json"
	"errors"
	"fmt"
	"slices"
	"strings"
)

// kind is the value of Plan.Kind.
const kind = "offices"

// IsPlan reports whether data is a [Plan] in JSON, valid or not.
func IsPlan(data []byte) bool {
	var head struct{ Kind string }
	return json.Unmarshal(data, &head) == nil && head.Kind == kind
}

// Load reads a plan that was written as JSON.
func Load(data []byte) (*Plan, error) {
	var p Plan
	d := json.NewDecoder(bytes.NewReader(data))
	d.DisallowUnknownFields()
	err := d.Decode(&p)
	if err == nil {
		err = p.validate()
	}
	if err != nil {
		return nil, fmt.Errorf("not a valid plan file: %w; plan again", err)
	}
	return &p, nil
}

func (p *Plan) validate() error {
	roles := map[Role]int{}
	var names []string
	for _, n := range p.Nodes {
		if o := p.office(n.Office); o.City == "" || !strings.HasPrefix(n.Name, o.City) {
			return fmt.Errorf("node %s is in no office", n.Name)
		}
		names = append(names, n.Name)
		roles[n.Role]++
	}
	for _, o := range p.Offices {
		if !o.Cloud && !slices.Contains(names, o.ServedBy) {
			return fmt.Errorf("no node serves %s", o.Name)
		}
	}
	switch {
	case roles[Leader] != 1 || roles[Master] != p.Options.Masters-1 || roles[Replica] != len(p.Nodes)-p.Options.Masters:
		return errors.New("the roles of the nodes do not match the number of masters")
	case !slices.ContainsFunc(p.Frontier, func(point Point) bool { return slices.Equal(point.Nodes, names) }),
		!slices.ContainsFunc(p.Frontier, func(point Point) bool { return len(point.Nodes) == p.Recommended }):
		return errors.New("the nodes are not on the frontier")
	}
	return nil
}
