// Prints the public declarations of the assembly that it is compiled into, one fact per line.
using System;
using System.Linq;
using System.Reflection;
using System.Text.RegularExpressions;

static class CsharpInterface
{
    const BindingFlags Public = BindingFlags.Public | BindingFlags.Instance | BindingFlags.Static;

    static string Short(object type) => Regex.Replace($"{type}", @"\w+\.|`\d", "");

    // Each optional parameter is a fact of its own, so that another one can be appended.
    static void PrintMethod(string name, MethodBase method)
    {
        var required = method.GetParameters().Where(one => !one.IsOptional);
        name += $"({string.Join(", ", required.Select(one => $"{Short(one.ParameterType)} {one.Name}"))})";
        Console.WriteLine(method is MethodInfo info ? $"{name} is {Short(info.ReturnType)}" : name);
        foreach (var one in method.GetParameters().Where(one => one.IsOptional))
            Console.WriteLine($"{name} takes {Short(one.ParameterType)} {one.Name} at {one.Position}");
    }

    static void Main()
    {
        var assembly = Assembly.GetExecutingAssembly();
        foreach (var type in assembly.GetExportedTypes())
        {
            for (var parent = type; parent != null; parent = parent.BaseType)
                Console.WriteLine($"{type} is {Short(parent)}");
            foreach (var member in type.GetMembers(Public).Where(one => one.DeclaringType.Assembly == assembly))
            {
                if (member is MethodBase method)
                    PrintMethod($"{Short(type)}.{member.Name}", method);
                else if (member is FieldInfo field)
                    Console.WriteLine($"{Short(type)}.{member.Name} is {Short(field.FieldType)}");
            }
        }
    }
}
