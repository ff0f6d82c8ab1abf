import { execFile, spawn } from "node:child_process";
import { once } from "node:events";
import { mkdtemp, rm } from "node:fs/promises";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { createInterface } from "node:readline";

const binary = process.env.TRADEPOST_TEST_BINARY ?? "../../tradepost";

/** Runs a program and returns its standard output. A failure shows all output. */
export function run(program: string, args: string[], env: Record<string, string> = {}): Promise<string> {
  return new Promise((resolve, reject) => {
    execFile(program, args, { env: { ...process.env, ...env } }, (error, stdout) =>
      error ? reject(new Error(`${error.message}\n${stdout}`)) : resolve(stdout.trim()),
    );
  });
}

/** Starts three masters and a branch in Sydney, whose edits take about 300 ms to commit. */
export async function startCluster() {
  const dir = await mkdtemp(join(tmpdir(), "tradepost-sdk-"));
  const args = ["dev", "--dir", dir, "--cities", "Sydney", "--accounts", "0", "--http-port", "0"];
  const child = spawn(binary, args, { stdio: ["ignore", "pipe", "inherit"] });
  const exited = once(child, "exit");
  const stop = async () => {
    child.kill("SIGINT");
    await exited;
    await rm(dir, { recursive: true });
  };
  const urls: Record<string, string> = {};
  for await (const line of createInterface({ input: child.stdout })) {
    const [, name, url] = /^(\S+) +(?:master|replica) .* (http:\S+)/.exec(line) ?? [];
    if (name && url) urls[name] = url;
    if (line.startsWith("Stop with")) break;
  }
  const { m1: master, sydney: branch } = urls;
  if (!master || !branch) {
    await stop();
    throw new Error("the cluster exited before it was ready");
  }
  const tokenFile = (node: string) => join(dir, node, "admin.token");
  const cli = (...args: string[]) => run(binary, [...args, "--yes", "--addr", master, "--token-file", tokenFile("m1")]);
  return { master, branch, tokenFile, cli, stop };
}
