import type { Api } from "../api/types";

export type Endpoint = Api["DiscoveryEndpoint"];

// A Directory is what the discovery service answers: the nodes for this person, the best first.
export type Directory = Pick<Api["Directory"], "node" | "site" | "refuses" | "nodes">;

// elsewhere returns the node to go on at: the best other one if this one is away, else one that is better.
export function elsewhere(known: Directory | undefined, away: boolean): Endpoint | undefined {
  if (!known) return undefined;
  const best = known.nodes.find((n) => (n.node === known.node ? !away : n.url));
  return best?.node === known.node ? undefined : best;
}
