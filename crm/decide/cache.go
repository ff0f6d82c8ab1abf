package decide

import "github.com/tradepost-crm/tradepost/crm"

// A cachingView remembers the last few records that it has read. Several checks of one decision read the
// same parent and link targets, and decoding them is much of its time.
type cachingView struct {
	crm.View
	recent [8]*crm.Record
	next   int // index in recent to overwrite
}

func (c *cachingView) Record(e crm.EntityID, id crm.RecordID) (*crm.Record, error) {
	for _, r := range c.recent {
		if r != nil && r.ID == id && r.Entity == e {
			return r, nil
		}
	}
	r, err := c.View.Record(e, id)
	if r != nil && err == nil {
		c.recent[c.next], c.next = r, (c.next+1)%len(c.recent)
	}
	return r, err
}
