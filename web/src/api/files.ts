import { annexOf } from "./annex";
import { ask, Problem } from "./client";
import { queries } from "./hooks";

export const contentOf = (file: string) => `/api/v1/file/${file}/content`;

const slice = 480 << 10; // bytes that are sent at once: whole parts, after each of which the progress shows

// attach gives a record a file, and tells how much of it is on the node's disk. A node that is away is
// waited for, and goes on where it was.
export async function attach(entity: string, id: string, file: File, tell: (share: number) => void): Promise<void> {
  const head = { name: file.name, size: file.size, modified_at: new Date(file.lastModified).toISOString() };
  let stored = await patiently(() => ask("POST", `${entity}/${id}/files`, { body: head }));
  while (!stored.done) {
    const { at } = stored;
    const put = () => ask("PUT", `file/${stored.id}/content`, { params: { at }, body: file.slice(at, at + slice) });
    stored = await patiently(put);
    tell(stored.at / file.size);
  }
  await queries.invalidateQueries({ queryKey: annexOf(id) });
}

async function patiently<T>(call: () => Promise<T>): Promise<T> {
  for (let pause = 500; ; pause = Math.min(pause * 2, 10_000)) {
    try {
      return await call();
    } catch (error) {
      if (!(error instanceof Problem) || error.code !== "unreachable") throw error;
      await new Promise((resolve) => window.setTimeout(resolve, pause));
    }
  }
}
