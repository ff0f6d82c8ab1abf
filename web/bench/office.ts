import { spawn } from "node:child_process";
import { readFile } from "node:fs/promises";
import { homedir } from "node:os";
import { join } from "node:path";
import { createInterface } from "node:readline";
import { fileURLToPath } from "node:url";
import type { TestProject } from "vitest/node";
import { password } from "../test/cluster";
import type {} from "../test/setup";

const records = process.env.RECORDS ?? "500000";
const dir = process.env.OFFICE ?? join(homedir(), ".cache", "tradepost-office"); // of the node, kept for the next run

// One node with many records serves all that is measured, and Ana Reis works there. It is another one if
// TRADEPOST_ADDR and TRADEPOST_TOKEN_FILE name one that runs.
export default async function office(project: TestProject): Promise<() => Promise<void>> {
  const { TRADEPOST_ADDR: running, TRADEPOST_TOKEN_FILE: its } = process.env;
  if (running && its) {
    await employ(running, await readFile(its, "utf8"));
    project.provide("places", [{ name: "office", address: running, token: its }]);
    return async () => {};
  }
  const bench = fileURLToPath(new URL("../../bench", import.meta.url));
  const program = join(dir, "bench");
  await ended(spawn("go", ["build", "-o", program, "."], { cwd: bench, stdio: "inherit" }));
  const node = spawn(program, ["-office", join(dir, "node"), "-records", records], {
    stdio: ["ignore", "pipe", "inherit"],
  });
  const stopped = ended(node);
  for await (const line of createInterface({ input: node.stdout })) {
    const [address = "", token = ""] = line.split(" ");
    await employ(address, await readFile(token, "utf8"));
    project.provide("places", [{ name: "office", address, token }]);
    return async () => {
      node.kill("SIGINT");
      await stopped;
    };
  }
  throw new Error("the node has ended before it served");
}

const ended = (child: ReturnType<typeof spawn>) =>
  new Promise<void>((resolve, reject) => {
    child.once("error", reject);
    child.once("exit", (code) =>
      code === 0 ? resolve() : reject(new Error(`${child.spawnfile} has ended with ${code}`)),
    );
  });

// employ makes Ana Reis, if an earlier run has not.
async function employ(address: string, token: string): Promise<void> {
  const ask = async (method: string, path: string, body?: object) => {
    const headers = { Authorization: `Bearer ${token.trim()}`, "Content-Type": "application/json" };
    const answer = await fetch(`${address}/api/v1/${path}`, { method, headers, body: JSON.stringify(body) });
    const text = await answer.text();
    if (!answer.ok) throw new Error(`${method} ${path}: ${text}`);
    return text ? JSON.parse(text) : undefined;
  };
  const email = "ana@example.com";
  const known = await ask("GET", `user?filter=${encodeURIComponent(`email == "${email}"`)}`);
  if (known.items.length > 0) return;
  const made = await ask("POST", "user", { name: "Ana Reis", email });
  await ask("POST", `user/${made.record.id}/password`, { password });
}
