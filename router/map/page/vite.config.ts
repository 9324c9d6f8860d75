import { defineConfig } from "vite";

export default defineConfig({
  root: import.meta.dirname,
  // Use relative URLs, so that the page works wherever it is served from.
  base: "./",
  build: {
    outDir: "../../../build/map",
    emptyOutDir: true,
    // Everything is a file of its own: the content security policy allows nothing inline.
    assetsInlineLimit: 0,
    modulePreload: { polyfill: false },
    target: "es2024",
    chunkSizeWarningLimit: 1_000,
  },
});
