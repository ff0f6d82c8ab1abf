import { i18n } from "@lingui/core";

// A PickedFile is a file that was chosen or dropped. Only a dropped file has relativePath.
export type PickedFile = File & { relativePath?: string };

const pathOf = (file: PickedFile) => (file.relativePath || file.webkitRelativePath || file.name).replace(/^\.?\//, "");

// packFiles returns the file to upload: a single file unchanged, or a ZIP archive of a folder or of several files.
export async function packFiles(files: PickedFile[], signal: AbortSignal): Promise<File> {
  const [first] = files;
  if (!first) throw new Error(i18n.t("The folder is empty."));
  if (files.length === 1 && pathOf(first) === first.name) return first;
  const [folder] = pathOf(first).split("/");
  const prefix = files.every((file) => pathOf(file).startsWith(`${folder}/`)) ? `${folder}/` : "";
  const { makeZip } = await import("client-zip");
  const zip = makeZip(files.map((file) => ({ input: file, name: pathOf(file).slice(prefix.length) })));
  const content = await new Response(zip.pipeThrough(new TransformStream(), { signal })).blob();
  return new File([content], `${prefix ? folder : "export"}.zip`);
}
