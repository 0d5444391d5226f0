using Fabric.Entities;
using Fabric.Messages;

namespace Fabric.CommandLine.Output;

/// <summary>A feature's column in the web UI's table of nodes.</summary>
public interface INodeColumn : IContribution
{
    string Header { get; }

    IEnumerable<(string Text, bool IsHealthy)> LinesOf(NodeState state);
}

/// <summary>A feature's column in the web UI's table of virtual IPs. It lists the nodes that have a role for an address.</summary>
public interface IAddressColumn : IContribution
{
    string Header { get; }

    bool IncludesNode(NodeState state, IpAddress address);
}
