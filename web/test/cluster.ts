import { execFile, spawn } from "node:child_process";
import { mkdtemp, readFile, rm } from "node:fs/promises";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { createInterface } from "node:readline";
import { setTimeout } from "node:timers/promises";
import { fileURLToPath } from "node:url";
import { promisify } from "node:util";

// The Makefile builds one binary for all end-to-end tests and names it here.
const prebuilt = process.env.TRADEPOST_TEST_BINARY;
const program = prebuilt || fileURLToPath(new URL("../node_modules/.cache/tradepost", import.meta.url));

// password is everybody's here.
export const password = "correct horse battery staple";

export interface Place {
  name: string;
  address: string;
  token: string; // path of its file
}

// A Cluster is real: masters m1 to m3 and branches, named by city, with the sample company's data.
export class Cluster {
  constructor(readonly places: Place[]) {}

  at(name: string): Place {
    const place = this.places.find((p) => p.name === name);
    if (!place) throw new Error(`no node ${name}; there are ${this.places.map((p) => p.name)}`);
    return place;
  }

  // run gives a command to a node, as its operator, and returns what it prints.
  async run(place: string, ...args: string[]): Promise<string> {
    return this.tell(place, "", ...args);
  }

  // employ makes a user who can sign in everywhere.
  async employ(email: string, name: string, ...flags: string[]): Promise<void> {
    await this.run("m1", "user", "add", email, "--name", name, ...flags);
    await this.tell("m1", password, "user", "password", email);
    await this.spread();
  }

  // spread waits until Sydney, the farthest branch, has all that m1 has.
  private async spread(): Promise<void> {
    const rev = async (place: string) => {
      const { address, token } = this.at(place);
      const headers = { Authorization: `Bearer ${(await readFile(token, "utf8")).trim()}` };
      const answer = await fetch(`${address}/api/v1/site?limit=1`, { headers });
      await answer.text();
      return Number(answer.headers.get("Tradepost-Mark")?.split(".")[1]);
    };
    const head = await rev("m1");
    while ((await rev("sydney")) < head) await setTimeout(50);
  }

  private async tell(place: string, input: string, ...args: string[]): Promise<string> {
    const { address, token } = this.at(place);
    const env = { ...process.env, TRADEPOST_ADDR: address, TRADEPOST_TOKEN_FILE: token };
    const command = promisify(execFile)(program, [...args, "--yes"], { env });
    command.child.stdin?.end(input);
    return (await command).stdout;
  }
}

// build makes the program with the app that is in dist, unless it is prebuilt.
export async function build(): Promise<void> {
  if (!prebuilt) await promisify(execFile)("go", ["build", "-o", program, "../cmd/tradepost"]);
}

// start returns when every node serves, with how to stop them.
export async function start(branches: number, accounts: number): Promise<[Cluster, () => Promise<void>]> {
  const dir = await mkdtemp(join(tmpdir(), "tradepost-web-"));
  const args = ["--dir", join(dir, "nodes"), "--sites", `${branches}`, "--accounts", `${accounts}`, "--http-port", "0"];
  const child = spawn(program, ["dev", ...args], { stdio: ["ignore", "pipe", "inherit"] });
  const ended = new Promise((resolve) => child.once("exit", resolve));
  const stop = async () => {
    child.kill("SIGINT");
    await ended;
    await rm(dir, { recursive: true, force: true });
  };
  const places: Place[] = [];
  for await (const line of createInterface({ input: child.stdout })) {
    const [, name, address, token] = /^(\S+) +(?:master|replica) .* (http:\S+) +(\S+)$/.exec(line) ?? [];
    if (name && address && token) places.push({ name, address, token });
    if (line.startsWith("Stop with")) return [new Cluster(places), stop];
  }
  await stop();
  throw new Error("the cluster has ended before it served");
}
