using System.Text.Json.Serialization;

namespace Fabric.Messages;

/// <summary>The stream <c>pool/NETWORK-FAMILY</c>: the node's address blocks (CIDRs), and their addresses' allocation to pod interfaces.</summary>
public abstract record PoolEvent : IEvent
{
    private PoolEvent()
    {
    }

    public abstract string Describe();

    /// <summary>Sets the pool's first block. Attachments keep their addresses of the block that it replaces.</summary>
    /// <param name="Reserved">How many addresses at the block's start are reserved: network, gateway, and the host's source address towards pods.</param>
    /// <param name="Subnet">The subnet of the virtual network that the block belongs to; null in the default network.</param>
    public sealed record PoolOpened(Cidr Cidr, int Reserved,
        [property: JsonIgnore(Condition = JsonIgnoreCondition.WhenWritingNull)] NetworkSubnet? Subnet = null) : PoolEvent
    {
        public override string Describe() => Subnet is null
            ? $"pool opened on {Cidr}, the first {Reserved} addresses reserved"
            : $"pool opened on {Cidr} of {Subnet}";
    }

    /// <summary>The pool is empty, and has no blocks any more. Next the node returns them to the cluster.</summary>
    public sealed record PoolClosed(Cidr Cidr, string Reason) : PoolEvent, ISyncedEvent
    {
        public override string Describe() => $"pool on {Cidr} closed: {Reason}";
    }

    public sealed record BlockAdded(PoolBlock Block) : PoolEvent
    {
        public override string Describe() => $"{Block.Cidr} added to the pool";
    }

    /// <summary>Synced to disk, because the node returns the block to the cluster next.</summary>
    public sealed record BlockRemoved(Cidr Cidr, string Reason) : PoolEvent, ISyncedEvent
    {
        public override string Describe() => $"{Cidr} removed from the pool: {Reason}";
    }

    /// <param name="WasQuarantined">Whether the address was reused before its quarantine (the delay after a release) had ended.</param>
    public sealed record AddressAllocated(AttachmentId Attachment, IpAddress Address, [property: JsonPropertyName("endedRest")] bool WasQuarantined)
        : PoolEvent
    {
        public override string Describe() =>
            $"address {Address} allocated to {Attachment}{(WasQuarantined ? " soon after its release: it was requested, or no other was free" : "")}";
    }

    public sealed record AddressReleased(AttachmentId Attachment, IpAddress Address, DateTimeOffset At) : PoolEvent
    {
        public override string Describe() => $"address {Address} released by {Attachment}";
    }
}
