using System.Globalization;
using Fabric.CommandLine.Output;
using Fabric.Messages;

namespace Fabric.Services;

/// <summary>Prints the Services that a node serves.</summary>
internal static class ServiceView
{
    private const int FewEndpoints = 3;

    /// <summary>The part of the result that is about one Service.</summary>
    /// <param name="name">NAMESPACE/NAME, or one of its addresses.</param>
    public static ServicesAnswer Select(ServicesAnswer answer, string name)
    {
        var services = !IpAddress.TryParse(name, null, out var address) ? [name]
            : answer.Frontends.Where(f => f.Addresses.Any(a => a.Address == address)).Select(NameOf).ToHashSet();
        return answer with
        {
            Frontends = [.. answer.Frontends.Where(f => services.Contains(NameOf(f)))],
            Faults = [.. answer.Faults.Where(f => services.Contains(f.Service))],
        };
    }

    /// <param name="asked">The Service that the result is about; null: all.</param>
    /// <param name="verbose">Show every endpoint.</param>
    public static void Write(ServicesAnswer a, string? asked, bool verbose, TextWriter output)
    {
        if (a.Scope == ServiceScope.Off)
        {
            output.Write($"kube-proxy serves the Services of {a.Node}, not Fabric (--services off)\n");
            return;
        }
        foreach (var condition in a.Conditions)
            output.Write($"{condition}\n");
        foreach (var fault in a.Faults)
            output.Write($"NOT SERVED: Service {fault.Service}, {fault.Message}\n");
        if (a.Frontends.IsEmpty)
        {
            output.Write(asked is null ? $"{a.Node} knows no Service\n"
                : $"{a.Node} serves no Service '{asked}'; headless and ExternalName Services, and those of other proxies, are ignored\n");
            return;
        }
        var table = new Table("SERVICE", "PORT", "ADDRESSES", "NODE PORT", "ENDPOINTS");
        foreach (var f in a.Frontends)
        {
            table.Add(f.PortName.Length == 0 ? NameOf(f) : $"{NameOf(f)}:{f.PortName}", f.Port.ToString(),
                string.Join(", ", f.Addresses.Select(e => e.Address)), f.NodePort?.ToString(CultureInfo.InvariantCulture),
                Endpoints(f, verbose || asked is not null));
        }
        table.Write(output);
    }

    private static string NameOf(FrontendEntry f) => $"{f.Namespace}/{f.Name}";

    private static string Endpoints(FrontendEntry f, bool all)
    {
        if (f.Endpoints.IsEmpty)
            return f.HasOnlyRemoteEndpoints ? "none on this node: dropped" : "none: refused";
        var shown = f.Endpoints.Take(all ? int.MaxValue : FewEndpoints).Select(Endpoint);
        var more = all ? 0 : f.Endpoints.Length - FewEndpoints;
        return more > 0 ? $"{string.Join(", ", shown)} and {more} more" : string.Join(", ", shown);
    }

    private static string Endpoint(EndpointEntry e)
    {
        var text = string.Create(CultureInfo.InvariantCulture, $"{(e.Address.IsV6 ? $"[{e.Address}]" : $"{e.Address}")}:{e.Port}");
        return (e.Local, e.Terminating) switch
        {
            (true, true) => $"{text} (here, terminating)",
            (true, false) => $"{text} (here)",
            (false, true) => $"{text} (terminating)",
            _ => text,
        };
    }
}
