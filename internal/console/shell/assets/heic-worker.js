// Answers each picture file that heic.js sends with a JPEG as a data URL, or with null. It uses the browser's own
// decoder if that takes the file, and loads libheif otherwise.

/** The longer side of a result, in pixels. */
const maxSide = 2048;
const maxPixels = 64_000_000;

/**
 * What is used of libheif-js.
 * @typedef {{
 *   is_primary(): boolean, get_width(): number, get_height(): number, free(): void,
 *   display(into: ImageData, done: (result: ImageData | null) => void): void,
 * }} HeifImage
 * @typedef {{ decode(file: Uint8Array): HeifImage[] }} HeifDecoder
 * @typedef {{
 *   importScripts(url: string): void,
 *   libheif(options: { wasmBinary: ArrayBuffer }): { HeifDecoder: new () => HeifDecoder },
 * }} WorkerScope
 */

/** @type {Promise<HeifDecoder> | undefined} One for all files: it frees a file when it reads the next. */
let decoder;

/** @returns {Promise<HeifDecoder>} */
async function loadDecoder() {
  const scope = /** @type {WorkerScope} */ (/** @type {unknown} */ (self));
  const download = fetch("./libheif.wasm.gz");
  scope.importScripts("./libheif.min.js");
  const unpacked = (await download).body?.pipeThrough(new DecompressionStream("gzip"));
  const { HeifDecoder } = scope.libheif({ wasmBinary: await new Response(unpacked).arrayBuffer() });
  return new HeifDecoder();
}

/**
 * @param {Blob} file
 * @returns {Promise<ImageBitmap>}
 */
async function decodeWithLibheif(file) {
  decoder ??= loadDecoder();
  const images = (await decoder).decode(new Uint8Array(await file.arrayBuffer()));
  const image = images.find((one) => one.is_primary());
  if (!image || image.get_width() * image.get_height() > maxPixels) throw new Error("no picture within the limit");
  /** @type {ImageData | null} */
  const pixels = await new Promise((resolve) => {
    image.display(new ImageData(image.get_width(), image.get_height()), resolve);
  });
  for (const one of images) one.free();
  if (!pixels) throw new Error("damaged picture");
  return createImageBitmap(pixels);
}

/**
 * Scales a picture down, and puts it on white.
 * @param {ImageBitmap} picture
 * @returns {Promise<string | ArrayBuffer | null>} A data URL.
 */
async function encode(picture) {
  const scale = Math.min(1, maxSide / Math.max(picture.width, picture.height));
  const canvas = new OffscreenCanvas(Math.ceil(picture.width * scale), Math.ceil(picture.height * scale));
  const context = canvas.getContext("2d");
  if (!context) throw new Error("no canvas");
  context.fillStyle = "white";
  context.fillRect(0, 0, canvas.width, canvas.height);
  context.imageSmoothingQuality = "high";
  context.drawImage(picture, 0, 0, canvas.width, canvas.height);
  picture.close();
  const reader = new FileReader();
  reader.readAsDataURL(await canvas.convertToBlob({ type: "image/jpeg", quality: 0.9 }));
  await new Promise((resolve) => reader.addEventListener("loadend", resolve));
  return reader.result;
}

addEventListener("message", ({ data: file }) => {
  createImageBitmap(file).catch(() => decodeWithLibheif(file)).then(encode).then(
    (url) => postMessage(url), () => postMessage(null));
});
// libheif decodes in a timer, where its failure reaches no caller.
addEventListener("unhandledrejection", () => postMessage(null));
