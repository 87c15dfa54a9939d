// Prints the exported declarations of the Go packages in the given folders, one fact per line.
package main

import (
	"fmt"
	"go/ast"
	"go/parser"
	"go/token"
	"go/types"
	"io/fs"
	"log"
	"os"
	"strings"
)

// typesOf lists the types of parameters or results. Callers do not depend on their names.
func typesOf(fields *ast.FieldList) string {
	var all []string
	if fields != nil {
		for _, field := range fields.List {
			for i := 0; i == 0 || i < len(field.Names); i++ {
				all = append(all, types.ExprString(field.Type))
			}
		}
	}
	return "(" + strings.Join(all, ", ") + ")"
}

func printType(name string, definition ast.Expr) {
	record, isStruct := definition.(*ast.StructType)
	if !isStruct {
		fmt.Println("type", name, "is", types.ExprString(definition))
		return
	}
	fmt.Println("type", name, "is struct")
	for _, field := range record.Fields.List {
		if len(field.Names) == 0 {
			fmt.Println("type", name, "embeds", types.ExprString(field.Type))
		}
		for _, member := range field.Names {
			fmt.Println("field", name+"."+member.Name, "is", types.ExprString(field.Type))
		}
	}
}

// printNode returns true if the node's children may contain declarations.
func printNode(prefix string, node ast.Node) bool {
	switch node := node.(type) {
	case *ast.FuncDecl:
		if node.Recv != nil {
			if !ast.IsExported(strings.TrimLeft(typesOf(node.Recv), "(*")) {
				return false
			}
			prefix += typesOf(node.Recv) + "."
		}
		fmt.Println("func", prefix+node.Name.Name, "is", typesOf(node.Type.Params), typesOf(node.Type.Results))
	case *ast.TypeSpec:
		printType(prefix+node.Name.Name, node.Type)
	case *ast.ValueSpec:
		for _, name := range node.Names {
			fmt.Println("value", prefix+name.Name)
		}
	default:
		return true
	}
	return false
}

func main() {
	isSource := func(file fs.FileInfo) bool { return !strings.HasSuffix(file.Name(), "_test.go") }
	for _, folder := range os.Args[1:] {
		packages, err := parser.ParseDir(token.NewFileSet(), folder, isSource, 0)
		if err != nil {
			log.Fatal(err)
		}
		for name, content := range packages {
			ast.PackageExports(content)
			ast.Inspect(content, func(node ast.Node) bool { return printNode(name+".", node) })
		}
	}
}
