namespace Fabric.Ovs.OpenFlow;

/// <summary>A change to a bridge that a bundle can carry: a <see cref="FlowMod"/> or a <see cref="GroupMod"/>.</summary>
public abstract record BridgeChange
{
    private protected BridgeChange()
    {
    }

    /// <summary>Whether the change is a deletion.</summary>
    internal abstract bool IsDeletion { get; }

    /// <summary>Appends the whole message.</summary>
    internal abstract void WriteTo(WireWriter w, uint xid);
}
