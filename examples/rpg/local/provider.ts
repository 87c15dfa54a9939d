// A stand-in for an OpenID Connect provider: it signs a token for any login name, without a password. The nodes verify
// these tokens with the public key set, as they verify those of a real provider. Never ship this file or its key.
import { generateKeyPairSync, sign } from "node:crypto";
import { existsSync, readFileSync, writeFileSync } from "node:fs";
import { FOLDER } from "./files.js";

const PRIVATE_KEY = new URL("provider.key", FOLDER);
const KEY_SET = new URL("provider.jwks", FOLDER);
const HEADER = { alg: "EdDSA", kid: "local" };
const LIFETIME_SECONDS = 7 * 86_400;

const encode = (value: object): string => Buffer.from(JSON.stringify(value)).toString("base64url");

export const subjectOf = (login: string): string => `local|${login.toLowerCase()}`;

/** Creates the provider's keys, unless they exist. */
export function createKeys(): void {
    if (!existsSync(KEY_SET)) {
        const { privateKey, publicKey } = generateKeyPairSync("ed25519");
        writeFileSync(PRIVATE_KEY, privateKey.export({ type: "pkcs8", format: "pem" }), { mode: 0o600 });
        writeFileSync(KEY_SET, JSON.stringify({ keys: [{ ...publicKey.export({ format: "jwk" }), ...HEADER }] }));
    }
}

export function issueToken(login: string): string {
    const exp = Math.floor(Date.now() / 1000) + LIFETIME_SECONDS;
    const claims = { iss: "https://login.example/", aud: "rpg", sub: subjectOf(login), exp };
    const text = `${encode(HEADER)}.${encode(claims)}`;
    return `${text}.${sign(null, Buffer.from(text), readFileSync(PRIVATE_KEY)).toString("base64url")}`;
}
