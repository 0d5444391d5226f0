using System.Net;
using Fabric.Messages;

namespace Fabric.Remoting;

/// <summary>An agent's identity in the Akka cluster, and the cluster's size and timing.</summary>
/// <param name="Node">The node's name, unique in the cluster.</param>
/// <param name="EndPoint">The address that other agents connect to. With port 0 the kernel picks a port, which is kept until the agent stops.</param>
public sealed record AgentClusterOptions(string Node, IPEndPoint EndPoint)
{
    /// <summary>The highest format level (version of the stored data) that this release can read.</summary>
    public int Format { get; init; } = FormatLevel.Newest;

    /// <summary>The maximum number of members, which bounds gossip traffic. Further agents become cluster clients.</summary>
    public int MemberSlots { get; init; } = 100;

    /// <summary>The number of control members. Their majority decides which side survives a partition, and one of them runs the singletons.</summary>
    public int ControlSlots { get; init; } = 7;

    /// <summary>
    /// The duration of a member slot: the numbered lease that each member holds in the cluster store. The agent renews it after a third of this time.
    /// </summary>
    public TimeSpan LeaseDuration { get; init; } = TimeSpan.FromSeconds(15);

    /// <summary>
    /// How often a cluster client polls for a free member slot. Clients do not watch the slots, because thousands of watches would load the store more than
    /// all members do.
    /// </summary>
    public TimeSpan SlotPollInterval { get; init; } = TimeSpan.FromMinutes(5);

    public TransportLimits Limits { get; init; } = new();

    /// <summary>Logs why connections end; null disables this.</summary>
    public AssociationLog? ConnectionLog { get; init; }

    public ClusterSystemOptions System { get; init; } = new();
}
