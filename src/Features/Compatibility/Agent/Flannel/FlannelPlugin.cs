using Fabric.Linux.Route;

namespace Fabric.Compatibility.Agent;

internal sealed class FlannelPlugin : OtherPlugin
{
    public override string Name => "flannel";

    protected override string CniType => "flannel";

    public override bool OwnsDevice(Link link) =>
        link is { Kind: "bridge", Name: "cni0" } || link.Name.StartsWith("flannel", StringComparison.Ordinal);

    public override bool OwnsChain(string name) => name.StartsWith("FLANNEL-", StringComparison.Ordinal);

    public override bool OwnsTable(string name) => name is "flannel-ipv4" or "flannel-ipv6";
}
