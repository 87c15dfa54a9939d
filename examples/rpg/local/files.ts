// The files of the cluster that start.sh runs on this machine.
import { readFileSync } from "node:fs";
import { pathToFileURL } from "node:url";

export const FOLDER = pathToFileURL(`${process.env["GLOBALSTATE_REPO"] ?? "."}/var/rpg/`);
export const REGIONS = new URL("regions.json", FOLDER);

/** Returns the URL of each region, by name. */
export function readRegions(): Map<string, string> {
    return new Map(JSON.parse(readFileSync(REGIONS, "utf8")));
}
