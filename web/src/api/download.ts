import { api, type Query } from "./client";
import { queryString } from "./request";

// saveAs returns a function that saves a response as a file.
export const saveAs = (name: string) => async (response: Response) => saveBlob(await response.blob(), name);

// downloadPdf saves the PDF of a sales document.
export const downloadPdf = (entity: string, id: string, title: string) =>
  api
    .getResponse(`/${entity as "quote" | "order" | "invoice" | "credit_note"}/{id}/pdf`, { path: { id } })
    .then(saveAs(`${title}.pdf`));

// downloadArchive lets the browser stream the complete archive to disk. The page cannot see the response to that
// request, so a dry run comes first and throws any refusal.
export async function downloadArchive(query: Query<"/export">): Promise<void> {
  await api.getResponse("/export", { query: { ...query, dry_run: true } });
  saveUrl(`/api/v1/export?${queryString(query)}`, "");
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
