using Fabric.CommandLine.Output;
using Fabric.Entities;
using Fabric.Messages;

namespace Fabric.Bgp;

/// <summary>Adds BGP columns to the web UI's tables of nodes and addresses.</summary>
internal sealed class BgpColumns : INodeColumn, IAddressColumn
{
    string INodeColumn.Header => "BGP sessions";

    string IAddressColumn.Header => "Advertised by BGP on";

    public IEnumerable<(string Text, bool IsHealthy)> LinesOf(NodeState state) => state.Bgp.Sessions.Values.Select(session =>
        ($"{session.Name}, {session.Neighbor}: {session.State}{(session.Reason is { } reason ? $", {reason}" : "")}", session.IsEstablished));

    public bool IncludesNode(NodeState state, IpAddress address) => state.Bgp.Routes.ContainsKey(new Cidr(address, address.Width));
}
