package report

import (
	"slices"
	"sync"

	"github.com/tradepost-crm/tradepost/crm"
)

// foldedTexts caches [crm.FoldText] of the entries of a column's dictionary. The first filter that needs it fills it.
type foldedTexts struct {
	mu        sync.Mutex // guards the fields below, because filters run concurrently
	byCode    []string
	textBytes int
}

// update adds the new entries of c's dictionary, and returns all texts by code.
func (f *foldedTexts) update(c *column) []string {
	f.mu.Lock()
	defer f.mu.Unlock()
	added := c.dict[len(f.byCode):]
	f.byCode = slices.Grow(f.byCode, len(added))
	for _, v := range added {
		f.byCode = append(f.byCode, crm.FoldText(v.Str()))
		f.textBytes += len(v.Str())
	}
	return f.byCode
}

func (f *foldedTexts) bytes() int {
	f.mu.Lock()
	defer f.mu.Unlock()
	return 16*cap(f.byCode) + f.textBytes
}
