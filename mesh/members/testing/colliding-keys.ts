/** Two keys with the same short id under the stand-in cryptography, found by trying the seeds from 1 on. */
import { seededRandom } from "../../../base/random.ts";
import { deriveIdentity } from "../../../crypto/identity.ts";
import { standInCrypto } from "../../../crypto/testing/stand-in.ts";

const identityFrom = (seed: number) => deriveIdentity(standInCrypto, seededRandom(seed).bytes(32));

export const collidingIdentities = [identityFrom(106_395), identityFrom(142_859)] as const;
