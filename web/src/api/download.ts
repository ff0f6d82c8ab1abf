import { problem } from "./client";
import { prove } from "./session";

// take gives the browser what the node answers to a GET, as a file.
export async function take(path: string, asked: Record<string, string>, name: string): Promise<void> {
  save(await fetched(path, asked), name);
}

// fetched is what the node answers to a GET. It may want a fresh proof first.
export async function fetched(path: string, asked: Record<string, string> = {}): Promise<Blob> {
  const answer = await fetch(`/api/v1/${path}?${new URLSearchParams(asked)}`, { credentials: "same-origin" });
  if (!answer.ok) {
    const refused = problem(answer, await answer.text());
    const doubt = answer.status === 401 ? "ended" : refused.code === "step_up_required" ? "old" : undefined;
    if (doubt && (await prove(doubt))) return fetched(path, asked);
    throw refused;
  }
  return answer.blob();
}

// save gives the browser a file.
export function save(file: Blob, name: string) {
  const address = URL.createObjectURL(file);
  const link = document.createElement("a");
  link.href = address;
  link.download = name;
  link.click();
  setTimeout(() => URL.revokeObjectURL(address), 60_000);
}
