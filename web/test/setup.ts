import type { TestProject } from "vitest/node";
import { buildBinary, type ClusterNode, startCluster } from "./cluster";

declare module "vitest" {
  export interface ProvidedContext {
    nodes: ClusterNode[];
  }
}

// setup starts the cluster that all tests share (the masters, Sydney and a second branch) and adds the user Ana Reis.
export default async function setup(project: TestProject): Promise<() => Promise<void>> {
  await buildBinary();
  const [cluster, stop] = await startCluster(2, 20);
  try {
    await cluster.addUser("ana@example.com", "Ana Reis", "--role", "admin");
  } catch (error) {
    await stop();
    throw error;
  }
  project.provide("nodes", cluster.nodes);
  return stop;
}
