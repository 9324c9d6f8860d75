/** The page's entry. */
import { render } from "preact";
import { App } from "./app.tsx";
import { begin } from "./live.ts";
import { beginPlace } from "./place.ts";
import { beginTheme } from "./theme.ts";

beginTheme();
// First the link, which stands where places do.
const following = begin();
beginPlace();
render(<App />, document.body);
await following;
