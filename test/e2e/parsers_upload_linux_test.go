package e2e

import (
	"archive/zip"
	"bytes"
	"encoding/base64"
	"encoding/json"
	"fmt"
	"image"
	"image/png"
	"io"
	"maps"
	"net/url"
	"slices"
	"strings"
	"sync"
	"testing"

	"github.com/tradepost-crm/tradepost/client/api"
	"github.com/tradepost-crm/tradepost/test/wasmtest"
)

type hostileInput = func(*testing.T, parserTarget) string

func TestParsers_Plugins(t *testing.T) {
	const manifest, memoryLimit = "name: a\nversion: 1.0.0\n", "its process exceeded the memory limit"
	rep, bombs := strings.Repeat, wasmtest.Bombs()
	install := func(manifest string, module []byte) hostileInput {
		return postFile("plugins", zipOf(t, map[string]string{"plugin.yaml": manifest, "plugin.wasm": string(module)}))
	}
	var cases []parserCase
	var together []hostileInput
	for _, name := range slices.Sorted(maps.Keys(bombs)) {
		cases = append(cases, parserCase{"WebAssembly " + name, install(manifest, bombs[name]), memoryLimit})
		together = append(together, install(manifest+"# "+name, bombs["locals"]))
	}
	recursion := func(t *testing.T, org parserTarget) string {
		const hook = "permissions: {lead: {}}\nhooks: [{entity: lead, events: [create]}]"
		installed := install(manifest+hook, wasmtest.Module(wasmtest.GetSize+wasmtest.CallSelf, ""))(t, org)
		return copiesAtOnce(8, postJSON("lead", api.Fields{"last_name": "Roy"}))(t, org) + installed
	}
	many := func(t *testing.T, org parserTarget) string {
		const hook = "version: 1.0.0\npermissions: {contact: {}}\nhooks: [{entity: contact, events: [create]}]"
		for i := range 19 { // with the one above, the most that an organization can have
			if got := install(fmt.Sprintf("name: p%d\n%s", i, hook), wasmtest.Retain(31))(t, org); !strings.Contains(got, `"enabled":true`) {
				return got
			}
		}
		return postJSON("contact", api.Fields{"last_name": "Roy"})(t, org)
	}
	aliases := "a: &a " + rep("x", 20_000) + "\nb: &b [" + rep("*a,", 2000) + "]\nc: [" + rep("*b,", 40) + "]"
	runParserCases(t, nil, append(cases, []parserCase{
		{"WebAssembly, 5 packages at once", allAtOnce(together...), "^(.*" + memoryLimit + ".*\n){5}$"},
		{"WebAssembly recursion, 8 at once", recursion, "^(.*(stack overflow|" + memoryLimit + "|time limit).*\n){8}"},
		{"ZIP expansion", install(manifest, make([]byte, 64<<20)), "exceeds the limit of 32768 KiB"},
		{"ZIP directory", postFile("plugins", zipOf(t, deepFiles(60))), "not a plug-in package"},
		{"YAML aliases", install(aliases, nil), "expands to more than"},
		{"YAML equal keys", postJSON("workflows", api.Fields{"yaml": "{" + rep("a,", 30_000) + "}"}), "already defined"},
		{"WebAssembly, 19 plug-ins that keep memory", many, `"last_name":"Roy"`},
	}...))
}

func TestParsers_Imports(t *testing.T) {
	rep := strings.Repeat
	const header = `<row><c t="str"><v>last_name</v></c></row>`
	workbook := func(rows, shared string, padding int) hostileInput {
		return analyzeImport("a.xlsx", "contact", zipOf(t, map[string]string{
			"[Content_Types].xml": "",
			"_rels/.rels":         `<r><Relationship Type="officeDocument" Target="b"/></r>`,
			"_rels/b.rels":        `<r><Relationship Type="worksheet" Target="s"/><Relationship Type="sharedStrings" Target="t"/></r>`,
			"b":                   `<workbook><sheets><sheet/></sheets></workbook>`,
			"s":                   "<worksheet>" + header + rows + "</worksheet>",
			"t":                   "<sst>" + shared + "</sst>",
			"padding":             rep("x", padding),
		}))
	}
	text := "<si><t>" + rep("x", 100_000) + "</t></si>"
	card := "BEGIN:VCARD\n" + rep("BEGIN:X\n", 500_000) + "NOTE:" + rep("x", 8<<20)
	event := "BEGIN:VEVENT\nSUMMARY:a\nRRULE:FREQ=SECONDLY\nDTSTART;TZID=" + rep("a/", 127) + ":20260101T000000\nEND:VEVENT\n"
	runParserCases(t, nil, []parserCase{
		{"XLSX expansion", workbook("", rep(text, 200), 0), "unpacks to more than"},
		{"XLSX depth", workbook(rep("<a>", 1_000_000), "", 0), "nested too deeply"},
		{"XLSX namespaces", workbook(rep(`<a xmlns:b="`+rep("x", 1_000_000)+`">`, 90), "", 1<<20), "too long"},
		{"XLSX cell references", workbook(rep(`<row r="999999999"><c r="XFD1"><v>1</v></c></row>`, 10_000), "", 0), "MiB of text"},
		{"XLSX directory", analyzeImport("a.xlsx", "contact", zipOf(t, deepFiles(60))), "too many parts"},
		{"XLSX of 120 MiB with shared strings", workbook("", rep(text, 700), 120<<20), "distinct text"},
		{"XLSX shared strings, 3 at once", copiesAtOnce(3, workbook("", rep(text, 700), 1<<20)), "^(.*distinct text.*\n){3}$"},
		{"CSV columns", analyzeImport("a.csv", "contact", rep(",", 1_000_000)), "1000001 columns"},
		{"CSV open quote", analyzeImport("a.csv", "contact", `"`+rep("\n", 8<<20)), "not closed"},
		{"vCard depth and long line", analyzeImport("a.vcf", "contact", card), `"rows":1\b`},
		{"iCalendar zones and recurrence", analyzeImport("a.ics", "activity", "BEGIN:VCALENDAR\n"+rep(event, 2000)), `"rows":2000\b`},
	})
}

func TestParsers_Archives(t *testing.T) {
	if testing.Short() {
		t.Skip("starts processes")
	}
	plan := func(files map[string]string) hostileInput { return analyzeImport("a.zip", "", zipOf(t, files)) }
	part := zipOf(t, map[string]string{"Account.csv": strings.Repeat("\n", 100<<20)})
	var many strings.Builder
	z := zip.NewWriter(&many)
	for range 600_000 {
		_, err := z.CreateRaw(&zip.FileHeader{Name: "a"})
		must(t, err)
	}
	must(t, z.Close())
	runParserCases(t, nil, []parserCase{
		{"archive expansion", plan(map[string]string{"1.zip": part, "2.zip": part, "3.zip": part}), "unpacks to more than"},
		{"complete archive values", plan(map[string]string{"records/account.jsonl": "{}",
			"manifest.json": `{"members":[` + strings.Repeat("{},", 2_000_000) + "{}]}"}), "it is too large"},
		{"archive path", plan(map[string]string{"../Account.csv": "Id"}), "leads outside"},
		{"archive directory, 3 at once", copiesAtOnce(3, analyzeImport("a.zip", "", many.String())), "^(.*too many files.*\n){3}$"},
	})
}

func TestParsers_Requests(t *testing.T) {
	rep := strings.Repeat
	logo := func(format, content string) hostileInput {
		url := "data:image/" + format + ";base64," + base64.StdEncoding.EncodeToString([]byte(content))
		return postJSON("letterhead", api.Fields{"name": "A", "logo": url})
	}
	var large bytes.Buffer
	must(t, png.Encode(&large, image.NewGray(image.Rect(0, 0, 4000, 4000))))
	// A progressive image of 1,024 by 1,024 pixels, whose only Huffman code skips all blocks.
	scans := "\xff\xd8\xff\xc2\x00\x0b\x08\x04\x00\x04\x00\x01\x01\x11\x00\xff\xc4\x00\x14\x10\x01" + rep("\x00", 15) + "\xe0" +
		rep("\xff\xda\x00\x08\x01\x01\x00\x01\x3f\x10\x00\x00", 2000) + "\xff\xd9"
	rule := func(expression string) hostileInput {
		return postJSON("rules/test", api.Fields{"entity": "account", "name": "a", "message": "a", "expression": expression})
	}
	get := func(path, value string) hostileInput {
		return func(t *testing.T, org parserTarget) string {
			return resultOf(t, org, "GET", path+url.QueryEscape(value), nil)
		}
	}
	letters := func(n int, description, html string) hostileInput {
		return func(t *testing.T, org parserTarget) string {
			address := api.Fields{"street": "1 Main St", "city": "Leeds", "postal_code": "LS1 1AA", "country": "GB"}
			var ids []string
			for range n {
				r, err := org.Records().Create(t.Context(), "account", api.Fields{"name": "A", "description": description, "billing_address": address}, 0)
				must(t, err)
				ids = append(ids, r.Item.ID)
			}
			return resultOf(t, org, "POST", "letters/preview", api.Fields{"entity": "account", "records": ids, "html": html})
		}
	}
	workflow := "{name: a, label: A, entity: case, trigger: {type: date, field: closed_at}, " +
		"steps: [{type: email, to: [contact], subject: A, body: '" + rep("{{1}}", 3000) + "'}]}"
	steps := json.RawMessage(`{"definition":{"steps":[` + rep("{},", 340_000) + `{}]}}`)
	runParserCases(t, nil, []parserCase{
		{"JSON depth", postJSON("account", json.RawMessage(rep(`{"a":`, 5000)+"1"+rep("}", 5000))), "nested more than"},
		{"JSON values, 8 at once", copiesAtOnce(8, postJSON("workflows", steps)), "^(.*100000 values.*\n){8}$"},
		{"PNG pixels", logo("png", large.String()), "has 4000 pixels"},
		{"JPEG scans", logo("jpeg", scans), "too complex"},
		{"CEL depth", rule(rep("[", 2000) + rep("]", 2000)), "nested more than"},
		{"CEL loops", rule(rep("[1,2,3,4,5,6,7,8,9].all(a,", 12) + "true" + rep(")", 12)), "nested loops"},
		{"CEL expressions in a workflow", postJSON("workflows", api.Fields{"yaml": workflow}), "200 merge fields"},
		{"filter depth", get("account?filter=", rep("(", 8000)), "64 levels"},
		{"report formula depth", get("reports?entity=account&measure=", rep("(", 8000)), "64 levels"},
		{"merge field expansion", letters(1, rep(`"`, 16_000), rep("{{description}}", 200)), "longer than 64 KiB"},
		{"font shaping of combining marks", letters(40, rep("a"+rep("\u0316", 25), 300), rep("{{description}}", 4)), "too much text"},
	})
}

// resultOf returns the text of the error, or else the response.
func resultOf(t *testing.T, org parserTarget, method, path string, body any) string {
	var response json.RawMessage
	if err := org.Do(t.Context(), method, "/api/v1/"+path, body, &response); err != nil {
		return err.Error()
	}
	return string(response)
}

func postJSON(path string, body any) hostileInput {
	return func(t *testing.T, org parserTarget) string { return resultOf(t, org, "POST", path, body) }
}

func postFile(path, content string) hostileInput {
	return func(t *testing.T, org parserTarget) string {
		return resultOf(t, org, "POST", path, strings.NewReader(content))
	}
}

func analyzeImport(name, entity, content string) hostileInput {
	return func(t *testing.T, org parserTarget) string {
		var job api.Job
		if err := org.Do(t.Context(), "POST", "/api/v1/jobs?name="+name, strings.NewReader(content), &job); err != nil {
			return err.Error()
		}
		if entity == "" {
			return resultOf(t, org, "POST", fmt.Sprintf("jobs/%d/plan", job.ID), api.Fields{})
		}
		return resultOf(t, org, "POST", fmt.Sprintf("jobs/%d/analyze", job.ID), api.Fields{"entity": entity})
	}
}

// allAtOnce sends the inputs concurrently. The result has a line for each.
func allAtOnce(inputs ...hostileInput) hostileInput {
	return func(t *testing.T, org parserTarget) string {
		results := make([]string, len(inputs))
		var senders sync.WaitGroup
		for i, send := range inputs {
			senders.Go(func() { results[i] = send(t, org) + "\n" })
		}
		senders.Wait()
		return strings.Join(results, "")
	}
}

func copiesAtOnce(n int, input hostileInput) hostileInput {
	return allAtOnce(slices.Repeat([]hostileInput{input}, n)...)
}

// zipOf returns an archive of files by name. The file "padding" is not compressed.
func zipOf(t *testing.T, files map[string]string) string {
	var b strings.Builder
	z := zip.NewWriter(&b)
	for _, name := range slices.Sorted(maps.Keys(files)) {
		header := &zip.FileHeader{Name: name, Method: zip.Deflate}
		if name == "padding" {
			header.Method = zip.Store
		}
		w, err := z.CreateHeader(header)
		must(t, err)
		_, err = io.WriteString(w, files[name])
		must(t, err)
	}
	must(t, z.Close())
	return b.String()
}

// deepFiles returns the start of a workbook and n empty files, each in 32,000 nested directories.
func deepFiles(n int) map[string]string {
	files := map[string]string{"[Content_Types].xml": ""}
	for i := range n {
		files[fmt.Sprint("xl/", i, strings.Repeat("/a", 32_000))] = ""
	}
	return files
}
