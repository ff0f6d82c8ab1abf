import { i18n } from "@lingui/core";
import { useCallback, useState } from "react";
import { attachFile } from "../../api/files";

// Upload is a file that is being uploaded.
interface Upload {
  key: string;
  file: File;
  progress: number; // from 0 to 1
  error?: string;
}

// useUploads attaches files to a record, one at a time.
export function useUploads(entity: string, id: string) {
  const [uploads, setUploads] = useState<Upload[]>([]);
  const [queue] = useState({ last: Promise.resolve() });
  const drop = useCallback((key: string) => setUploads((all) => all.filter((u) => u.key !== key)), []);
  const add = useCallback(
    (files: File[]) => {
      const newUploads = files.map((file) => ({
        key: crypto.getRandomValues(new Uint32Array(2)).join(),
        file: withUniqueName(file),
        progress: 0,
      }));
      setUploads((all) => [...all, ...newUploads]);
      for (const { key, file } of newUploads) {
        const update = (change: Partial<Upload>) =>
          setUploads((all) => all.map((u) => (u.key === key ? { ...u, ...change } : u)));
        queue.last = queue.last.then(() =>
          attachFile(entity, id, file, (progress) => update({ progress })).then(
            () => drop(key),
            (error: Error) => update({ error: error.message }),
          ),
        );
      }
    },
    [entity, id, drop, queue],
  );
  return { uploads, add, drop };
}

// withUniqueName adds a timestamp to the name of a pasted image, because browsers call all of them
// image.png.
function withUniqueName(file: File): File {
  if (file.name !== "image.png") return file;
  const modifiedAt = new Date(file.lastModified);
  const timestamp = new Date(modifiedAt.getTime() - modifiedAt.getTimezoneOffset() * 60_000)
    .toISOString()
    .slice(0, 19)
    .replace("T", " ");
  const name = `${i18n.t("Image")} ${timestamp.replaceAll(":", ".")}.png`;
  return new File([file], name, { type: file.type, lastModified: file.lastModified });
}
