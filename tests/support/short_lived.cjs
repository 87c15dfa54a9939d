// npm.py preloads this file. The tools exit before the work of the optimizing compiler pays off.
require("node:v8").setFlagsFromString("--no-opt");
