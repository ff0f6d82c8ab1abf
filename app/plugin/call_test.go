package plugin

import (
	"strings"
	"testing"
)

func TestQueryResult_Limits(t *testing.T) {
	for size, want := range map[int]int{1: 1000, 200 << 10: 3} { // each character takes 6 bytes
		var result queryResult
		record, got := values{"body": []byte(`"` + strings.Repeat("<", size) + `"`)}, 0
		for got <= want && result.add(record) == nil {
			got++
		}
		if got != want {
			t.Errorf("%d records of %d bytes were accepted, want %d", got, size, want)
		}
	}
}

func TestQueryResult_IsAJSONArray(t *testing.T) {
	var result queryResult
	for _, want := range []string{`[]`, `[{"a":1}]`, `[{"a":1},{"a":1}]`} {
		if got := string(result.encode()); got != want {
			t.Errorf("got %s, want %s", got, want)
		}
		if err := result.add(values{"a": []byte("1")}); err != nil {
			t.Fatal(err)
		}
	}
}
