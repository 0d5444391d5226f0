using Fabric.Agent.CniSpec;
using Fabric.Datapath.Drivers;
using Fabric.Entities;
using Fabric.Messages;

namespace Fabric.Agent.CniServer;

/// <summary>Finds how a pod's interface differs from the result of its ADD.</summary>
public static class LinkComparison
{
    /// <summary>
    /// Compares the pod's interface with prevResult where that has a value: a later plugin of the list may have changed MAC and routes on purpose.
    /// </summary>
    public static void Compare(PodLinkStatus? seen, PortState port, CniRequest request, List<string> differences)
    {
        var wanted = port.Request!;
        var previous = request.Configuration.PrevResult!;
        var mine = port.Addresses.Select(a => a.Address).ToHashSet();
        // The other plugins in the list check their own routes.
        var own = CniOutcomes.RoutesOf(port).ToHashSet();
        Compare(seen, wanted.Attachment.IfName, MacOf(previous, wanted.Attachment.IfName) ?? wanted.Mac,
            previous.Ips.Where(i => mine.Contains(i.Address.Address)).Select(i => i.Address).Concat(port.Addresses).Distinct(),
            previous.Routes.Where(r => own.Contains(new PodRoute(r.Destination, r.Gateway))), differences);
    }

    /// <summary>Compares a pod's interface with prevResult alone, because another program created the interface.</summary>
    public static void Compare(PodLinkStatus? seen, CniRequest request, List<string> differences)
    {
        var previous = request.Configuration.PrevResult!;
        var ifName = request.Attachment!.Value.IfName;
        var index = previous.Interfaces.ToList().FindIndex(i => IsPodEnd(i, ifName));
        Compare(seen, ifName, MacOf(previous, ifName), previous.Ips.Where(i => i.Interface == index).Select(i => i.Address), previous.Routes, differences);
    }

    private static void Compare(
        PodLinkStatus? seen, InterfaceName ifName, MacAddress? mac, IEnumerable<AddressPrefix> addresses,
            IEnumerable<CniRoute> routes, List<string> differences)
    {
        if (seen is null)
        {
            differences.Add($"the pod has no interface {ifName}");
            return;
        }
        if (!seen.IsUp)
            differences.Add($"{ifName} is down");
        if (mac is { } wanted && seen.Mac != wanted)
            differences.Add($"{ifName} has MAC {seen.Mac}, not {wanted}");
        foreach (var address in addresses.Where(a => !seen.Addresses.Contains(a)))
            differences.Add($"{ifName} has no address {address}");
        foreach (var route in routes.Where(r => !HasRoute(seen, r)))
            differences.Add($"the pod has no route {route.Destination}{(route.Gateway is { } gw ? $" via {gw}" : "")}");
    }

    /// <summary>The MAC that a result has for the pod's interface; null if it has none.</summary>
    private static MacAddress? MacOf(CniResult result, InterfaceName ifName) =>
        MacAddress.TryParse(result.Interfaces.FirstOrDefault(i => IsPodEnd(i, ifName))?.Mac, null, out var mac) ? mac : null;

    private static bool IsPodEnd(CniInterface item, InterfaceName ifName) => item.Sandbox.Length > 0 && item.Name == ifName.Value;

    private static bool HasRoute(PodLinkStatus seen, CniRoute route) => seen.Routes.Any(r =>
        r.Destination == route.Destination && (route.Gateway is null || r.Gateway == route.Gateway));
}
