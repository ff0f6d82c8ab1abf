// Renders the node's OpenAPI document. The URL fragment selects the page: #tag=NAME or #type=NAME.

const ENTITY_TAG = "entity ";
const MAX_RESULTS = 100;

const $ = (selector) => document.querySelector(selector);

let spec;

// el creates an element. Strings become text nodes, so a label cannot inject markup. Falsy children are skipped.
function el(name, ...children) {
  const element = document.createElement(name);
  element.append(...children.flat(Infinity).filter(Boolean));
  return element;
}

const link = (page, text) => Object.assign(el("a", text), { href: `#${new URLSearchParams(page)}` });
const join = (parts, separator) => parts.map((part, i) => [i > 0 && separator, part]);
const resolve = (item) => item.$ref?.split("/").slice(1).reduce((parent, key) => parent[key], spec) ?? item;
const isEntity = (tag) => tag.name.startsWith(ENTITY_TAG);
const tagTitle = (tag) => (isEntity(tag) ? tag.name.slice(ENTITY_TAG.length) : tag.name);

function table(firstColumn, rows) {
  const row = (cell, values) => el("tr", values.map((value) => el(cell, value)));
  return el("table", el("thead", row("th", [firstColumn, "Type", "Description"])), el("tbody", rows.map((r) => row("td", r))));
}

// typeOf describes a schema in one line, with links to named types.
function typeOf(schema) {
  if (schema.$ref) {
    const name = schema.$ref.split("/").at(-1);
    return link({ type: name }, name);
  }
  if (schema.anyOf) return join(schema.anyOf.map(typeOf), " or ");
  if (schema.enum) return join(schema.enum.map((value) => el("code", JSON.stringify(value))), ", ");
  if (schema.items) return ["array of ", typeOf(schema.items)];
  if (schema.properties) return ["{ ", join(Object.entries(schema.properties).map(([name, s]) => [name, ": ", typeOf(s)]), ", "), " }"];
  if (schema.additionalProperties instanceof Object) return ["map of ", typeOf(schema.additionalProperties)];
  return [[schema.type ?? "any"].flat().join(" or "), schema.format && ` (${schema.format})`];
}

function members(schema) {
  if (!schema.properties) return el("p", typeOf(schema));
  return table("Name", Object.entries(schema.properties).map(([name, s]) => [
    [el("code", name), schema.required?.includes(name) && el("small", " required")],
    typeOf(s),
    [s.title, s.description, s["x-target"] && `Links to ${s["x-target"]}`, s["x-default"] && `Default: ${s["x-default"]}`].filter(Boolean).join(". "),
  ]));
}

const bodyTypes = ({ content = {} }) =>
  join(Object.entries(content).map(([media, { schema }]) => (schema?.$ref ? typeOf(schema) : el("code", media))), " or ");

function operation(op) {
  const jsonBody = op.requestBody?.content["application/json"];
  const parameter = (p) => [[el("code", p.name), el("small", ` ${p.in}`, p.required && ", required")], typeOf(p.schema), p.description];
  const response = ([status, r]) => [status === "default" ? "4xx, 5xx" : status, bodyTypes(resolve(r)), resolve(r).description];
  return el("details",
    el("summary", el("b", op.method), " ", el("code", op.path), " ", el("span", op.summary)),
    op.description && el("p", op.description),
    op.parameters && [el("h3", "Parameters"), table("Name", op.parameters.map(resolve).map(parameter))],
    op.requestBody && [el("h3", "Request body: ", bodyTypes(op.requestBody)), jsonBody && members(resolve(jsonBody.schema))],
    el("h3", "Responses"),
    table("Status", Object.entries(op.responses).map(response)));
}

const operations = () =>
  Object.entries(spec.paths).flatMap(([path, item]) => Object.entries(item).map(([method, op]) => ({ ...op, path, method: method.toUpperCase() })));

function searchPage(text) {
  const words = text.toLowerCase().split(/\s+/);
  const found = operations().filter((op) => words.every((word) => `${op.method} ${op.path} ${op.summary}`.toLowerCase().includes(word)));
  return [
    el("h1", "Search results"),
    el("h2", `Operations (${found.length})`),
    found.slice(0, MAX_RESULTS).map(operation),
    found.length > MAX_RESULTS && el("p", `Showing the first ${MAX_RESULTS}. Add a word to narrow the search.`),
  ];
}

function tagPage(tag) {
  return [
    el("h1", tag.description || tagTitle(tag)),
    el("h2", "Operations"),
    operations().filter((op) => op.tags.includes(tag.name)).map(operation),
    isEntity(tag) && [el("h2", "Fields"), members(spec.components.schemas[tagTitle(tag)])],
  ];
}

function currentPage() {
  const search = $("#search").value.trim();
  if (search) return searchPage(search);
  if (!location.hash) return $("#overview").content.cloneNode(true);
  const params = new URLSearchParams(location.hash.slice(1));
  const tag = spec.tags.find((t) => t.name === params.get("tag"));
  if (tag) return tagPage(tag);
  const [name, type] = Object.entries(spec.components.schemas).find(([n]) => n === params.get("type")) ?? [];
  if (type) return [el("h1", name), el("p", type.description), members(type)];
  return [el("h1", "Page not found"), el("p", "It does not exist, or you do not have access to it.")];
}

function render() {
  $("main").replaceChildren(el("div", currentPage()));
  for (const a of document.querySelectorAll("#sections a")) a.ariaCurrent = a.hash === location.hash ? "page" : null;
  scrollTo(0, 0);
}

function navigate() {
  $("#search").value = "";
  render();
  $("main").focus({ preventScroll: true });
}

function showReference() {
  const section = (title, tags) => el("div", el("h2", title), tags.map((tag) => link({ tag: tag.name }, tagTitle(tag))));
  $("#sections").replaceChildren(
    section("General", spec.tags.filter((tag) => !isEntity(tag))),
    section("Entities", spec.tags.filter(isEntity).sort((a, b) => a.name.localeCompare(b.name))));
  $("nav").hidden = false;
  $("#search").oninput = render;
  window.onhashchange = navigate;
  $("nav").onclick = ({ target }) => {
    if (target.hash === location.hash) navigate(); // ends a search; there is no hashchange event in this case
  };
  render();
}

// load fetches the document with an API key or, without one, with the session cookie.
async function load(key) {
  try {
    const response = await fetch("/openapi.json", { headers: key ? { Authorization: `Bearer ${key}` } : {} });
    const body = await response.json();
    if (response.ok) spec = body;
    else if (key || response.status !== 401) throw new Error(body.detail);
  } catch (error) {
    $("#message").textContent = `The reference could not be loaded: ${error.message}`;
  }
  if (spec) showReference();
  else $("form").hidden = false;
}

$("form").onsubmit = (event) => {
  event.preventDefault();
  load($("#key").value.trim());
};
load();
