package crm_test

import (
	"encoding/json"
	"errors"
	"reflect"
	"testing"

	"github.com/tradepost-crm/tradepost/crm"
)

// Schema files, the API and archives all define entities through metadata records, which hold JSON.
func TestProperties_AreNotInMetadata(t *testing.T) {
	e, f := &crm.Entity{}, &crm.Field{}
	for definition, properties := range map[any][]any{
		e: {crm.SystemProperties{NoHistory: true, CreatableAtBranch: true}, crm.SettingProperties{AllReachable: true}},
		f: {crm.FieldProperties{FollowsSource: true}},
	} {
		for _, p := range properties {
			for _, attempt := range []any{p, map[string]any{"properties": p, "settingProperties": p}} {
				encoded, err := json.Marshal(attempt)
				if err := errors.Join(err, json.Unmarshal(encoded, definition)); err != nil {
					t.Fatal(err)
				}
			}
		}
	}
	if !reflect.DeepEqual(e, &crm.Entity{}) || !reflect.DeepEqual(f, &crm.Field{}) {
		t.Errorf("JSON set properties: %+v, %+v", e, f)
	}

	e.Fields = []*crm.Field{f}
	plain := crm.MetadataOps(e)
	e.Declare(crm.SettingProperties{KeysNotReused: true})
	f.Declare(crm.FieldProperties{Monotonic: true})
	if !reflect.DeepEqual(crm.MetadataOps(e), plain) {
		t.Error("properties changed the metadata records")
	}
}

func TestEntityID_IsSystemOnlyIfDefined(t *testing.T) {
	s, err := crm.NewSchema(1)
	if err != nil {
		t.Fatal(err)
	}
	for id := range 2 * crm.FirstCustomEntity {
		defined := s.EntityByID(id) != nil
		if id.IsSystem() != defined || !defined && id.Properties() != (crm.SystemProperties{}) {
			t.Errorf("entity %d: defined is %v, but IsSystem is %v, with %+v", id, defined, id.IsSystem(), id.Properties())
		}
	}
}

func TestSystemProperties_NameFieldsOfTheRightKind(t *testing.T) {
	schema, err := crm.NewSchema(1)
	if err != nil {
		t.Fatal(err)
	}
	for _, e := range schema.Entities {
		check := func(id crm.FieldID, want crm.Kind) {
			if f := e.FieldByID(id); id != 0 && (f == nil || f.Kind != want) {
				t.Errorf("%s has no field %d of kind %s", e.Name, id, want)
			}
		}
		p := e.ID.Properties()
		check(p.EventDepth, crm.Integer)
		check(p.Placement.Site, crm.Text)
		check(p.Placement.SubjectEntity, crm.Integer)
		check(p.Placement.SubjectRecord, crm.Text)
	}
}
