import { api, Problem } from "./client";
import { queryClient } from "./hooks";
import { sidebarKey } from "./sidebar";

export const fileContentUrl = (file: string) => `/api/v1/file/${file}/content`;

const chunkSize = 1 << 20; // bytes per request; progress updates after each request

// attachFile uploads a file to a record and reports the fraction stored on the node's disk. If the node is
// unreachable, it retries and resumes where it stopped.
export async function attachFile(
  entity: string,
  id: string,
  file: File,
  onProgress: (fraction: number) => void,
): Promise<void> {
  const metadata = { name: file.name, size: file.size, modified_at: new Date(file.lastModified).toISOString() };
  let upload = await retryWhileUnreachable(() =>
    api.post("/{entity}/{id}/files", { path: { entity, id }, body: metadata }),
  );
  while (!upload.done) {
    const { offset } = upload;
    const uploadChunk = () =>
      api.put("/file/{id}/content", {
        path: { id: upload.id },
        query: { offset },
        body: file.slice(offset, offset + chunkSize),
      });
    upload = await retryWhileUnreachable(uploadChunk);
    onProgress(upload.offset / file.size);
  }
  await queryClient.invalidateQueries({ queryKey: sidebarKey(entity, id) });
}

export async function retryWhileUnreachable<T>(call: () => Promise<T>): Promise<T> {
  for (let delay = 500; ; delay = Math.min(delay * 2, 10_000)) {
    try {
      return await call();
    } catch (error) {
      if (!(error instanceof Problem) || error.code !== "unreachable") throw error;
      await new Promise((resolve) => window.setTimeout(resolve, delay));
    }
  }
}
