package httpapi

import (
	"context"
	"net/http"
	"reflect"
	"strings"

	"github.com/tradepost-crm/tradepost/app"
	"github.com/tradepost-crm/tradepost/client/api"
)

// A route declares one operation of the API. Request handling, access control, audit logging, metrics and
// the OpenAPI document are all derived from it.
type route struct {
	method, path     string // the path is also the route label of the metrics
	under            string // path prefix: portalPath or ""
	tag, id, summary string // for the OpenAPI document, which omits routes without an id
	allow            permission
	audit            app.AuditPolicy
	options          option
	handler
}

// A permission says who may call a route. The caller's roles then determine which records they may see and
// change.
type permission int

// The zero permission is not valid.
const (
	anyone    permission = iota + 1 // without credentials
	signingIn                       // staff, even if the session still lacks a second factor
	staff                           // users, service accounts and the node's operator
	customers                       // staff and customers; the route is also in the portal
	admins                          // callers with all permissions; a change or an export needs a recent sign-in
)

// An option is a bit set of flags that modify how a route is served.
type option int

const (
	created        option = 1 << iota // success is 201
	mayCreate                         // success is 200, or 201 if the edit creates a record
	accepted                          // success is 202
	ranges                            // supports Range requests: 206, or 416 without a problem body
	slow                              // no read or write deadline
	waits                             // takes wait and timeout; app.AuditEdit implies it
	idempotent                        // its use case honors Idempotency-Key; app.AuditEdit implies it
	hashes                            // hashes a password, which costs more
	recentLogin                       // grants access or discloses keys, so it requires a recent sign-in even with a token
	whileLocked                       // returns no customer data, so it is served while the node is locked (Config.Locked) or drained
	whileDrained                      // served while drained, because no other node could serve it
	editsCustomers                    // an admin route that is rejected while drained, because the outbox must stay empty
	notDemand                         // not counted as client demand for placement
)

func (r *route) has(o option) bool { return r.options&o != 0 }

// op declares a route. pattern is a method and a path.
func op(pattern, id string, allow permission, audit app.AuditPolicy, h handler, summary string, options ...option) route {
	r := route{id: id, summary: summary, allow: allow, audit: audit, handler: h}
	r.method, r.path, _ = strings.Cut(pattern, " ")
	for _, o := range options {
		r.options |= o
	}
	if audit == app.AuditEdit {
		r.options |= waits | idempotent
	}
	return r
}

// status returns the route's default success status. Some results override it.
func (r *route) status() int {
	switch {
	case r.has(created):
		return http.StatusCreated
	case r.has(accepted):
		return http.StatusAccepted
	case r.out == reflect.TypeFor[app.None]():
		return http.StatusNoContent
	}
	return http.StatusOK
}

// action returns the route's action name for the audit log, derived from the literal segments of its path
// or from its method.
func (r *route) action() string {
	var words []string
	for word := range strings.SplitSeq(strings.TrimPrefix(r.path, "/api/v1/"), "/") {
		if word != "" && word[0] != '{' {
			words = append(words, word)
		}
	}
	switch {
	case len(words) == 0 && r.method == "GET" && strings.HasSuffix(r.path, "{id}"):
		words = []string{"open"}
	case len(words) == 0 && r.method == "GET":
		words = []string{"list"}
	case len(words) == 0 && r.method == "POST":
		words = []string{"create"}
	case len(words) == 0 || r.method == "DELETE":
		words = append(words, strings.ToLower(r.method))
	}
	return strings.Join(words, ".")
}

// A handler serves a route and records the types of its input and its result.
type handler struct {
	in    *binder
	out   reflect.Type // nil: the handler writes the response itself
	media []string     // media types of a result that is not JSON
	query string       // label of the query metrics; "": not measured as a query
	serve func(*exchange) error
}

// handle adapts a function that needs access to the HTTP exchange, for example for cookies.
func handle[In, Out any](fn func(*exchange, In) (Out, error)) handler {
	h := stream(func(x *exchange, in In) error {
		start := x.server.now()
		out, err := fn(x, in)
		x.measure(start, err)
		if err != nil {
			return err
		}
		return x.send(out)
	})
	h.out = reflect.TypeFor[Out]()
	return h
}

// stream adapts a function that writes its own response in one of the given media types.
func stream[In any](fn func(*exchange, In) error, media ...string) handler {
	b := newBinder(reflect.TypeFor[In]())
	return handler{in: b, media: media, serve: func(x *exchange) error {
		var in In
		if err := b.bind(x, reflect.ValueOf(&in).Elem()); err != nil {
			return err
		}
		return fn(x, in)
	}}
}

// call adapts a use case.
func call[In, Out any](fn func(context.Context, *app.Call, In) (Out, error)) handler {
	return handle(func(x *exchange, in In) (Out, error) { return fn(x.ctx(), &x.call, in) })
}

// read adapts a use case that runs in a single read. kind labels it in the query metrics.
func read[In, Out any](kind string, fn func(*app.Reader, In) (Out, error)) handler {
	return handle(func(x *exchange, in In) (Out, error) {
		return app.Query(x.ctx(), &x.call, func(rd *app.Reader) (Out, error) { return fn(rd, in) })
	}).measured(kind)
}

// get adapts a function without input.
func get[Out any](fn func(context.Context) (Out, error)) handler {
	return handle(func(x *exchange, _ app.None) (Out, error) { return fn(x.ctx()) })
}

// list is like get, for an unpaginated list.
func list[T any](fn func(context.Context) ([]T, error)) handler {
	return get(func(ctx context.Context) (out api.Items[T], err error) {
		out.Items, err = fn(ctx)
		return out, err
	})
}

// do adapts a function without a result.
func do[In any](fn func(*exchange, In) error) handler {
	return handle(func(x *exchange, in In) (app.None, error) { return app.None{}, fn(x, in) })
}

func (h handler) measured(kind string) handler {
	h.query = kind
	return h
}

// as declares the media types of an app.File result.
func (h handler) as(media ...string) handler {
	h.media = media
	return h
}

// only makes the handler return not_found unless this node offers the operation. offeredBy describes the
// nodes that do.
func (h handler) only(offered bool, op, offeredBy string) handler {
	if !offered {
		h.serve = func(*exchange) error { return app.NotOffered(op, offeredBy) }
	}
	return h
}
