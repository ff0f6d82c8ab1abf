const header = "Tradepost-Time-Zone";

let refused = false;

// browserTimeZone returns the IANA name of the browser's time zone.
export const browserTimeZone = () => Intl.DateTimeFormat().resolvedOptions().timeZone;

// timeZoneHeaders returns the request headers that make the node use the same dates as the browser.
export const timeZoneHeaders = (): Record<string, string> => (refused ? {} : { [header]: browserTimeZone() });

// dropRefusedTimeZone reports whether a request failed because the node does not know the browser's time
// zone. If so, later requests omit it, and the zone in the user's record applies.
export function dropRefusedTimeZone(problem: { item: string }): boolean {
  refused ||= problem.item === header;
  return problem.item === header;
}
