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
    public static void Compare(PodLinkStatus? observed, PortState port, CniRequest request, List<string> differences)
    {
        var desired = port.Request!;
        var previous = request.Configuration.PrevResult!;
        var ownAddresses = port.Addresses.Select(a => a.Address).ToHashSet();
        // The other plugins in the list check their own routes.
        var ownRoutes = CniOutcomes.RoutesOf(port).ToHashSet();
        Compare(observed, desired.Attachment.IfName, MacOf(previous, desired.Attachment.IfName) ?? desired.Mac,
            previous.Ips.Where(i => ownAddresses.Contains(i.Address.Address)).Select(i => i.Address).Concat(port.Addresses).Distinct(),
            previous.Routes.Where(r => ownRoutes.Contains(new PodRoute(r.Destination, r.Gateway))), differences);
    }

    /// <summary>Compares a pod's interface with prevResult alone, because another program created the interface.</summary>
    public static void Compare(PodLinkStatus? observed, CniRequest request, List<string> differences)
    {
        var previous = request.Configuration.PrevResult!;
        var ifName = request.Attachment!.Value.IfName;
        var index = previous.Interfaces.ToList().FindIndex(i => IsPodEnd(i, ifName));
        Compare(observed, ifName, MacOf(previous, ifName), previous.Ips.Where(i => i.Interface == index).Select(i => i.Address), previous.Routes, differences);
    }

    private static void Compare(
        PodLinkStatus? observed, InterfaceName ifName, MacAddress? mac, IEnumerable<AddressPrefix> addresses,
            IEnumerable<CniRoute> routes, List<string> differences)
    {
        if (observed is null)
        {
            differences.Add($"the pod has no interface {ifName}");
            return;
        }
        if (!observed.IsUp)
            differences.Add($"{ifName} is down");
        if (mac is { } desired && observed.Mac != desired)
            differences.Add($"{ifName} has MAC {observed.Mac}, not {desired}");
        foreach (var address in addresses.Where(a => !observed.Addresses.Contains(a)))
            differences.Add($"{ifName} has no address {address}");
        foreach (var route in routes.Where(r => !HasRoute(observed, r)))
            differences.Add($"the pod has no route {route.Destination}{(route.Gateway is { } gw ? $" via {gw}" : "")}");
    }

    /// <summary>The MAC that a result has for the pod's interface; null if it has none.</summary>
    private static MacAddress? MacOf(CniResult result, InterfaceName ifName) =>
        MacAddress.TryParse(result.Interfaces.FirstOrDefault(i => IsPodEnd(i, ifName))?.Mac, null, out var mac) ? mac : null;

    private static bool IsPodEnd(CniInterface item, InterfaceName ifName) => item.Sandbox.Length > 0 && item.Name == ifName.Value;

    private static bool HasRoute(PodLinkStatus observed, CniRoute route) => observed.Routes.Any(r =>
        r.Destination == route.Destination && (route.Gateway is null || r.Gateway == route.Gateway));
}
