import type { Schemas } from "./types.js";

/** A code of docs/reference/errors.md. */
export type ErrorCode = Schemas["Problem"]["code"] | "outcome_unknown";

/** An error from a node, or a failure to reach one. */
export class TradepostError extends Error {
  override readonly name = "TradepostError";

  constructor(
    readonly code: ErrorCode,
    message: string,
    /** The URL of the node that the request was for. */
    readonly url: string,
    /** The node's error response, if there was one. */
    readonly problem?: Schemas["Problem"],
    options?: ErrorOptions,
  ) {
    super(message, options);
  }
}

export function hasCode(error: unknown, ...codes: ErrorCode[]): boolean {
  return error instanceof TradepostError && codes.includes(error.code);
}

/** Reports whether the request might succeed later, or at another node. */
export function isTransient(error: unknown): boolean {
  return hasCode(
    error,
    "not_serving",
    "node_restarting",
    "unavailable",
    "no_leader",
    "stale",
    "lease_expired",
    "lease_locked",
    "node_removed",
  );
}
