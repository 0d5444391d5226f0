namespace Fabric.History;

/// <summary>Follows one packet through a <see cref="PacketReplay"/>, and keeps the changes that its report needs.</summary>
internal interface IPacketTracker
{
    PacketQuery Packet { get; }

    /// <summary>The latest trace, other than one during a transient fault.</summary>
    Exchange Last { get; }

    /// <summary>Whether to trace the packet after every flow event, even one about flows that it does not match.</summary>
    bool IsWaitingForFlows { get; }

    /// <summary>Whether to trace the packet during faults that were repaired on detection too.</summary>
    bool TracksTransientFaults { get; }

    /// <param name="candidate">The traces before and after an event. They may have the same outcome.</param>
    void Observe(VerdictFlip candidate);
}
