namespace Fabric.Entities;

/// <summary>
/// What a flow is there for, as the low half of a cookie's first octet. The numbers are a storage format. Features declare those from 4 on, which
/// docs/ovs-pipeline.md lists.
/// </summary>
public enum FlowKind : byte
{
    /// <summary>The bridge and the network, whoever is attached.</summary>
    Bridge = 0,

    /// <summary>The host's own port.</summary>
    Gateway = 1,

    /// <summary>Another node.</summary>
    Peer = 2,

    /// <summary>A pod on this node.</summary>
    Pod = 3,

    /// <summary>A feature installs and removes it by itself, because it changes too often for the plan and the journal.</summary>
    Unplanned = 15,
}
