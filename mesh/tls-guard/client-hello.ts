/**
 * Reads a TLS ClientHello (RFC 8446, section 4.1.2), so that a listener can check the dialer's proof before OpenSSL
 * gets a byte.
 */

const clientHelloType = 1;
const alpnExtension = 16;
const versionAndRandomBytes = 2 + 32;

/**
 * Returns the protocol names of the ALPN extension (RFC 7301), or an empty list if the ClientHello lacks that
 * extension. `message` is the content of a TLS record. Returns undefined unless it is exactly one ClientHello whose
 * lengths agree.
 */
export function alpnNamesOf(message: Uint8Array): readonly Uint8Array[] | undefined {
  if (message[0] !== clientHelloType) return undefined;
  const body = wholeVector(message.subarray(1), 3);
  const sessionId = body && splitVector(body.subarray(versionAndRandomBytes), 1);
  const cipherSuites = sessionId && splitVector(sessionId.rest, 2);
  const compressionMethods = cipherSuites && splitVector(cipherSuites.rest, 1);
  let extensions = compressionMethods && wholeVector(compressionMethods.rest, 2);
  if (!extensions) return undefined;
  let alpn: Uint8Array | undefined;
  while (extensions.length > 0) {
    const extension = splitVector(extensions.subarray(2), 2);
    if (!extension) return undefined;
    if (numberIn(extensions.subarray(0, 2)) === alpnExtension) {
      if (alpn) return undefined;
      alpn = extension.content;
    }
    extensions = extension.rest;
  }
  return alpn ? namesIn(alpn) : [];
}

function namesIn(extension: Uint8Array): readonly Uint8Array[] | undefined {
  let list = wholeVector(extension, 2);
  if (!list) return undefined;
  const names: Uint8Array[] = [];
  while (list.length > 0) {
    const name = splitVector(list, 1);
    if (!name) return undefined;
    names.push(name.content);
    list = name.rest;
  }
  return names;
}

/**
 * Splits off a vector of TLS: a length of `lengthBytes` bytes, then the content. Returns undefined if `bytes` end too
 * early.
 */
export function splitVector(
  bytes: Uint8Array,
  lengthBytes: number,
): { readonly content: Uint8Array; readonly rest: Uint8Array } | undefined {
  const end = lengthBytes + numberIn(bytes.subarray(0, lengthBytes));
  return end > bytes.length ? undefined : { content: bytes.subarray(lengthBytes, end), rest: bytes.subarray(end) };
}

/** Returns the content of a TLS vector, or undefined unless the vector fills `bytes` exactly. */
function wholeVector(bytes: Uint8Array, lengthBytes: number): Uint8Array | undefined {
  const vector = splitVector(bytes, lengthBytes);
  return vector?.rest.length === 0 ? vector.content : undefined;
}

/** Reads the bytes as an unsigned big-endian integer. */
function numberIn(bytes: Uint8Array): number {
  return bytes.reduce((number, byte) => 256 * number + byte, 0);
}
