// The HTML of an email refers to its images with cid: URLs, which give the ID or the name of a file.

const fileUrl = /\/api\/v1\/file\/([\da-f-]{36})\/content$/;

// imageSource returns the URL from which the browser may load an image of an email, which is never at another host. It
// accepts its own results, as in text that was copied from another email.
export function imageSource(src = ""): string | undefined {
  if (/^data:image\/(png|gif|jpeg|webp);/.test(src)) return src;
  const id = (/^cid:([\da-f-]{36})@tradepost$/.exec(src) ?? fileUrl.exec(src))?.[1];
  return id && `/api/v1/file/${id}/content`;
}

// extractImages turns the images in the editor's HTML into cid: URLs, and returns the files that must be attached.
export function extractImages(edited: string) {
  const images: File[] = [];
  const html = edited.replace(/(<img [^>]*?\bsrc=")([^"]*)/g, (_, start: string, src: string) => {
    const [prefix, format] = /^data:image\/(\w+);base64,/.exec(src) ?? [];
    if (!prefix) return start + (src.startsWith("/") ? src.replace(fileUrl, "cid:$1@tradepost") : src);
    const name = `image-${Date.now().toString(36)}-${images.length + 1}.${format}`;
    images.push(new File([Uint8Array.from(atob(src.slice(prefix.length)), (c) => c.charCodeAt(0))], name));
    return `${start}cid:${name}`;
  });
  return { html, images };
}

export const imageTypes = ["image/png", "image/jpeg", "image/gif", "image/webp"];

// canBeInline is false for a large image, which would make the editor slow.
export const canBeInline = (file: File) => imageTypes.includes(file.type) && file.size <= 5 << 20;
