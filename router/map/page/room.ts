/** The size of an element, for drawings that fill it. */
import { useSignal } from "@preact/signals";
import { useEffect, useRef } from "preact/hooks";
import type { Size } from "./layout.ts";

/**
 * Tracks an element's size. Pass `frame` as the element's `ref`. `room` is its size, or undefined until it is visible.
 */
export function useRoom() {
  const frame = useRef<HTMLDivElement>(null);
  const room = useSignal<Size | undefined>(undefined);
  useEffect(() => {
    const element = frame.current;
    if (element === null) return;
    const observer = new ResizeObserver(() => {
      // Measure including the scroll bars. Otherwise a scroll bar would change the drawing that caused it to appear.
      const { width, height } = element.getBoundingClientRect();
      if (width >= 1 && height >= 1) room.value = { width: Math.floor(width), height: Math.floor(height) };
    });
    observer.observe(element);
    return () => observer.disconnect();
  }, []);
  return { frame, room };
}
