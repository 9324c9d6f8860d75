/** One contract for the real primitives and the stand-in, published vectors for the real ones, and records. */
import nacl from "tweetnacl";
import { describe, expect, it } from "vitest";
import { fromHex, toHex, utf8Encode } from "../base/bytes.ts";
import { realCrypto, stretchPassword } from "./primitives.ts";
import { standInCrypto } from "./testing/stand-in.ts";

const hex = (text: string) => fromHex(text)!;
const bytes = (fill: number, length = 32) => new Uint8Array(length).fill(fill);
const isPlain = (array: Uint8Array) => array.constructor === Uint8Array;

describe.each([
  ["real", realCrypto],
  ["stand-in", standInCrypto],
])("%s primitives", (_, crypto) => {
  it("hash the concatenation or the parts to the right lengths, and every input counts", () => {
    expect(crypto.sha256(bytes(1))).toHaveLength(32);
    expect(crypto.sha512(bytes(1), bytes(2))).toHaveLength(64);
    expect(crypto.sha256(bytes(1, 5))).not.toEqual(crypto.sha256(bytes(1, 6)));
    expect(crypto.hkdf(bytes(1), bytes(2), bytes(3), 160)).toHaveLength(160);
    expect(crypto.hkdf(bytes(1), bytes(2), bytes(3), 32)).not.toEqual(crypto.hkdf(bytes(1), bytes(2), bytes(4), 32));
    expect(isPlain(crypto.sha256(bytes(1)))).toBe(true);
  });

  it("sign and verify, and nothing else verifies", () => {
    const publicKey = crypto.signingPublicKey(bytes(1));
    const signature = crypto.sign(bytes(1), utf8Encode("word"));
    expect([publicKey.length, signature.length]).toEqual([32, 64]);
    expect(crypto.verify(publicKey, utf8Encode("word"), signature)).toBe(true);
    expect(crypto.verify(publicKey, utf8Encode("ward"), signature)).toBe(false);
    expect(crypto.verify(crypto.signingPublicKey(bytes(2)), utf8Encode("word"), signature)).toBe(false);
    expect(crypto.verify(publicKey, utf8Encode("word"), signature.slice(1))).toBe(false);
    expect(crypto.verify(bytes(0, 31), utf8Encode("word"), signature)).toBe(false);
    expect(crypto.verify(bytes(255), utf8Encode("word"), signature)).toBe(false);
  });

  it("agree by X25519 in both directions, and refuse a low-order point", () => {
    const ab = crypto.x25519(bytes(1), crypto.x25519PublicKey(bytes(2)));
    expect(ab).toEqual(crypto.x25519(bytes(2), crypto.x25519PublicKey(bytes(1))));
    expect(ab).not.toEqual(crypto.x25519(bytes(3), crypto.x25519PublicKey(bytes(2))));
    expect(crypto.x25519(bytes(1), bytes(0))).toBeUndefined();
    expect(crypto.x25519(bytes(1), bytes(0, 5))).toBeUndefined();
  });

  it("encapsulate a secret for the owner of a key, and refuse what has another length", () => {
    const pair = crypto.kemKeyPair(bytes(1, 64));
    expect(crypto.kemKeyPair(bytes(1, 64)).publicKey).toEqual(pair.publicKey);
    const { secret, ciphertext } = crypto.encapsulate(pair.publicKey)!;
    expect([pair.publicKey.length, secret.length, ciphertext.length]).toEqual([1_184, 32, 1_088]);
    expect(pair.decapsulate(ciphertext)).toEqual(secret);
    expect(crypto.kemKeyPair(bytes(2, 64)).decapsulate(ciphertext)).not.toEqual(secret);
    ciphertext[9]! ^= 1;
    expect(pair.decapsulate(ciphertext)).not.toEqual(secret);
    expect(pair.decapsulate(ciphertext.slice(1))).toBeUndefined();
    expect(crypto.encapsulate(pair.publicKey.slice(1))).toBeUndefined();
  });
});

describe("real primitives", () => {
  it("seal and open boxes as NaCl does, even for a low-order point or a key with its top bit set", () => {
    const [text, nonce, secret] = [utf8Encode("word"), bytes(3, 24), bytes(1)];
    for (const key of [realCrypto.x25519PublicKey(bytes(2)), bytes(0), bytes(0x99), bytes(255)]) {
      const sealed = nacl.box(text, nonce, key, secret);
      expect(realCrypto.box(text, nonce, key, secret)).toEqual(sealed);
      expect(realCrypto.openBox(sealed, nonce, key, secret)).toEqual(text);
      expect(realCrypto.openBox(sealed, bytes(4, 24), key, secret)).toBeUndefined();
    }
    expect(() => realCrypto.box(text, nonce, bytes(2, 31), secret)).toThrow();
  });

  it("give the values of RFC 8032 (7.1, test 2) and RFC 7748 (6.1)", () => {
    const seed = hex("4ccd089b28ff96da9db6c346ec114e0f5b8a319f35aba624da8cf6ed4fb8a6fb");
    const publicKey = "3d4017c3e843895a92b70aa74d1b7ebc9c982ccf2ec4968cc0cd55f12af4660c";
    expect(toHex(realCrypto.signingPublicKey(seed))).toBe(publicKey);
    expect(toHex(realCrypto.sign(seed, Uint8Array.of(0x72)))).toBe(
      "92a009a9f0d4cab8720e820b5f642540a2b27b5416503f8fb3762223ebdb69da085ac1e43e15996e458f3613d0f11d8c387b2eaeb4302aeeb00d291612bb0c00",
    );
    const alice = hex("77076d0a7318a57d3c16c17251b26645df4c2f87ebc0992ab177fba51db92c2a");
    const bob = hex("5dab087e624a8a4b79e17f8b83800ee66f3bb1292618b6fd1c2f8b27ff88e0eb");
    expect(toHex(realCrypto.x25519PublicKey(alice))).toBe(
      "8520f0098930a754748b7ddcb43ef75a0dbf3a0d26381af4eba4a98eaa9b4e6a",
    );
    expect(toHex(realCrypto.x25519(alice, realCrypto.x25519PublicKey(bob))!)).toBe(
      "4a5d9d5ba4ce2de1728e3bf480350f25e07e21c947d19e3376f09b3c1e161742",
    );
  });

  it("give the values of FIPS 203 for an official seed (Wycheproof, mlkem_768_test, 2)", () => {
    const pair = realCrypto.kemKeyPair(
      hex(
        "7c9935a0b07694aa0c6d10e4db6b1add2fd81a25ccb148032dcd739936737f2d8626ed79d451140800e03b59b956f8210e556067407d13dc90fa9e8b872bfb8f",
      ),
    );
    expect(toHex(realCrypto.sha256(pair.publicKey))).toBe(
      "86adbca81f4fee893e2fb58fb98aa2fe188f501fed268d7f4056f8c05c4e53c4",
    );
    expect(toHex(pair.decapsulate(hex(kemCiphertext))!)).toBe(
      "e7184a0975ee3470878d2d159ec83129c8aec253d4ee17b4810311d198cd0368",
    );
    expect(realCrypto.encapsulate(bytes(255, 1_184))).toBeUndefined();
  });

  it("stretch a password to the same 32 bytes whatever its normal form", () => {
    expect(stretchPassword("caf\u00e9")).toHaveLength(32);
    expect(stretchPassword("caf\u00e9")).toEqual(stretchPassword("cafe\u0301"));
    expect(stretchPassword("cafe")).not.toEqual(stretchPassword("caf\u00e9"));
  });
});

const kemCiphertext =
  "c8391085b8d3ea9794212541b2914f08964d33521d3f67ad66096ebfb1f706424b49558f755b5625bae236f2e0079601c766f7d960808f7e2bb0c7a5e066ed346de628f8c57eebabbb0c22d911548463693ef3ce52a53f7ff415f00e657ae1c5a48fa5ec6e4be5cf462daffc84d2f6d5ff55dc9bbe8bb0d725ec64fd4cd4bd8dba0a844e8b5ce4b6a28934d7f7a050991fe185b506b451dabfad52d52cb2114ca7d9a5cf986c8fdc1bc10ec0c1869e50c03c55a76192a1049aca636ba9020bdaa8d0f58c763b0b89845ca06d4c4ddc21433e16b9c62e44871fdbc05ba218af871fdd7dcfa464e60faa5265264ce1391bd9a8c5faa7626d5f159b9805b975710a3503a0b858a11c6a647cc0e19ac88b1be9056c95b4d2087d0951d1d2f4992491117e6347794ba54571ec49bba71af3413d38a30bf5872248d1f6d07c86baf782e73d2637f043d341a00921857d8b21ddf3e1d6310036ed27af49e5de1b900fe4de79808ff29f9570859612b15adc01fbb265b305b1e3a12ae419da5b74261fa284c101da3d8dca8b2e4521aca571ef44a058e844ff32b16d5aaea05f7f3af8e2ab16222e347662eddfb891d0ecc2a55c5638f9dde92d9a3d544a5f901ac501acd1ea6a010201fcb10ad702c425a94bdf5890d500a2a147eee1d1fcba8c3abe7c2dfe70f346f033d816a0b2791b4f0b2d956d9ee5971715399a5688302495e2e07c1c8c01527184bcd0c208bc159f2e13318c0bb3dd24a6a7fc849f83385ed4dba07fe1d7bd5640cc9ed5ccfdd68763cb0d0edf61b292177fc1d2d3c11dd0495056bcb12558aebcfddef9feb4aebc57afd9023c65cfe65a24e33f1b00111e92e63e011eaf0b212cf95743cd07f5189ece1f205b7f6fcb2e6b1961b5404cebe47c8cd13b8599d5b49e6d87eeda36e9b8fc4c00635896aa2b75896e336d1b612ee13db811e1f07e61748d920f4865f3f11741399dc6162c91ca168a02329dff821d58198712dd558abb099b3a0baf9da1b730b2aa73bcf58d74f357b06f7211c804b6c8af16ff3509fad1d35b14bfdced7db8a6a25c48e5956480724daa057cd660b67ee3e472574182679d485838a6476eac02141075c812af7967ba7c9185cc2abd2a4545b80f3d3104d58d654a57792dcfabbe9c0715e8de2ef81ef404c8168fd7a43efab3d448e686a088efd26a26159948926723d7eccc39e3c1b719cf8becb7be7e964f22cd8cb1b7e25e800ea97d60a64cc0bbd9cb407a3ab9f88f5e29169eeafd4e0322fde6590ae093ce8feeae98b622caa7556ff426c9e7a404ce69355830a7a67767a76c7d9a97b84bfcf50a02f75c235d2f9c671138049ffc7c8055926c03eb3fb87f9695185a42eca9a41655873d30a6b3bf428b246223484a8ff61ee3eeafff10e99c2c13a76284d063e56ab711a35a85b5383df81da23490f66e8ea3fcba067f5530c6541c2b8f74717c35023e7b9b3956c3ee2ff84ba03ccf4b4b5321b9240895481bc6d63c1693c1847852f8e97f50a133532ac3ee1e52d464";
