import type { Api } from "../api/types";

export type Endpoint = Api["DiscoveryEndpoint"];

// A DiscoveryResponse lists the nodes available to this user, best first.
type DiscoveryResponse = Pick<Api["DiscoveryResponse"], "node" | "site" | "refusal" | "nodes">;

// alternativeUrls returns the URLs of up to three other nodes to suggest to the user, best first. Unless the current
// node is unreachable, they must rank above it. Masters behind a load balancer share one URL.
export function alternativeUrls(discovery: DiscoveryResponse | undefined, unreachable: boolean): string[] {
  const nodes = discovery?.nodes ?? [];
  const rank = nodes.findIndex((n) => n.node === discovery?.node);
  const candidates = unreachable || rank < 0 ? nodes : nodes.slice(0, rank);
  return [...new Set(candidates.flatMap(({ url }) => (url && url !== nodes[rank]?.url ? url : [])))].slice(0, 3);
}
