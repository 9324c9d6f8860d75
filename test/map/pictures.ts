/** `node test/map/pictures.ts`: makes `docs/guides/map-light.png` and `docs/guides/map-dark.png` again. Install Debian's `fonts-inter` first. */
import { fileURLToPath } from "node:url";
import { openBrowser, visit } from "./browser.ts";
import { exampleMesh } from "./example-mesh.ts";
import { serveMesh } from "./served-mesh.ts";

const server = serveMesh(exampleMesh);
const browser = await openBrowser();
for (const theme of ["light", "dark"]) {
  const { page } = await visit(browser, await server.link(), {
    width: 920,
    height: 470,
    dark: theme === "dark",
    density: 2,
  });
  await page.getByText("via vps").waitFor();
  await page.screenshot({ path: fileURLToPath(new URL(`../../docs/guides/map-${theme}.png`, import.meta.url)) });
}
await browser.close();
server.end();
