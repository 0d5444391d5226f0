using System.Collections.Immutable;
using Fabric.Messages;

namespace Fabric.Policy;

/// <summary>A node as the other side of rules. These name it by its own addresses, but pods and node reach each other by some of the pods' addresses.</summary>
/// <param name="Addresses">Its own.</param>
/// <param name="Identities">From which it speaks to pods, and where they reach it too.</param>
/// <param name="Gateways">Where pods reach it too. What comes from there is masqueraded, and somebody else's.</param>
public sealed record PeerNode(ImmutableArray<IpAddress> Addresses, ImmutableArray<IpAddress> Identities, ImmutableArray<IpAddress> Gateways);
