import type { Api } from "../api/types";

export type Endpoint = Api["DiscoveryEndpoint"];

// A DiscoveryResponse lists the nodes available to this user, best first.
type DiscoveryResponse = Pick<Api["DiscoveryResponse"], "node" | "site" | "refusal" | "nodes">;

// alternativeNode returns another node to suggest to the user, or undefined. If the current node is
// unreachable, that is the best other node with a URL. Otherwise the node must also rank above the current
// one.
export function alternativeNode(discovery: DiscoveryResponse | undefined, unreachable: boolean): Endpoint | undefined {
  if (!discovery) return undefined;
  const best = discovery.nodes.find((n) => (n.node === discovery.node ? !unreachable : n.url));
  return best?.node === discovery.node ? undefined : best;
}
