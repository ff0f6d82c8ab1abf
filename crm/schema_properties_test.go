package crm

import (
	"encoding/json"
	"reflect"
	"testing"
)

// Schema files, the API and archives all define entities through metadata records, which hold JSON.
func TestProperties_AreNotInMetadata(t *testing.T) {
	e, f := &Entity{}, &Field{}
	for definition, properties := range map[any][]any{
		e: {SystemProperties{NoHistory: true, CreatableAtBranch: true}, SettingProperties{AllReachable: true}},
		f: {FieldProperties{FollowsSource: true}},
	} {
		for _, p := range properties {
			for _, attempt := range []any{p, map[string]any{"properties": p, "settingProperties": p}} {
				if err := json.Unmarshal([]byte(encodeDefinition(attempt).Str()), definition); err != nil {
					t.Fatal(err)
				}
			}
		}
	}
	if !reflect.DeepEqual(e, &Entity{}) || !reflect.DeepEqual(f, &Field{}) {
		t.Errorf("JSON set properties: %+v, %+v", e, f)
	}

	e.Fields = []*Field{f}
	plain := MetadataOps(e)
	e.Declare(SettingProperties{KeysNotReused: true})
	f.Declare(FieldProperties{Monotonic: true})
	if !reflect.DeepEqual(MetadataOps(e), plain) {
		t.Error("properties changed the metadata records")
	}
}

func TestEntityID_IsSystemOnlyIfDefined(t *testing.T) {
	s, err := NewSchema(1)
	if err != nil {
		t.Fatal(err)
	}
	for id := range 2 * FirstCustomEntity {
		defined := s.EntityByID(id) != nil
		if id.IsSystem() != defined || !defined && id.Properties() != (SystemProperties{}) {
			t.Errorf("entity %d: defined is %v, but IsSystem is %v, with %+v", id, defined, id.IsSystem(), id.Properties())
		}
	}
}

func TestSystemProperties_NameFieldsOfTheRightKind(t *testing.T) {
	for _, e := range finishedSystemEntities {
		check := func(id FieldID, want Kind) {
			if f := e.FieldByID(id); id != 0 && (f == nil || f.Kind != want) {
				t.Errorf("%s has no field %d of kind %s", e.Name, id, want)
			}
		}
		p := e.ID.Properties()
		check(p.EventDepth, Integer)
		check(p.Placement.Site, Text)
		check(p.Placement.SubjectEntity, Integer)
		check(p.Placement.SubjectRecord, Text)
	}
}
