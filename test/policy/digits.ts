/**
 * Addresses of both families as their binary digits, 32 or 128 characters of text: two spellings of one address have the
 * same digits, and the addresses of a block are those that begin like it. Slow, and so plain that tests can trust it.
 */

export function digitsOf(address: string): string {
  if (!address.includes(":"))
    return address
      .split(".")
      .map((byte) => binary(Number(byte), 8))
      .join("");
  const [head = "", tail = ""] = address.split("::").map((half) => half.split(":").map(digitsOfGroup).join(""));
  return head + tail.padStart(128 - head.length, "0");
}

/** Sixteen bits in hexadecimal, or the last 32 as IPv4 writes them. */
function digitsOfGroup(group: string): string {
  if (group === "") return "";
  return group.includes(".") ? digitsOf(group) : binary(Number.parseInt(group, 16), 16);
}

function binary(value: number, digits: number): string {
  return value.toString(2).padStart(digits, "0");
}

export function isSameAddress(one: string, other: string): boolean {
  return digitsOf(one) === digitsOf(other);
}

/** Whether `10.0.0.0/8` or `fd00::/8` contains the address. Host bits in the block's text are ignored. */
export function blockHas(cidr: string, address: string): boolean {
  const [start = "", length] = cidr.split("/");
  const [block, digits] = [digitsOf(start), digitsOf(address)];
  return block.length === digits.length && digits.startsWith(block.slice(0, Number(length)));
}
