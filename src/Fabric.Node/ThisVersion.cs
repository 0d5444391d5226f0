using System.Reflection;

namespace Fabric.Node;

internal static class ThisVersion
{
    public static string Text =>
        typeof(ThisVersion).Assembly.GetCustomAttribute<AssemblyInformationalVersionAttribute>()?.InformationalVersion ?? "unknown";
}
