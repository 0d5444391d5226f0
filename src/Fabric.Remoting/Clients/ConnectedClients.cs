using System.Collections.Immutable;

namespace Fabric.Remoting;

/// <summary>A member tells the control members which agents without a seat are connected to it.</summary>
internal sealed record ConnectedClients(ImmutableArray<string> Nodes);
