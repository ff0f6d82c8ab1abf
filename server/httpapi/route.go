package httpapi

import (
	"context"
	"net/http"
	"reflect"
	"strings"

	"github.com/tradepost-crm/tradepost/app"
	"github.com/tradepost-crm/tradepost/client/api"
)

// A route declares one operation of the API. Serving, access control, the audit log, metrics and the
// OpenAPI document all follow from it.
type route struct {
	method, path     string // the path is also the route label of the metrics
	under            string // portalPath or "": what precedes the path
	tag, id, summary string // for the OpenAPI document; a route without an id is not in it
	allow            permission
	audit            app.AuditPolicy
	options          option
	handler
}

// A permission says who may call a route. What they may see and change then depends on their roles.
type permission int

// The zero permission is not valid.
const (
	anyone    permission = iota + 1 // without credentials
	signingIn                       // staff, even if the session still lacks a second factor
	staff                           // users, service accounts and the node's operator
	customers                       // staff and customers; the route is also in the portal
	admins                          // callers with all permissions; a change or an export needs a recent sign-in
)

// An option is a set of exceptions that a route needs.
type option int

const (
	created        option = 1 << iota // success is 201
	mayCreate                         // success is 200, or 201 if the edit creates a record
	accepted                          // success is 202
	ranges                            // a Range header is answered with 206, or with 416 and no problem
	slow                              // no read or write deadline
	waits                             // takes wait and timeout; app.AuditEdit implies it
	idempotent                        // its use case honors Idempotency-Key; app.AuditEdit implies it
	hashes                            // hashes a password, which costs more
	recentLogin                       // grants access or discloses keys, so a token alone is not enough
	whileLocked                       // shows no customer data, so it is served while Config.Locked fails, and while drained
	whileDrained                      // concerns this node, so no other node could serve it
	editsCustomers                    // for admins, but refused while drained: the outbox must stay empty
	notDemand                         // does not count as demand of clients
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

// status returns the status of success, for a result that does not choose its own.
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

// action names what a route does: by the fixed words of its path, or by its method.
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

// A handler serves a route, and knows the types of its input and its result.
type handler struct {
	in    *binder
	out   reflect.Type // nil: the handler writes the response itself
	media []string     // media types of a result that is not JSON
	query string       // label of the query metrics; "": not measured as a query
	serve func(*exchange) error
}

// handle adapts a function that needs HTTP itself, such as cookies.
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

// stream adapts a function that writes its own response, of one of the media types.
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

// read adapts a use case that is one read. kind labels it in the query metrics.
func read[In, Out any](kind string, fn func(*app.Reader, In) (Out, error)) handler {
	return handle(func(x *exchange, in In) (Out, error) {
		return app.Query(x.ctx(), &x.call, func(rd *app.Reader) (Out, error) { return fn(rd, in) })
	}).measured(kind)
}

// get adapts a function without input.
func get[Out any](fn func(context.Context) (Out, error)) handler {
	return handle(func(x *exchange, _ app.None) (Out, error) { return fn(x.ctx()) })
}

// list is get for a list without pages.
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

// only makes the handler answer not_found unless this node offers the operation. who names the
// nodes that do.
func (h handler) only(offered bool, op, who string) handler {
	if !offered {
		h.serve = func(*exchange) error { return app.NotOffered(op, who) }
	}
	return h
}
