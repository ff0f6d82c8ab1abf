package httpapi_test

import (
	"bytes"
	"crypto/sha256"
	"encoding/json"
	"flag"
	"fmt"
	"maps"
	"net/http"
	"net/url"
	"os"
	"slices"
	"strconv"
	"strings"
	"sync"
	"sync/atomic"
	"testing"

	"github.com/santhosh-tekuri/jsonschema/v6"

	"github.com/tradepost-crm/tradepost/crm/catalog"
	"github.com/tradepost-crm/tradepost/server/httpapi"
)

// A validatingServer fails the test if a response does not match the OpenAPI document. Every test in this
// package uses one.
type validatingServer struct {
	*httpapi.Server
	tb          testing.TB
	checkCounts sync.Map // route and status → *atomic.Int32
}

// maxChecks limits how often one server validates the same route and status, because some tests send
// thousands of requests.
const maxChecks = 20

func (c *validatingServer) ServeHTTP(w http.ResponseWriter, r *http.Request) {
	out := &recordingWriter{ResponseWriter: w}
	c.Server.ServeHTTP(out, r)
	if _, isBenchmark := c.tb.(*testing.B); isBenchmark || out.status >= 300 && out.status < 400 {
		return
	}
	if n, _ := c.checkCounts.LoadOrStore(fmt.Sprint(r.Pattern, out.status), new(atomic.Int32)); n.(*atomic.Int32).Add(1) > maxChecks {
		return
	}
	method, path, _ := strings.Cut(r.Pattern, " ")
	if err := genericContract(c.Server).check(method, path, out.status, w.Header().Get("Content-Type"), out.body.Bytes()); err != nil {
		c.tb.Errorf("%s %s: %v\n%.600s", r.Method, r.URL, err, out.body.Bytes())
	}
}

type recordingWriter struct {
	http.ResponseWriter
	status int
	body   bytes.Buffer
}

func (t *recordingWriter) Unwrap() http.ResponseWriter { return t.ResponseWriter }

func (t *recordingWriter) WriteHeader(status int) {
	t.status = status
	t.ResponseWriter.WriteHeader(status)
}

func (t *recordingWriter) Write(b []byte) (int, error) {
	t.body.Write(b)
	return t.ResponseWriter.Write(b)
}

// A contract validates responses against an OpenAPI document.
type contract struct {
	mu       sync.Mutex
	doc      any
	compiler *jsonschema.Compiler
	results  map[checkedBody]error // large responses, such as the schema, recur in many tests
}

type checkedBody struct {
	schema *jsonschema.Schema
	hash   [sha256.Size]byte
}

func newContract(doc any) *contract {
	text, err := json.Marshal(doc)
	if err != nil {
		panic(err)
	}
	c := &contract{compiler: jsonschema.NewCompiler(), results: map[checkedBody]error{}}
	if c.doc, err = jsonschema.UnmarshalJSON(bytes.NewReader(text)); err == nil {
		err = c.compiler.AddResource("openapi.json", c.doc)
	}
	if err != nil {
		panic(err)
	}
	return c
}

var cachedContract struct {
	sync.Once
	*contract
}

// genericContract returns the cached contract of httpapi.GenericOpenAPI.
func genericContract(s *httpapi.Server) *contract {
	cachedContract.Do(func() { cachedContract.contract = newContract(httpapi.GenericOpenAPI(s)) })
	return cachedContract.contract
}

// check validates one response. It ignores routes that the document does not describe, such as pages.
func (c *contract) check(method, path string, status int, media string, body []byte) error {
	location := []string{"paths", path, strings.ToLower(method), "responses", strconv.Itoa(status), "content", httpapi.MediaJSON, "schema"}
	switch {
	case !hasJSONPath(c.doc, location[:3]...):
		return nil
	case status >= 400:
		location = []string{"components", "schemas", "Problem"}
	case !hasJSONPath(c.doc, location[:5]...):
		return fmt.Errorf("status %d is not declared", status)
	case (media == httpapi.MediaJSON) != hasJSONPath(c.doc, location...):
		return fmt.Errorf("media type %q is not declared", media)
	case media != httpapi.MediaJSON:
		return nil
	}
	for i, part := range location {
		location[i] = url.PathEscape(strings.ReplaceAll(part, "/", "~1"))
	}
	c.mu.Lock()
	defer c.mu.Unlock()
	schema, err := c.compiler.Compile("openapi.json#/" + strings.Join(location, "/"))
	if err != nil {
		return err
	}
	key := checkedBody{schema, sha256.Sum256(body)}
	if err, ok := c.results[key]; ok {
		return err
	}
	value, err := jsonschema.UnmarshalJSON(bytes.NewReader(body))
	if err != nil {
		return err
	}
	c.results[key] = schema.Validate(value)
	return c.results[key]
}

// Records with a value in every field match their entity's OpenAPI types.
func TestOpenAPI_EntityTypes(t *testing.T) {
	t.Parallel()
	m := newPermissionMatrix(t)
	c := newContract(m.server.OpenAPI(m.schema))
	for _, e := range catalog.Entities() {
		for _, query := range []string{"", "?expand=*"} {
			path := "/api/v1/" + e.Name
			if err := c.check("GET", path, http.StatusOK, httpapi.MediaJSON, []byte(m.do(t, "system", "GET", path+query, "", 200))); err != nil {
				t.Errorf("%s%s: %v", path, query, err)
			}
		}
	}
	if err := c.check("GET", "/api/v1/account", http.StatusOK, httpapi.MediaJSON, []byte(m.do(t, "system", "GET", "/api/v1/contact", "", 200))); err == nil {
		t.Error("a contact list validates as an account list")
	}
}

// No operation takes or returns a value of unknown shape, except where another standard defines it.
func TestOpenAPI_NothingUntyped(t *testing.T) {
	t.Parallel()
	doc := parseDocument(t, builtinDocument(t))
	var walk func(location string, schema any)
	walk = func(location string, schema any) {
		s, _ := schema.(map[string]any)
		forms, _ := s["anyOf"].([]any)
		properties, _ := s["properties"].(map[string]any)
		additional, hasTypedAdditional := s["additionalProperties"].(map[string]any)
		anyValue := s["type"] == nil && s["$ref"] == nil && forms == nil
		anyProperties := len(properties) == 0 && !hasTypedAdditional && s["additionalProperties"] != false
		untyped := anyValue || s["type"] == "object" && anyProperties
		if webAuthn := strings.HasPrefix(location, "Protocol") || strings.HasSuffix(location, ".passkey"); untyped && !webAuthn {
			t.Errorf("%s is untyped: %v", location, s)
		}
		for _, form := range forms {
			walk(location, form)
		}
		for name, p := range properties {
			walk(location+"."+name, p)
		}
		if hasTypedAdditional {
			walk(location+".*", additional)
		}
		if s["items"] != nil {
			walk(location+"[]", s["items"])
		}
	}
	for name, schema := range jsonAt(doc, "components", "schemas").(map[string]any) {
		walk(name, schema)
	}
	for path, item := range doc["paths"].(map[string]any) {
		for method, op := range item.(map[string]any) {
			for _, part := range append(slices.Collect(maps.Values(jsonAt(op, "responses").(map[string]any))), jsonAt(op, "requestBody")) {
				if schema := jsonAt(part, "content", httpapi.MediaJSON, "schema"); schema != nil {
					walk(method+" "+path, schema)
				}
			}
		}
	}
}

var update = flag.Bool("update", false, "rewrite docs/api/openapi.json")

// docs/api/openapi.json is the generic document. The web app's types are generated from it.
func TestOpenAPI_Published(t *testing.T) {
	t.Parallel()
	const file = "../../docs/api/openapi.json"
	want, err := json.MarshalIndent(httpapi.GenericOpenAPI(newTestServer(t, nil).server.Server), "", " ")
	must(t, err)
	var doc map[string]any
	must(t, json.Unmarshal(want, &doc))
	checkReferences(t, doc, doc)
	checkOperations(t, doc)
	if want = append(want, '\n'); *update {
		must(t, os.WriteFile(file, want, 0o644))
	}
	if got, err := os.ReadFile(file); err != nil || !bytes.Equal(got, want) {
		t.Errorf("docs/api/openapi.json is out of date (%v): run go test ./server/httpapi -run TestOpenAPI_Published -update", err)
	}
}
