/** The page's entry. */
import { render } from "preact";
import { App } from "./app.tsx";
import { begin } from "./live.ts";
import { beginPlace } from "./place.ts";

// Handle the login link first, because it uses the same part of the URL as the page's navigation.
const following = begin();
beginPlace();
render(<App />, document.body);
await following;
