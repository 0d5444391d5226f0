using Fabric.CommandLine.Checks;
using Fabric.CommandLine.Output;
using Fabric.Messages;

namespace Fabric.Egress;

/// <summary>Egress IPs in <c>fabric ports</c> and in support bundles.</summary>
internal sealed class EgressCommands : IPortsView, IClusterObjects
{
    public IEnumerable<string> Resources => ["egressaddresses.fabric.cni.dev"];

    public TableColumn<PortEntry>? ColumnOf(PortsResult ports) => ports.Ports.All(port => port.Egress is null) ? null
        : new("EGRESS", port => port.Egress is { } route ? $"{route.Name} ({string.Join(", ", route.EgressIps)})" : null);
}
