using Fabric.Linux.Route;

namespace Fabric.Compatibility.Agent;

internal sealed class CalicoPlugin : OtherPlugin
{
    /// <summary>The routing protocol numbers of BIRD and of Felix.</summary>
    private const byte Bird = 12, Felix = 80;

    public override string Name => "Calico";

    protected override string CniType => "calico";

    public override (string Directory, string MapPrefix)? Pins => ("calico", "cali_");

    public override bool OwnsDevice(Link link) => IsPodDevice(link)
        || link.Name is "vxlan.calico" or "vxlan-v6.calico" or "wireguard.cali" or "wg-v6.cali" or "bpfin.cali" or "bpfout.cali";

    public override bool IsPodDevice(Link link) => IsHashed(link.Name, "cali", 11);

    // Other routes of BIRD may be the operator's own.
    public override bool OwnsPodRoute(Route route, Link? link) =>
        route.Protocol == Felix || route.Protocol == Bird && (route.Kind == RouteKind.Blackhole || link?.Name == "tunl0");

    public override bool OwnsChain(string name) => name.StartsWith("cali-", StringComparison.Ordinal);

    public override bool OwnsTable(string name) => name == "calico";

    public override bool OwnsFilter(string name) => name.StartsWith("cali", StringComparison.Ordinal);
}
