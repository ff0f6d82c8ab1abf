import { guestOf } from "./guest";

const first = 5 * 60_000; // ms after the page was opened
const every = 15 * 60_000;
const echoes = 5;

// beacon tells the node now and then how far away this browser is, for plans of where nodes should stand
// (docs/wan.md). It waits for a click, because a request of its own would keep an idle session alive.
export function beacon(clicks: EventTarget = window) {
  let due = performance.now() + first;
  clicks.addEventListener("click", () => {
    if (performance.now() < due) return;
    due = performance.now() + every;
    setTimeout(() => report().catch(() => {}), 2_000); // behind what the click has asked for; nobody misses one that fails
  });
}

async function report() {
  const times: number[] = [];
  for (let i = 0; i <= echoes; i++) {
    const began = performance.now();
    const answer = await fetch("/livez", { cache: "no-store" });
    times.push(Math.max(0.1, performance.now() - began)); // browsers round their clocks
    await answer.text();
    if (!answer.ok) return;
  }
  await fetch("/api/v1/wan/beacon", {
    method: "POST",
    headers: { "Content-Type": "application/json", ...(guestOf ? { "Tradepost-Site": guestOf } : {}) },
    body: JSON.stringify({ rtt_ms: times.slice(1) }), // the first may have opened a connection
  });
}
