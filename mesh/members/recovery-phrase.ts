/**
 * The recovery phrase: the recovery key's seed as 12 words on paper (BIP-39, 128 bits and a checksum). Its holder can
 * appoint and dismiss admins.
 */
import { entropyToMnemonic, mnemonicToEntropy } from "@scure/bip39";
import { wordlist } from "@scure/bip39/wordlists/english.js";
import { utf8Encode } from "../../base/bytes.ts";
import type { Random } from "../../base/random.ts";
import type { Crypto } from "../../crypto/crypto.ts";
import { deriveIdentity, type Identity } from "../../crypto/identity.ts";

export function newRecoveryPhrase(
  crypto: Crypto,
  random: Random,
): { readonly phrase: string; readonly recoveryKey: Identity } {
  const phrase = entropyToMnemonic(random.bytes(16), wordlist);
  return { phrase, recoveryKey: recoveryKeyOf(crypto, phrase) as Identity };
}

/**
 * Matches the random text in a Kubernetes Secret, which a cluster that founds a mesh uses in place of a phrase. The
 * text must be long, because the public recovery key is not secret, so an attacker can test guesses offline.
 */
const randomText = /^\S{32,}$/;

/**
 * Derives the recovery key from 12 words or from a cluster's Secret.
 * Returns undefined if a word is not in the BIP-39 list, or if the checksum fails, as it does for swapped words.
 */
export function recoveryKeyOf(crypto: Crypto, phrase: string): Identity | undefined {
  if (randomText.test(phrase.trim()))
    return deriveIdentity(crypto, crypto.sha256(utf8Encode(`weave cluster recovery key\0${phrase.trim()}`)));
  const words = phrase.trim().toLowerCase().split(/\s+/).join(" ");
  try {
    return deriveIdentity(
      crypto,
      crypto.sha256(utf8Encode("weave recovery key\0"), mnemonicToEntropy(words, wordlist)),
    );
  } catch {
    return undefined;
  }
}
