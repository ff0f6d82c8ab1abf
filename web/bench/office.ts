import { spawn } from "node:child_process";
import { readFile } from "node:fs/promises";
import { homedir } from "node:os";
import { join } from "node:path";
import { createInterface } from "node:readline";
import { fileURLToPath } from "node:url";
import type { TestProject } from "vitest/node";
import { password } from "../test/cluster";
import type {} from "../test/setup";

const recordCount = process.env.RECORDS ?? "500000";
const cacheDir = process.env.OFFICE ?? join(homedir(), ".cache", "tradepost-office"); // the node's data, reused between runs

// setup starts one node with many records for all benchmarks and adds the user Ana Reis. If TRADEPOST_ADDR and
// TRADEPOST_TOKEN_FILE are set, it uses that running node instead.
export default async function setup(project: TestProject): Promise<() => Promise<void>> {
  const { TRADEPOST_ADDR: existingAddress, TRADEPOST_TOKEN_FILE: tokenFile } = process.env;
  if (existingAddress && tokenFile) {
    await ensureUser(existingAddress, await readFile(tokenFile, "utf8"));
    project.provide("nodes", [{ name: "office", address: existingAddress, token: tokenFile }]);
    return async () => {};
  }
  const bench = fileURLToPath(new URL("../../bench", import.meta.url));
  const binary = join(cacheDir, "bench");
  await waitForExit(spawn("go", ["build", "-o", binary, "."], { cwd: bench, stdio: "inherit" }));
  const node = spawn(binary, ["-office", join(cacheDir, "node"), "-records", recordCount], {
    stdio: ["ignore", "pipe", "inherit"],
  });
  const stopped = waitForExit(node);
  for await (const line of createInterface({ input: node.stdout })) {
    const [address = "", token = ""] = line.split(" ");
    await ensureUser(address, await readFile(token, "utf8"));
    project.provide("nodes", [{ name: "office", address, token }]);
    return async () => {
      node.kill("SIGINT");
      await stopped;
    };
  }
  throw new Error("the node exited before it was ready");
}

const waitForExit = (child: ReturnType<typeof spawn>) =>
  new Promise<void>((resolve, reject) => {
    child.once("error", reject);
    child.once("exit", (code) =>
      code === 0 ? resolve() : reject(new Error(`${child.spawnfile} exited with code ${code}`)),
    );
  });

// ensureUser creates Ana Reis unless an earlier run already did.
async function ensureUser(address: string, token: string): Promise<void> {
  const request = async (method: string, path: string, body?: object) => {
    const headers = { Authorization: `Bearer ${token.trim()}`, "Content-Type": "application/json" };
    const response = await fetch(`${address}/api/v1/${path}`, { method, headers, body: JSON.stringify(body) });
    const text = await response.text();
    if (!response.ok) throw new Error(`${method} ${path}: ${text}`);
    return text ? JSON.parse(text) : undefined;
  };
  const email = "ana@example.com";
  const existing = await request("GET", `user?filter=${encodeURIComponent(`email == "${email}"`)}`);
  if (existing.items.length > 0) return;
  const created = await request("POST", "user", { name: "Ana Reis", email, roles: ["admin"] });
  await request("POST", `user/${created.record.id}/password`, { password });
}
