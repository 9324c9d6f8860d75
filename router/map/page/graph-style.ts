/** The graph's style. It uses the page's colours, and reads them again when they change. */
import type { StylesheetJson } from "cytoscape";
import { colour } from "./theme.ts";

export function graphStyle(): StylesheetJson {
  const [text, quiet, panel, accent] = [colour("text"), colour("quiet"), colour("panel"), colour("accent")];
  const font = getComputedStyle(document.body).fontFamily;
  return [
    {
      selector: "node",
      style: {
        label: "data(label)",
        color: text,
        "font-family": font,
        "overlay-opacity": 0,
        "min-zoomed-font-size": 5,
      },
    },
    {
      selector: "node.box",
      style: {
        shape: "round-rectangle",
        "corner-radius": "5",
        "background-color": panel,
        "border-width": 1,
        "border-color": quiet,
        padding: "7px",
        "font-size": 14,
        "font-weight": 600,
        "text-valign": "top",
        "text-margin-y": -3,
        "text-background-color": colour("page"),
        "text-background-opacity": 0.85,
        "text-background-padding": "2px",
      },
    },
    {
      selector: "node.row",
      style: {
        shape: "rectangle",
        width: "data(size)",
        height: 15,
        "background-opacity": 0,
        "font-family": "ui-monospace, monospace",
        "font-size": 11,
        "text-valign": "center",
      },
    },
    { selector: "node.quiet", style: { color: quiet, "font-family": font } },
    {
      selector: "node.dot",
      style: {
        width: "data(size)",
        height: "data(size)",
        "background-color": quiet,
        "font-size": 10,
        "text-valign": "bottom",
        "text-margin-y": 2,
        "min-zoomed-font-size": 8,
      },
    },
    { selector: "node.self", style: { "border-color": accent, "border-width": 2 } },
    { selector: "node.stale", style: { "border-color": colour("lossy"), "border-width": 2, "border-style": "dashed" } },
    { selector: "node.away", style: { "border-color": colour("cut"), "border-width": 2, "border-style": "dashed" } },
    { selector: "node.dot.away", style: { "background-opacity": 0 } },
    {
      selector: "edge",
      style: { width: "data(width)", "curve-style": "straight", "line-color": colour("line"), "overlay-padding": 5 },
    },
    ...(["fast", "sleeve", "relay", "lossy", "cut"] as const).map((tone) => ({
      selector: `edge.${tone}`,
      style: { "line-color": colour(tone) },
    })),
    { selector: "edge.cut", style: { "line-style": "dotted", width: 2 } },
    { selector: "edge.lossy", style: { "line-style": "dashed" } },
    {
      selector: "edge.leg",
      style: { "curve-style": "unbundled-bezier", "control-point-distances": 26, "control-point-weights": 0.5 },
    },
    { selector: ".faded", style: { opacity: 0.15 } },
  ];
}
