using System.Collections.Immutable;

namespace Fabric.Remoting;

/// <summary>
/// The nodes whose agents are connected to an Akka cluster member as cluster clients. The member reports them to the control members, whose majority decides
/// which side survives a partition.
/// </summary>
internal sealed record ConnectedClients(ImmutableArray<string> Nodes);
