import { expect, test } from "vitest";
import { parseSafeHtml, type SafeNode } from "./safeHtml";

const show = (nodes: SafeNode[]): string =>
  nodes
    .map((n) => (typeof n === "string" ? n : `[${[n.tag, ...n.attributes, ...n.style].join(" ")}|${show(n.children)}]`))
    .join("");

test.each([
  ["<p>A &amp; <B>b</B><br>c", "[p|A & [b|b][br|]c]"],
  ['<a href="https://example.com" onclick="x()" id="root">a</a>', "[a href,https://example.com|a]"],
  ['<a href="java&#115;cript:x()">a</a><a href="/signout">b</a>', "[a|a][a|b]"],
  ["<script>x()</script><style>*{}</style><svg><a>b</a></svg>c", "c"],
  ['<form action="/x"><input autofocus><button>Pay</button></form>', "Pay"],
  ['<img src="https://example.com/a.gif"><img src="/api/v1/account"><img src="data:image/svg+xml;,">', ""],
  ['<img src="data:image/png;base64,AA" srcset="//example.com">', "[img src,data:image/png;base64,AA|]"],
  ['<div style="position:fixed;COLOR:red;background:url(//example.com)">a</div>', "[div color,red|a]"],
])("%s", (html, expected) => expect(show(parseSafeHtml(html))).toBe(expected));

test("deep nesting is flattened and keeps its text", () => {
  expect(show(parseSafeHtml(`${"<b>".repeat(5000)}a`))).toBe(`${"[b|".repeat(200)}a${"]".repeat(200)}`);
});
