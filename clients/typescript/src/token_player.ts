import { playerId } from "./player_id.js";

const BASE64URL = "ABCDEFGHIJKLMNOPQRSTUVWXYZabcdefghijklmnopqrstuvwxyz0123456789-_";

/** Returns the player id of an access token, or undefined for a server's or a malformed token. The token is not
 * verified, because the id only selects a shard (rule 13.6 of the specification). */
export function playerOfToken(token: string | undefined): string | undefined {
    try {
        const { sub, scope } = JSON.parse(decode(token?.split(".")[1] ?? "")) as Record<string, unknown>;
        const isServer = typeof scope === "string" && /(^| )(admin|events:write)( |$)/.test(scope);
        return typeof sub === "string" && sub !== "" && !isServer ? playerId(sub) : undefined;
    } catch {
        return undefined;
    }
}

/** React Native may lack `atob` and `TextDecoder`. */
function decode(base64url: string): string {
    const bits = [...base64url].map((digit) => BASE64URL.indexOf(digit).toString(2).padStart(6, "0")).join("");
    const bytes = bits.match(/.{8}/g) ?? [];
    return decodeURIComponent(bytes.map((byte) => `%${parseInt(byte, 2).toString(16).padStart(2, "0")}`).join(""));
}
