package store

import "github.com/tradepost-crm/tradepost/crm"

// Elements returns each element of the multi-value field f with the number of live records of e that contain it.
// It scans all records, at about 0.25 µs each.
func (r *Reader) Elements(e *crm.Entity, f *crm.Field) (map[string]int, error) {
	out := map[string]int{}
	l := lister{r: r}
	for m := r.mergeRecords(e.ID, false, nil); m.next(); {
		body, err := m.body()
		if err != nil {
			return nil, err
		}
		if body == nil {
			continue
		}
		h := hit{key: m.key, body: body, inOverlay: m.inOverlay}
		if err := l.loadRaw(&h); err != nil {
			return nil, err
		}
		for _, elem := range l.raw.Peek(f.ID).Set() {
			out[elem]++
		}
		if err := l.wrapCorrupt(&h, l.raw.Err()); err != nil {
			return nil, err
		}
	}
	return out, nil
}
