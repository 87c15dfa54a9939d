// The entry point of every program that tests run with Mono. Compile this file into the program with
// -main:MonoLauncher.
//
// When Main returns, Mono 6.8 aborts its background threads. If its timer thread is sorting at that moment, List.Sort
// wraps the ThreadAbortException, and the process exits with status 1. The launcher therefore runs the program's own
// Main and exits without shutting the runtime down. An unhandled exception on any thread still fails the process.
using System;
using System.Linq;
using System.Reflection;
using System.Runtime.InteropServices;

static class MonoLauncher
{
    [DllImport("libc", EntryPoint = "_exit")]
    static extern void ExitImmediately(int status);

    static void Main(string[] args)
    {
        MethodInfo main = typeof(MonoLauncher).Assembly.GetTypes().Where(type => type != typeof(MonoLauncher))
            .Select(type => type.GetMethod("Main", BindingFlags.Static | BindingFlags.Public | BindingFlags.NonPublic))
            .Single(method => method != null);
        AppDomain.CurrentDomain.UnhandledException += (_, unhandled) =>
        {
            Console.Error.WriteLine($"Unhandled exception: {unhandled.ExceptionObject}");
            Exit(1);
        };
        object result = main.Invoke(null, main.GetParameters().Length == 0 ? null : new object[] { args });
        Exit(result is int status ? status : Environment.ExitCode);
    }

    static void Exit(int status)
    {
        Console.Out.Flush();
        Console.Error.Flush();
        ExitImmediately(status);
    }
}
