namespace Fabric.Remoting;

/// <summary>A member slot (a numbered lease to join the Akka cluster) as read from the cluster store.</summary>
/// <param name="Version">The version of the slot's lease.</param>
/// <param name="Record">Null if it can't be parsed. The slot still counts as taken until its lease expires.</param>
/// <param name="IsAlive">Whether the lease has not expired: it was renewed, or this agent has not observed it long enough to tell.</param>
internal sealed record ObservedSlot(int Number, long Version, SlotRecord? Record, bool IsAlive);
