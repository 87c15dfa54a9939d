// Issues and verifies player tokens, which are JSON Web Tokens signed with the nodes' secret.
import { createHmac, timingSafeEqual } from "node:crypto";
import { Rejection } from "./errors.js";

const LIFETIME_SECONDS = 7 * 86_400;

const encode = (value: object): string => Buffer.from(JSON.stringify(value)).toString("base64url");
const sign = (secret: string, text: string): string => createHmac("sha256", secret).update(text).digest("base64url");

export function issueToken(secret: string, playerId: string): string {
    const claims = { sub: playerId, scope: "player", exp: Math.floor(Date.now() / 1000) + LIFETIME_SECONDS };
    const text = `${encode({ alg: "HS256", typ: "JWT" })}.${encode(claims)}`;
    return `${text}.${sign(secret, text)}`;
}

/** Returns the id of the player that the token was issued to. */
export function verifyToken(secret: string, token: string): string {
    const [header = "", payload = "", signature = ""] = token.split(".");
    const [given, expected] = [Buffer.from(signature), Buffer.from(sign(secret, `${header}.${payload}`))];
    if (given.length === expected.length && timingSafeEqual(given, expected)) {
        const { sub, scope, exp } = JSON.parse(Buffer.from(payload, "base64url").toString());
        if (scope === "player" && exp * 1000 > Date.now()) {
            return sub;
        }
    }
    throw new Rejection("signed_out");
}
