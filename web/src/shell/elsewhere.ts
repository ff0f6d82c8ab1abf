export interface Endpoint {
  node: number;
  site: string;
  url?: string;
}

// A Directory is what the discovery service answers: the nodes for this person, the best first.
export interface Directory {
  node: number; // that answers
  site: string;
  refuses?: string;
  nodes: Endpoint[];
}

// elsewhere returns the node to go on at: the best other one if this one is away, else one that is better.
export function elsewhere(known: Directory | undefined, away: boolean): Endpoint | undefined {
  if (!known) return undefined;
  const best = known.nodes.find((n) => (n.node === known.node ? !away : n.url));
  return best?.node === known.node ? undefined : best;
}
