/** Limits the number of fields in a protobuf message from another host (docs/design/protocol-gossip.md#budgets). */
import protobuf from "protobufjs/minimal.js";

/** The most fields in a message without long lists. It leaves room for the fields of later releases. */
export const plainFieldsMax = 32;

/**
 * Returns a reader that throws after `fieldsMax` fields, including nested, repeated and unknown ones. Use it for each
 * message that is charged by its payload. A field of two bytes takes as long to decode as a large payload, and protobuf
 * lets a sender repeat any field, so a padded message would take thousands of times the work that it pays for.
 */
export function limitedReader(bytes: Uint8Array, fieldsMax = plainFieldsMax): protobuf.Reader {
  const reader = protobuf.Reader.create(bytes);
  let fields = 0;
  reader.tag = () => {
    if (++fields > fieldsMax) throw new RangeError(`the message has more than ${fieldsMax} fields`);
    return protobuf.Reader.prototype.tag.call(reader);
  };
  return reader;
}
