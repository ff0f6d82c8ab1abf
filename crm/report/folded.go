package report

import (
	"iter"
	"strings"
	"sync"

	"github.com/tradepost-crm/tradepost/crm"
)

// foldedTexts caches [crm.FoldText] of the entries of a column's dictionary. The first filter that needs it fills it.
type foldedTexts struct {
	mu        sync.Mutex      // guards updates, because filters run concurrently
	all       strings.Builder // each text is followed by 0, which folding never yields
	starts    []int           // by code: its offset in all; the last element is the length of all
	frequency [256]int        // of each byte in all
}

// update adds the new entries of c's dictionary. f then does not change until the column does.
func (f *foldedTexts) update(c *column) {
	f.mu.Lock()
	defer f.mu.Unlock()
	if f.starts == nil {
		f.starts = make([]int, 1, len(c.dict)+1)
		f.all.Grow(c.textBytes + len(c.dict))
	}
	for _, v := range c.dict[len(f.starts)-1:] {
		text := crm.FoldText(v.Str())
		for i := range len(text) {
			f.frequency[text[i]]++
		}
		f.all.WriteString(text)
		f.all.WriteByte(0)
		f.starts = append(f.starts, f.all.Len())
	}
}

func (f *foldedTexts) at(code uint32) string {
	return f.all.String()[f.starts[code] : f.starts[code+1]-1]
}

// candidates yields the codes of the texts that have the rarest byte of part, which must not be empty. One search of all texts
// for a byte is much faster than a search of each.
func (f *foldedTexts) candidates(part string) iter.Seq[uint32] {
	rarest := part[0]
	for i := range len(part) {
		if f.frequency[part[i]] < f.frequency[rarest] {
			rarest = part[i]
		}
	}
	return func(yield func(uint32) bool) {
		for code := 0; ; code++ {
			i := strings.IndexByte(f.all.String()[f.starts[code]:], rarest)
			if i < 0 {
				return
			}
			for at := f.starts[code] + i; f.starts[code+1] <= at; {
				code++
			}
			if !yield(uint32(code)) {
				return
			}
		}
	}
}

func (f *foldedTexts) bytes() int {
	f.mu.Lock()
	defer f.mu.Unlock()
	return f.all.Cap() + 8*cap(f.starts)
}
