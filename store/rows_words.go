package store

import (
	"bytes"
	"slices"

	"github.com/tradepost-crm/tradepost/crm"
	"github.com/tradepost-crm/tradepost/store/internal/fulltext"
	"github.com/tradepost-crm/tradepost/store/internal/kv"
)

var (
	inTitle    = []byte{1}
	notInTitle = []byte{0}
)

func (m *rowMaker) wordRows(out []row, e *crm.Entity, r *crm.Record) []row {
	w := wordSet{keys: &m.keys, record: RecordKey{r.Entity, r.ID}, rows: out, heads: m.wordHeads[:0]}
	addFields := func(title bool, value []byte) {
		for _, f := range e.Fields {
			if f.Search && slices.Contains(e.Title, f.Name) == title {
				for v := range f.Elements(r.Value(f.ID)) {
					w.addValue(v, value)
				}
			}
		}
	}
	w.addAll(fulltext.NameWords(e, r), inTitle)
	addFields(true, inTitle)
	addFields(false, notInTitle)
	m.wordHeads = w.heads
	return w.rows
}

// A wordSet builds one row for each distinct word of a record. The first value given for a word wins.
type wordSet struct {
	keys   *arena
	record RecordKey
	rows   []row           // ends with the rows of the words
	heads  []uint64        // kv.KeyHead of the first rows; for the few words of most records, a linear search beats a map
	later  map[string]bool // the keys of the other rows
}

// maxWordHeads limits the linear search of a wordSet.
const maxWordHeads = 256

// addValue adds the entries that fulltext.WordsOf returns for v. It splits ASCII text, the common case, without
// allocating.
func (s *wordSet) addValue(v crm.Value, value []byte) {
	text := v.String()
	if v.Kind() == crm.Phone || !fulltext.IsASCII(text) {
		s.addAll(fulltext.WordsOf(v), value)
		return
	}
	for i := 0; i < len(text); i++ {
		word := s.keys.buffer()
		for ; i < len(text); i++ {
			c := text[i]
			if lower := c | ('a' - 'A'); lower >= 'a' && lower <= 'z' {
				c = lower
			} else if c < '0' || c > '9' {
				break
			}
			if len(word) < crm.MaxWordBytes {
				word = append(word, c)
			}
		}
		if len(word) > 0 {
			s.add(word, value)
		}
	}
}

func (s *wordSet) addAll(words []string, value []byte) {
	for _, w := range words {
		s.add(append(s.keys.buffer(), w...), value)
	}
}

// add adds a word that was appended to the arena's buffer.
func (s *wordSet) add(word, value []byte) {
	key := appendRecordKey(append(word, fulltext.WordEnd...), s.record)
	head, added := kv.KeyHead(key), s.rows[len(s.rows)-len(s.heads)-len(s.later):]
	for i, h := range s.heads {
		if h == head && bytes.Equal(added[i].key, key) {
			return
		}
	}
	switch {
	case len(s.heads) < maxWordHeads:
		s.heads = append(s.heads, head)
	case s.later[string(key)]:
		return
	case s.later == nil:
		s.later = map[string]bool{string(key): true}
	default:
		s.later[string(key)] = true
	}
	s.rows = append(s.rows, row{space: spaceWords, key: s.keys.keep(key), value: value})
}
