import { execFile } from "node:child_process";
import { copyFile, mkdtemp, readFile, rm, symlink, writeFile } from "node:fs/promises";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { fileURLToPath } from "node:url";
import { afterAll, beforeAll, expect, inject, test } from "vitest";
import { Cluster } from "./cluster";

const resolvePath = (path: string) => fileURLToPath(new URL(path, import.meta.url));
const node = new Cluster(inject("nodes")).at("m1");
let dir: string; // a standalone project, as an API user would create
let token: string;

// run runs a program in that project and returns its standard output. A failure shows all output.
const run = (program: string, args: string[], env: Record<string, string> = {}) =>
  new Promise<string>((resolve, reject) => {
    execFile(program, args, { cwd: dir, env: { ...process.env, ...env }, maxBuffer: 64 << 20 }, (error, stdout) =>
      error ? reject(new Error(`${error.message}\n${stdout}`)) : resolve(stdout),
    );
  });

const tool = (name: string) => resolvePath(`../node_modules/.bin/${name}`);

beforeAll(async () => {
  dir = await mkdtemp(join(tmpdir(), "tradepost-openapi-"));
  token = (await readFile(node.token, "utf8")).trim();
  const response = await fetch(`${node.address}/openapi.json`, { headers: { Authorization: `Bearer ${token}` } });
  expect(response.status).toBe(200);
  await writeFile(join(dir, "openapi.json"), await response.text());
  await symlink(resolvePath("../node_modules"), join(dir, "node_modules"));
});

afterAll(() => rm(dir, { recursive: true, force: true }));

test("Redocly finds no error in the live OpenAPI document", async () => {
  const offline = { REDOCLY_TELEMETRY: "off", REDOCLY_SUPPRESS_UPDATE_NOTICE: "true" };
  const report = await run(tool("redocly"), ["lint", "openapi.json", "--format", "json"], offline);
  expect(JSON.parse(report).totals.errors).toBe(0);
});

test("the example client compiles under tsc --strict with generated types, and runs", async () => {
  await run(tool("openapi-typescript"), ["openapi.json", "--output", "tradepost.d.ts"]);
  await copyFile(resolvePath("../../docs/api/examples/client.mts"), join(dir, "client.mts"));
  await run(tool("tsc"), ["--strict", "--module", "nodenext", "--types", "node", "--skipLibCheck", "client.mts"]);
  const output = await run(process.execPath, ["client.mjs"], { TRADEPOST_ADDR: node.address, TRADEPOST_TOKEN: token });
  expect(output.trim().split("\n")).toEqual([
    "created: Quillfeather Instruments",
    "listed: Quillfeather Instruments, 120 employees",
    "found: Quillfeather Instruments",
    "report: 1 account, 120 employees",
    "deleted: committed",
  ]);
});
