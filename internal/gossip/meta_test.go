package gossip

import (
	"bytes"
	"math"
	"strings"
	"testing"

	"github.com/hashicorp/memberlist"
)

func largestAnnouncement() announcement {
	return announcement{
		Meta: Meta{
			Node: math.MaxUint32, Role: strings.Repeat("r", MaxRoleBytes), Site: strings.Repeat("s", MaxSiteBytes),
			SyncAddr: strings.Repeat("y", MaxAddressBytes),
		},
		GossipAddr: strings.Repeat("g", MaxAddressBytes), Leaving: true,
	}
}

func TestAnnouncement_RoundTrip(t *testing.T) {
	for _, want := range []announcement{{}, largestAnnouncement(), {Meta: Meta{Node: 7, Role: "master", Site: "São Paulo"}}} {
		b := want.append(nil)
		if len(b) > memberlist.MetaMaxSize {
			t.Errorf("%d bytes, more than memberlist allows", len(b))
		}
		got, err := parseAnnouncement(b)
		if err != nil || got != want {
			t.Errorf("got %+v, %v, want %+v", got, err, want)
		}
	}
}

// The encoding of version 1 must not change, because released nodes will keep sending it.
func TestAnnouncement_Golden(t *testing.T) {
	a := announcement{Meta: Meta{Node: 300, Role: "m", Site: "s", SyncAddr: "a:1"}, GossipAddr: "a:2", Leaving: true}
	want := []byte("\x01\x01\xac\x02\x01m\x01s\x03a:1\x03a:2")
	if got := a.append(nil); !bytes.Equal(got, want) {
		t.Errorf("got %q, want %q", got, want)
	}
}

func TestParseAnnouncement_Refuses(t *testing.T) {
	valid := announcement{Meta: Meta{Node: 7, Role: "master"}}.append(nil)
	tooLong := largestAnnouncement()
	tooLong.Site += "x"
	for name, b := range map[string][]byte{
		"Empty":              nil,
		"Version":            append([]byte{2}, valid[1:]...),
		"Flags":              append([]byte{1, 2}, valid[2:]...),
		"Trailing":           append(bytes.Clone(valid), 0),
		"Truncated":          valid[:len(valid)-1],
		"NonMinimalNodeID":   append([]byte{1, 0, 0x87, 0}, valid[3:]...),
		"NodeIDOverflow":     append([]byte{1, 0, 0xff, 0xff, 0xff, 0xff, 0xff, 1}, valid[3:]...),
		"LengthExceedsInput": []byte("\x01\x00\x07\xffm"),
		"LongSite":           tooLong.append(nil),
		"Control":            announcement{Meta: Meta{Role: "a\nb"}}.append(nil),
		"NotUTF8":            announcement{Meta: Meta{Role: "\xff"}}.append(nil),
		"Oversized":          bytes.Repeat([]byte{1}, memberlist.MetaMaxSize+1),
	} {
		if a, err := parseAnnouncement(b); err == nil {
			t.Errorf("%s: parsed as %+v", name, a)
		}
	}
}

func FuzzParseAnnouncement(f *testing.F) {
	f.Add(announcement{Meta: Meta{Node: 7, Role: "master"}}.append(nil))
	f.Add(largestAnnouncement().append(nil))
	f.Add([]byte("\x01\x00\x07\xffm"))
	f.Fuzz(func(t *testing.T, b []byte) {
		a, err := parseAnnouncement(b)
		if err != nil {
			return
		}
		if got := a.append(nil); !bytes.Equal(got, b) {
			t.Errorf("%q decodes to %+v, which encodes to %q", b, a, got)
		}
	})
}
