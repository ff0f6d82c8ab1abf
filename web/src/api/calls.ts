import type { Api } from "./types";

export type Call = Api["Call"];

// callEvents has the event "call", whose detail is a Call that rings for the user, and "logged", after notes are saved.
export const callEvents = new EventTarget();

export const callPath = (call: Call) => `/call?number=${encodeURIComponent(call.number)}&activity=${call.activity}`;
