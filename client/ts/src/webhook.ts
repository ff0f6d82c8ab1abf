import { Webhook } from "standardwebhooks";
import type { Schemas } from "./types.js";

/** The body of a webhook request. */
export interface WebhookPayload {
  /** The entity and the type of the event, such as "account.created". */
  type: string;
  timestamp: string;
  data: Schemas["Event"];
}

/**
 * Returns the payload of a webhook request. Pass the body exactly as it was received. Throws unless the request is signed
 * with the secret and its timestamp is within five minutes of now.
 */
export function verifyWebhook(
  body: string | Buffer,
  headers: Headers | Record<string, string | string[] | undefined>,
  secret: string,
): WebhookPayload {
  const values = headers instanceof Headers ? Object.fromEntries(headers) : headers;
  return new Webhook(secret).verify(body, values as Record<string, string>) as WebhookPayload;
}
