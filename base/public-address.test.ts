/** The addresses that a DNS name may open. */
import { expect, test } from "vitest";
import { type Ip, type Prefix, parseIp } from "./ip.ts";
import { isPublicAddress } from "./public-address.ts";

/** A mesh with a public range, and the host's own addresses. */
const local = ["198.51.100.0/24", "192.0.2.1/32", "2001:db8:5::1/128"] as Prefix[];
const isPublic = (text: string) => isPublicAddress(parseIp(text) as Ip, local);

test.each(["203.0.113.9", "192.0.2.2", "172.32.0.1", "100.128.0.1", "2001:db8::1", "64:ff9b::203.0.113.9"])(
  "%s is public",
  (text) => expect(isPublic(text)).toBe(true),
);

test.each([
  "10.32.0.1",
  "172.17.0.1",
  "192.168.1.1",
  "100.100.100.200",
  "169.254.169.254",
  "168.63.129.16",
  "192.0.0.192",
  "0.0.0.0",
  "127.0.0.11",
  "224.0.0.251",
  "255.255.255.255",
  "198.51.100.7",
  "192.0.2.1",
  "2001:db8:5::1",
  "::",
  "::1",
  "fe80::1",
  "fd00:ec2::254",
  "ff02::1",
  "::ffff:203.0.113.9",
  "64:ff9b::10.0.0.1",
  "2002:a00:1::1",
  "2001::1",
])("%s is not", (text) => expect(isPublic(text)).toBe(false));
