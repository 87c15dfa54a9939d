// Prints the names that a TypeScript module exports, with their public members, one fact per line.
// usage: node typescript_interface.mjs INDEX.ts, in a folder in which the package `typescript` is installed
import { createRequire } from "node:module";

const ts = createRequire(`${process.cwd()}/`)("typescript");
const index = process.argv[2];
const program = ts.createProgram([index], {
    strict: true, target: ts.ScriptTarget.ES2022, module: ts.ModuleKind.NodeNext, types: [],
});
const checker = program.getTypeChecker();

function isPublic(declaration) {
    return !program.isSourceFileDefaultLibrary(declaration.getSourceFile())
        && !(ts.getCombinedModifierFlags(declaration) & ts.ModifierFlags.NonPublicAccessibilityModifier);
}

function print(name, type) {
    console.log(name);
    for (const choice of type.isUnion() ? type.types : [type]) {
        if (choice.isStringLiteral()) console.log(`${name} may be ${choice.value}`);
        for (const member of checker.getPropertiesOfType(choice)) {
            if (!member.name.startsWith("#") && member.declarations?.some(isPublic)) {
                console.log(`${name}.${member.name.replace(/@\d+$/, "")}`);
            }
        }
    }
}

for (const exported of checker.getExportsOfModule(checker.getSymbolAtLocation(program.getSourceFile(index)))) {
    const symbol = exported.flags & ts.SymbolFlags.Alias ? checker.getAliasedSymbol(exported) : exported;
    if (symbol.flags & ts.SymbolFlags.Type) print(`type ${exported.name}`, checker.getDeclaredTypeOfSymbol(symbol));
    if (symbol.flags & ts.SymbolFlags.Value) print(`value ${exported.name}`, checker.getTypeOfSymbol(symbol));
}
