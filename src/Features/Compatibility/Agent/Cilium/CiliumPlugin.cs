using Fabric.Linux.Route;

namespace Fabric.Compatibility.Agent;

/// <summary>The names and numbers of Cilium 1.14 and later.</summary>
internal sealed class CiliumPlugin : OtherPlugin
{
    /// <summary>The tables for IPsec, for external VTEPs, and for packets to and from its proxy.</summary>
    private const uint IpsecTable = 200, VtepTable = 202, ToProxyTable = 2004, FromProxyTable = 2005;

    /// <summary>The bits of the packet mark that its rules match.</summary>
    private const uint MarkMask = 0xf00;

    private const uint LocalPriority = 100, VtepPriority = 112;

    public override string Name => "Cilium";

    public override string Remedy => "uninstall Cilium, and set options.remove-cilium=on or run fabric-node remove-cilium (docs/guides/cilium.md)";

    protected override string CniType => "cilium-cni";

    public override (string Directory, string MapPrefix)? Pins => ("cilium", "cilium_");

    // The last two are the kernel's fallback tunnels under another name, which can't be deleted.
    public override bool OwnsDevice(Link link) => IsPodDevice(link) || link.Name == "lxc_health"
        || link.Name.StartsWith("cilium_", StringComparison.Ordinal) && link is { Kind.Length: > 0, Name: not ("cilium_tunl" or "cilium_ip6tnl") };

    public override bool IsPodDevice(Link link) => link.Kind is "veth" or "netkit" && IsHashed(link.Name, "lxc", 12);

    // These are its direct routes to other nodes. It marks them as the kernel's, but the kernel's own have no next hop.
    public override bool OwnsPodRoute(Route route, Link? link) => route is { Protocol: RoutingRule.KernelProtocol, Gateway: not null, Table: Route.MainTable };

    public override bool OwnsRule(RoutingRule rule) => rule is { Protocol: RoutingRule.KernelProtocol, HasOtherSelectors: false }
        and ({ Table: IpsecTable or ToProxyTable or FromProxyTable, Mask: MarkMask } or { Table: VtepTable, Priority: VtepPriority });

    public override bool HasMovedLocalRule(RoutingRule rule) =>
        rule is { Table: RoutingRule.LocalTable, Priority: LocalPriority, Protocol: RoutingRule.KernelProtocol, MatchesAll: true };

    // While it replaces its rules, the former chains have the second prefix.
    public override bool OwnsChain(string name) =>
        name.StartsWith("CILIUM_", StringComparison.Ordinal) || name.StartsWith("OLD_CILIUM_", StringComparison.Ordinal);

    public override bool OwnsFilter(string name) => name.StartsWith("cil_", StringComparison.Ordinal);
}
