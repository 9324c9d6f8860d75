/** The forms in which users write a proxy, including passwords that are not escaped. */
import { expect, test } from "vitest";
import { proxiesIn } from "./proxy-settings.ts";

test.each([
  ["https_proxy=http://Proxy.example.com:3128", "proxy.example.com", 3128],
  ["HTTP_PROXY=proxy:8080/", "proxy", 8080],
  ["all_proxy=socks5h://[2001:db8::1]:1080", "2001:db8::1", 1080],
  ["https_proxy=http://192.0.2.1", "192.0.2.1", undefined],
  ["https_proxy=http://user:secret@proxy:3128", "proxy", 3128],
  ["https_proxy=http://user:123/s@c#ret@proxy:3128", "proxy", 3128],
])("%s names the host %s and the port %s", (entry, host, port) => {
  expect(proxiesIn([entry])).toEqual([{ variable: entry.split("=")[0], host, port }]);
});

test.each(["https_proxy=", "no_proxy=example.com", "my_https_proxy=proxy", "https_proxy=\u001b[2J", "PATH=/bin"])(
  "%j names no proxy",
  (entry) => expect(proxiesIn([entry])).toEqual([]),
);
