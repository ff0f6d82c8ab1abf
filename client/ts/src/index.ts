export { Client, type ClientOptions, type EventQuery } from "./client.js";
export { type ErrorCode, TradepostError } from "./error.js";
export type { FailoverOptions } from "./failover.js";
export type { EditOptions, ListOptions, ReadOptions, Records, WriteOptions } from "./records.js";
export type { Schemas } from "./types.js";
export { verifyWebhook, type WebhookPayload } from "./webhook.js";
