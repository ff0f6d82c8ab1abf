import { parseProblem } from "./client";
import { loadErrorTexts } from "./errorText";
import { reauthenticator } from "./reauth";
import { timeZoneHeaders } from "./timeZone";

// downloadFile saves the response to a GET request as a file.
export async function downloadFile(path: string, params: Record<string, string>, name: string): Promise<void> {
  saveBlob(await fetchBlob(path, params), name);
}

// downloadArchive lets the browser stream the complete archive to disk. The page cannot see the response to that
// request, so a dry run comes first and throws any refusal.
export async function downloadArchive(params: Record<string, string>): Promise<void> {
  await fetchBlob("export", { ...params, dry_run: "true" });
  saveUrl(`/api/v1/export?${new URLSearchParams(params)}`, "");
}

// fetchBlob returns the body of a GET response, prompting the user to reauthenticate if necessary.
export async function fetchBlob(path: string, params: Record<string, string> = {}): Promise<Blob> {
  const reauthenticate = reauthenticator();
  const response = await fetch(`/api/v1/${path}?${new URLSearchParams(params)}`, {
    credentials: "same-origin",
    headers: timeZoneHeaders(),
  });
  if (!response.ok) {
    await loadErrorTexts();
    const apiError = parseProblem(response, await response.text());
    const reason = response.status === 401 ? "ended" : apiError.code === "step_up_required" ? "stepUp" : undefined;
    if (reason && (await reauthenticate(reason))) return fetchBlob(path, params);
    throw apiError;
  }
  return response.blob();
}

// saveBlob makes the browser download a blob under the given name.
export function saveBlob(file: Blob, name: string) {
  const url = URL.createObjectURL(file);
  saveUrl(url, name);
  setTimeout(() => URL.revokeObjectURL(url), 60_000);
}

function saveUrl(url: string, name: string) {
  const link = document.createElement("a");
  link.href = url;
  link.download = name;
  link.click();
}
