// Chooses how the page of a PDF file shows it: with the browser's own viewer, or else with pdf-viewer.js.

// Safari on iPhone and iPad claims a viewer, but shows only the first page in a frame.
const isAppleTouchDevice = navigator.vendor.startsWith("Apple") && navigator.maxTouchPoints > 1;
const hasViewer = navigator.pdfViewerEnabled && !isAppleTouchDevice;

const frame = document.querySelector("iframe[data-pdf]");
if (frame instanceof HTMLIFrameElement) {
  frame.src = (hasViewer ? frame.dataset.pdf : frame.dataset.viewer) ?? "";
  frame.hidden = false;
}
