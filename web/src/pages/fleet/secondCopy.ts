import { api, Problem } from "../../api/client";
import type { Api } from "../../api/types";

export type CopyImport = Api["CopyImport"];

// A Copy is the folder of one branch's second copy.
export interface Copy {
  folder: string;
  files: File[]; // in the order of the import
  missingLogs: number;
}

// findCopies returns the copies among the files of a directory.
export function findCopies(files: File[]): Copy[] {
  const folders = new Map<string, { edits?: File; content: File[]; audit?: File }>();
  for (const file of [...files].sort((a, b) => (a.name < b.name ? -1 : 1))) {
    const [, folder, kind] = /^(.*)\/(1-edits-|2-files\/|3-audit-)\w+\.tpc$/.exec(file.webkitRelativePath) ?? [];
    if (folder === undefined) continue;
    const parts = folders.get(folder) ?? { content: [] };
    folders.set(folder, parts);
    if (kind === "2-files/") parts.content.push(file);
    else parts[kind === "1-edits-" ? "edits" : "audit"] = file; // replaces an older generation
  }
  return [...folders].map(([folder, { edits, content, audit }]) => ({
    folder,
    files: [edits, ...content, audit].filter((file) => file !== undefined),
    missingLogs: Number(!edits) + Number(!audit),
  }));
}

// importCopy sends the files of a copy and adds up the results. A damaged file does not stop the others.
export async function importCopy(copy: Copy, until: string | undefined, onProgress: (percent: number) => void) {
  const results: CopyImport[] = [];
  const unreadable: Problem[] = [];
  for (const [i, body] of copy.files.entries()) {
    onProgress((100 * i) / copy.files.length);
    try {
      const edits = body.name.startsWith("1-edits-");
      const result = await api.post("/backup/import", { query: { edits, until }, body });
      if (result.preview) return result;
      results.push(result);
    } catch (error) {
      if (!(error instanceof Problem && error.code === "invalid")) throw error;
      unreadable.push(error);
    }
  }
  const [first] = results;
  if (!first) throw unreadable[0];
  const sum = (count: (r: CopyImport) => number) => results.reduce((n, r) => n + count(r), 0);
  return {
    ...first,
    files: sum((r) => r.files),
    audit_entries: sum((r) => r.audit_entries),
    missing_files: sum((r) => r.missing_files),
    missing: results.flatMap((r) => r.missing ?? []),
    damaged: sum((r) => r.damaged) + unreadable.length + copy.missingLogs,
  };
}
