import { execFile } from "node:child_process";
import { mkdtemp, readFile, rm, writeFile } from "node:fs/promises";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { fileURLToPath } from "node:url";
import { afterAll, beforeAll, expect, inject, test } from "vitest";
import { Cluster } from "./cluster";

const resolvePath = (path: string) => fileURLToPath(new URL(path, import.meta.url));
const node = new Cluster(inject("nodes")).at("m1");
let dir: string;

// run runs a program in dir and returns its standard output. A failure shows all output.
const run = (program: string, args: string[], env: Record<string, string> = {}) =>
  new Promise<string>((resolve, reject) => {
    execFile(program, args, { cwd: dir, env: { ...process.env, ...env }, maxBuffer: 64 << 20 }, (error, stdout) =>
      error ? reject(new Error(`${error.message}\n${stdout}`)) : resolve(stdout),
    );
  });

const tool = (name: string) => resolvePath(`../node_modules/.bin/${name}`);

beforeAll(async () => {
  dir = await mkdtemp(join(tmpdir(), "tradepost-openapi-"));
  const token = (await readFile(node.token, "utf8")).trim();
  const response = await fetch(`${node.address}/openapi.json`, { headers: { Authorization: `Bearer ${token}` } });
  expect(response.status).toBe(200);
  await writeFile(join(dir, "openapi.json"), await response.text());
});

afterAll(() => rm(dir, { recursive: true, force: true }));

test("Redocly finds no error in the live OpenAPI document", async () => {
  const offline = { REDOCLY_TELEMETRY: "off", REDOCLY_SUPPRESS_UPDATE_NOTICE: "true" };
  const report = await run(tool("redocly"), ["lint", "openapi.json", "--format", "json"], offline);
  expect(JSON.parse(report).totals.errors).toBe(0);
});
