import { i18n } from "@lingui/core";

export const logoTypes = ["image/png", "image/jpeg"];

const maxFileBytes = 5 << 20;
const maxUrlLength = 32 << 10; // the limit of a text field
const maxSide = 600; // pixels

// readLogo returns an image as a PNG data URL, scaled down until it fits in the letterhead. It keeps only the pixels.
// It throws if the file is not a PNG or JPEG image of at most 5 MB.
export async function readLogo(file: File): Promise<string> {
  const acceptable = logoTypes.includes(file.type) && file.size <= maxFileBytes;
  const image = acceptable && (await createImageBitmap(file).catch(() => undefined));
  if (!image) throw new Error(i18n.t("This file cannot be used as a logo. Choose a PNG or JPEG image of up to 5 MB."));
  const canvas = document.createElement("canvas");
  const context = canvas.getContext("2d") as CanvasRenderingContext2D;
  for (let scale = Math.min(1, maxSide / Math.max(image.width, image.height)); ; scale *= 0.85) {
    canvas.width = Math.ceil(image.width * scale);
    canvas.height = Math.ceil(image.height * scale);
    context.imageSmoothingQuality = "high";
    context.drawImage(image, 0, 0, canvas.width, canvas.height);
    const url = canvas.toDataURL("image/png");
    if (url.length <= maxUrlLength) return url;
  }
}
