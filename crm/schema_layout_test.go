package crm_test

import (
	"fmt"
	"strings"
	"testing"

	"github.com/tradepost-crm/tradepost/crm"
)

func TestLayoutOf(t *testing.T) {
	e := testEntities()[0]
	fieldByName(e, "phone").Retired = true
	e.Layout = &crm.Layout{Page: []crm.Section{{"Top", []string{"code", "phone"}}, {"Gone", []string{"phone"}}}, Hidden: []string{"points"}}
	if err := e.Finish(); err != nil {
		t.Fatal(err)
	}
	got := crm.LayoutOf(e, crm.Layout{})
	if s := strings.Join(got.List, " "); s != "name rating main_contact territory points legal_name" {
		t.Errorf("unexpected list columns: %s", s)
	}
	if len(got.Page) != 2 || got.Page[0].Fields[0] != "code" || len(got.Page[0].Fields) != 1 || got.Page[1].Label != "More" {
		t.Fatalf("unexpected page sections: %+v", got.Page)
	}
	if s := strings.Join(got.Page[1].Fields, " "); s != "name territory tags legal_name rating main_contact" {
		t.Errorf("remaining fields: %s", s)
	}
}

func TestLayoutOf_EmptyPartsComeFromTheFallback(t *testing.T) {
	e := testEntities()[0]
	fieldByName(e, "phone").Retired = true
	e.Layout = &crm.Layout{List: []string{"name", "code"}}
	if err := e.Finish(); err != nil {
		t.Fatal(err)
	}
	got := crm.LayoutOf(e, crm.Layout{List: []string{"rating"}, Header: []string{"phone", "points"}})
	if s := fmt.Sprint(got.List, got.Header, got.Card); s != "[name code] [points] [code]" {
		t.Errorf("got list, header and card %s", s)
	}
}
