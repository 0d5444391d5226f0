using System.Globalization;
using Fabric.CommandLine.Commands;
using Fabric.CommandLine.Output;
using Fabric.Messages;

namespace Fabric.Services;

/// <summary>Prints the Services that a node serves.</summary>
internal static class ServiceView
{
    private const int MaxEndpointsShown = 3;

    /// <summary>The part of the result that is about one Service.</summary>
    public static ServicesResult Select(ServicesResult result, NameSelection selection) => Where(result, selection.Name?.Address is { } address
        ? result.Frontends.Where(f => f.Addresses.Any(a => a.Address == address)).Select(NameOf).ToHashSet().Contains
        : selection.MatchesService);

    /// <param name="isWanted">Takes a Service's NAMESPACE/NAME.</param>
    public static ServicesResult Where(ServicesResult result, Func<string, bool> isWanted) => result with
    {
        Frontends = [.. result.Frontends.Where(f => isWanted(NameOf(f)))],
        Faults = [.. result.Faults.Where(f => isWanted(f.Service))],
    };

    /// <param name="filter">The Service that the result is about; null: all.</param>
    /// <param name="verbose">Show every endpoint.</param>
    public static void Write(ServicesResult result, string? filter, bool verbose, TextOutput output)
    {
        if (result.Scope == ServiceScope.Off)
        {
            output.Write($"Fabric translates no connections to Services on {result.Node}: its agent has no Kubernetes API, or is of an earlier release\n");
            return;
        }
        foreach (var condition in result.Conditions)
            output.Write($"{condition}\n");
        foreach (var fault in result.Faults)
            output.Write($"NOT SERVED: Service {fault.Service}, {fault.Message}\n");
        if (result.Frontends.IsEmpty)
        {
            output.WriteLine(filter is null ? $"{result.Node} knows no Service"
                : $"{result.Node} serves no Service '{filter}'; headless and ExternalName Services, and those of other proxies, are ignored");
            return;
        }
        var table = new Table("SERVICE", "PORT", "ADDRESSES", "NODE PORT", "ENDPOINTS");
        foreach (var f in result.Frontends)
        {
            table.Add(f.PortName.Length == 0 ? NameOf(f) : $"{NameOf(f)}:{f.PortName}", f.Port.ToString(),
                string.Join(", ", f.Addresses.Select(e => e.Address)), f.NodePort?.ToString(CultureInfo.InvariantCulture),
                FormatEndpoints(f, verbose || filter is not null));
        }
        table.Write(output);
    }

    private static string NameOf(FrontendEntry f) => $"{f.Namespace}/{f.Name}";

    private static string FormatEndpoints(FrontendEntry f, bool all)
    {
        if (f.Endpoints.IsEmpty)
            return f.HasOnlyRemoteEndpoints ? "none on this node: dropped" : "none: refused";
        var shown = f.Endpoints.Take(all ? int.MaxValue : MaxEndpointsShown).Select(FormatEndpoint);
        var more = all ? 0 : f.Endpoints.Length - MaxEndpointsShown;
        return more > 0 ? $"{string.Join(", ", shown)} and {more} more" : string.Join(", ", shown);
    }

    private static string FormatEndpoint(EndpointEntry e)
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
