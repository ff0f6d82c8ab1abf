import { i18n } from "@lingui/core";
import { useCallback, useState } from "react";
import { attach } from "../../api/files";

// An Upload is a file on its way to the node's disk.
export interface Upload {
  key: string;
  file: File;
  share: number; // 0 to 1
  wrong?: string;
}

// useUploads attaches files to a record, one after the other.
export function useUploads(entity: string, id: string) {
  const [uploads, setUploads] = useState<Upload[]>([]);
  const [queue] = useState({ last: Promise.resolve() });
  const drop = useCallback((key: string) => setUploads((all) => all.filter((u) => u.key !== key)), []);
  const add = useCallback(
    (files: File[]) => {
      const fresh = files.map((file) => ({
        key: crypto.getRandomValues(new Uint32Array(2)).join(),
        file: named(file),
        share: 0,
      }));
      setUploads((all) => [...all, ...fresh]);
      for (const { key, file } of fresh) {
        const turn = (change: Partial<Upload>) =>
          setUploads((all) => all.map((u) => (u.key === key ? { ...u, ...change } : u)));
        queue.last = queue.last.then(() =>
          attach(entity, id, file, (share) => turn({ share })).then(
            () => drop(key),
            (error: Error) => turn({ wrong: error.message }),
          ),
        );
      }
    },
    [entity, id, drop, queue],
  );
  return { uploads, add, drop };
}

// named gives a pasted picture, which browsers all call image.png, a name that tells it from others.
function named(file: File): File {
  if (file.name !== "image.png") return file;
  const at = new Date(file.lastModified);
  const stamp = new Date(at.getTime() - at.getTimezoneOffset() * 60_000).toISOString().slice(0, 19).replace("T", " ");
  const name = `${i18n.t("Picture")} ${stamp.replaceAll(":", ".")}.png`;
  return new File([file], name, { type: file.type, lastModified: file.lastModified });
}

const units = ["byte", "kilobyte", "megabyte"];

// sizeText is a number of bytes as people say it.
export function sizeText(bytes: number): string {
  const unit = bytes < 1000 ? 0 : bytes < 1e6 ? 1 : 2;
  return new Intl.NumberFormat(i18n.locale, {
    style: "unit",
    unit: units[unit],
    unitDisplay: unit === 0 ? "long" : "short",
    maximumFractionDigits: unit === 2 ? 1 : 0,
  }).format(bytes / 1000 ** unit);
}
