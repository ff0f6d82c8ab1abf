import { roamingSite } from "./roaming";

const initialDelayMs = 5 * 60_000; // time from page load to the earliest report
const intervalMs = 15 * 60_000;
const sampleCount = 5;

// startRttBeacon periodically reports this browser's round-trip time to the node, as input for placement
// planning (docs/operations/placement.md). It only reports after a click, because a background request
// would keep an idle session alive.
export function startRttBeacon(clickTarget: EventTarget = window) {
  let nextReportAt = performance.now() + initialDelayMs;
  clickTarget.addEventListener("click", () => {
    if (performance.now() < nextReportAt) return;
    nextReportAt = performance.now() + intervalMs;
    setTimeout(() => reportRtt().catch(() => {}), 2_000); // wait for the click's own requests; a failed report is ignored
  });
}

async function reportRtt() {
  const times: number[] = [];
  for (let i = 0; i <= sampleCount; i++) {
    const start = performance.now();
    const response = await fetch("/livez", { cache: "no-store" });
    times.push(Math.max(0.1, performance.now() - start)); // browsers reduce timer precision
    await response.text();
    if (!response.ok) return;
  }
  await fetch("/api/v1/wan/beacon", {
    method: "POST",
    headers: { "Content-Type": "application/json", ...(roamingSite ? { "Tradepost-Site": roamingSite } : {}) },
    body: JSON.stringify({ rtt_ms: times.slice(1) }), // the first sample may include connection setup
  });
}
