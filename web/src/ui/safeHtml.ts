import { Parser } from "htmlparser2";
import { imageSource } from "../api/inlineImages";

// A SafeNode is text, or an element that can neither run a script nor load anything from another host.
export type SafeNode = string | SafeElement;

interface SafeElement {
  tag: string;
  attributes: [string, string][];
  style: [string, string][];
  children: SafeNode[];
}

const allowedTag =
  /^(a|b|blockquote|br|caption|center|code|dd|del|div|dl|dt|em|h[1-6]|hr|i|img|ins|li|ol|p|pre|s|small|span|strike|strong|sub|sup|table|tbody|td|tfoot|th|thead|tr|u|ul)$/;
// These lose their content too. Any other unknown element is replaced by its content.
const hiddenTag = /^(script|style|title|template|iframe|object|svg|math|textarea|select)$/;
const plainAttribute = /^(align|alt|bgcolor|cellpadding|cellspacing|colspan|dir|height|rowspan|start|valign|width)$/;
const allowedProperty =
  /^(color|background-color|font-(family|size|style|weight)|line-height|text-(align|decoration)|vertical-align|white-space|(max-)?width|(margin|padding|border)(-(top|right|bottom|left|radius|collapse))?)$/;

const isAllowedAttribute = (tag: string, name: string, value: string) =>
  plainAttribute.test(name) ||
  (tag === "a" && name === "href" && /^(https?:\/\/|mailto:|tel:|\{\{)/i.test(value)) ||
  (tag === "img" && name === "src" && value !== "");

const allowedStyle = (style = "") =>
  style.split(";").flatMap((declaration): [string, string][] => {
    const [name = "", value = ""] = declaration.split(":").map((part) => part.trim().toLowerCase());
    if (name === "background" && /^(#?\w+|rgba?\([\d\s.,%]*\))$/.test(value)) return [["background-color", value]];
    return allowedProperty.test(name) ? [[name, value]] : [];
  });

const maxDepth = 200; // deeper nesting would overflow the stack or stall the browser

// parseSafeHtml returns the allowed parts of untrusted HTML.
export function parseSafeHtml(html: string): SafeNode[] {
  const root: SafeNode[] = [];
  const open = [root]; // where the content of each open element goes
  const current = () => open.at(-1) ?? root;
  new Parser({
    ontext: (text) => current().push(text),
    onclosetag: () => open.pop(),
    onopentag(tag, all) {
      if (!allowedTag.test(tag) || open.length > maxDepth) return void open.push(hiddenTag.test(tag) ? [] : current());
      if (tag === "img") all.src = imageSource(all.src) ?? "";
      const attributes = Object.entries(all).filter(([name, value]) => isAllowedAttribute(tag, name, value));
      const element = { tag, attributes, style: allowedStyle(all.style), children: [] };
      if (tag !== "img" || attributes.some(([name]) => name === "src")) current().push(element);
      open.push(element.children);
    },
  }).end(html);
  return root;
}

// safeDom builds the allowed parts of untrusted HTML node by node, inside a div. The browser's own parser never sees
// the markup, so the Trusted Types policy can keep rejecting all of it.
export const safeDom = (html: string) =>
  build({ tag: "div", attributes: [], style: [], children: parseSafeHtml(html) });

function build({ tag, attributes, style, children }: SafeElement): HTMLElement {
  const element = document.createElement(tag);
  for (const [name, value] of attributes) element.setAttribute(name, value);
  for (const [name, value] of style) element.style.setProperty(name, value);
  if (tag === "a") Object.assign(element, { target: "_blank", rel: "noopener noreferrer" });
  for (const child of children) element.append(typeof child === "string" ? child : build(child));
  return element;
}
